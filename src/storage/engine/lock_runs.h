// LockRuns: where a batch puts very many locks in the order of their keys, as a load's rows have them. Its views point
// into the batch.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

#include "orrery/storage/engine/write_batch.h"
#include "storage/engine/key_index.h"
#include "storage/engine/rocksdb_options.h"

namespace orrery::storage {

class LockRuns {
 public:
  struct Run {
    size_t begin = 0;  // positions of operations in the batch
    size_t end = 0;
    std::string_view first;
    std::string_view last;
    size_t count = 0;
  };
  LockRuns(const WriteBatch& batch, const KeyIndex::Limits& limits) {
    if (batch.op_count() < limits.run_min) return;
    Run run;
    bool goes_on = false;  // the last run, where that was long enough
    const auto close = [&] {
      if (run.count >= limits.run_min) {
        runs_.push_back(run);
      } else if (run.count > 0 && goes_on) {
        runs_.back().end = run.end;
        runs_.back().last = run.last;
        runs_.back().count += run.count;
      }
      run.count = 0;
    };
    size_t position = 0;
    batch.ForEach([&](const WriteBatch::Op& op) {
      const size_t at = position++;
      if (op.cf != ColumnFamily::kLock) return;
      const bool put = op.kind == WriteBatch::OpKind::kPut && TerminatedBytes(op.key) > 0;
      if (!put || (run.count > 0 && op.key <= run.last)) {
        close();
        goes_on = false;
      } else if (run.count == limits.run_max) {
        close();
        goes_on = true;
      }
      if (!put) return;
      if (run.count == 0) run = {at, at, op.key, op.key, 0};
      run.end = at + 1;
      run.last = op.key;
      ++run.count;
    });
    close();
  }
  const std::vector<Run>& all() const { return runs_; }
  // Whether the operation at this position puts one of the locks of a run.
  bool Contain(size_t position, const WriteBatch::Op& op) const {
    if (runs_.empty() || op.cf != ColumnFamily::kLock) return false;
    return std::any_of(runs_.begin(), runs_.end(),
                       [position](const Run& run) { return position >= run.begin && position < run.end; });
  }

 private:
  std::vector<Run> runs_;
};

}  // namespace orrery::storage
