// RowStore is a list of rows that moves to a temporary file when memory is short. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/workspace.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// The memory of one structure that can spill. It is released with this object, which the account must outlive.
class SpillBudget {
 public:
  SpillBudget(MemoryAccount& memory, Workspace* workspace) : memory_(memory), workspace_(workspace) {}
  ~SpillBudget() { Release(); }
  SpillBudget(const SpillBudget&) = delete;
  SpillBudget& operator=(const SpillBudget&) = delete;

  Status Resize(uint64_t bytes) { return memory_.Resize(bytes_, bytes); }
  Status Add(uint64_t bytes) { return Resize(bytes_ + bytes); }
  void Release() { IgnoreError(Resize(0), "releasing memory cannot fail"); }
  // Whether the structure should spill: it holds more than it leaves to others. Never without a workspace.
  bool IsExceeded() const {
    return workspace_ != nullptr && (bytes_ > kBytesMin || workspace_->settings.seed != 0) && bytes_ > Allowed();
  }
  uint64_t bytes() const { return bytes_; }
  Workspace& workspace() const { return *workspace_; }

 private:
  static constexpr uint64_t kBytesMin = uint64_t{256} << 10;
  uint64_t Allowed() const;

  MemoryAccount& memory_;
  Workspace* const workspace_;
  uint64_t bytes_ = 0;
};

class RowStore {
 public:
  RowStore(MemoryAccount& memory, Workspace* workspace);
  ~RowStore();

  // Copies the row. All rows have the same width. 53100 if the disk is full, 53400 beyond temp_file_limit.
  Status Add(std::span<const Datum> row);
  // Cells own their bytes. The span is valid until the store changes or seven more rows have been requested. If the
  // file cannot be read, the row is all NULL and status() says why.
  std::span<const Datum> At(uint64_t index) {
    return index >= spilled_ ? std::span<const Datum>(cells_).subspan((index - spilled_) * width_, width_)
                             : Load(index);
  }
  const Status& status() const { return status_; }
  uint64_t size() const { return size_; }
  void Truncate(uint64_t size);

 private:
  struct Disk;
  Status Spill();
  std::span<const Datum> Load(uint64_t index);

  SpillBudget budget_;
  size_t width_ = 0;
  uint64_t size_ = 0;
  uint64_t spilled_ = 0;      // the first rows are on disk,
  std::vector<Datum> cells_;  // and the others here
  std::unique_ptr<Disk> disk_;
  Status status_;
};

}  // namespace orrery::sql
