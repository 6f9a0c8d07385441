// RetainedMemory charges a session for what outlives its statements: prepared statements, portals, savepoints and
// settings. The first megabyte is free, so that ordinary sessions hold nothing while they are idle. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>

#include "orrery/base/status_or.h"
#include "orrery/sql/exec/memory.h"

namespace orrery::sql {

class RetainedMemory {
 public:
  // The bytes are released with its last copy, which must not outlive the RetainedMemory.
  using Charge = std::shared_ptr<void>;

  explicit RetainedMemory(MemoryAccount& session) : account_(MemoryPool::kUnlimited, session) {}

  // Nothing changes if it fails.
  Status Add(uint64_t bytes) {
    bytes_ += bytes;
    const uint64_t missing = ChargeableBytes() - account_.used_bytes();
    Status status = missing > 0 ? account_.Charge(missing) : OkStatus();
    if (!status.ok()) Release(bytes);
    return status;
  }
  void Release(uint64_t bytes) {
    bytes_ -= bytes;
    account_.Release(account_.used_bytes() - ChargeableBytes());
  }
  StatusOr<Charge> Hold(uint64_t bytes) {
    RETURN_IF_ERROR(Add(bytes));
    return Charge(this, [bytes](RetainedMemory* memory) { memory->Release(bytes); });
  }
  // For what can be computed again. Null if memory is scarce.
  Charge HoldIfSpare(uint64_t bytes) {
    if (bytes_ + bytes > kFreeBytes && bytes > account_.spare_bytes()) return nullptr;
    const StatusOr<Charge> charge = Hold(bytes);
    return charge.ok() ? *charge : nullptr;
  }

 private:
  static constexpr uint64_t kFreeBytes = uint64_t{1} << 20;
  uint64_t ChargeableBytes() const { return bytes_ - std::min(bytes_, kFreeBytes); }

  MemoryAccount account_;
  uint64_t bytes_ = 0;
};

}  // namespace orrery::sql
