// RangeMemory keeps all replicas of a store within one budget (docs/design/replica.md, "Memory"). Run is the body of
// one task, and bytes() is thread-safe.
#pragma once

#include <atomic>
#include <map>

#include "kv/replica/replica.h"
#include "kv/store/store_part.h"

namespace orrery::kv {

class RangeMemory : public StorePart {
 public:
  using StorePart::StorePart;

  void Run(const runtime::Context& context);
  uint64_t bytes() const { return bytes_; }

 private:
  using Part = size_t RequestSequencer::Bytes::*;

  void Measure(Replica& replica);
  // If the part exceeds the limit, forgets what is older than each of the ages in turn, until half of it is free.
  void Shrink(Part part, size_t limit, std::initializer_list<Duration> ages,
              void (RequestSequencer::*forget)(Timestamp));

  std::map<RangeId, RequestSequencer::Bytes> measured_;
  RequestSequencer::Bytes total_;  // of measured_
  std::atomic<uint64_t> bytes_{0};
};

}  // namespace orrery::kv
