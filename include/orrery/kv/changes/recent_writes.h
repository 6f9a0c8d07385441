// RecentWrites remembers the keys that a store's ranges have written lately, so that an export of a short interval
// need not search for them. It records only while it has a reader. Thread-safe.
//
// Invariant: a range's list has every version above its floor. It may also have versions that were never committed.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/api/keys.h"
#include "orrery/kv/changes/command_sink.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class RecentWrites {
 public:
  explicit RecentWrites(size_t bytes_max = size_t{4} << 20) : bytes_max_(bytes_max) {}

  // Before the effects are visible. No earlier version of the range is above `newest`.
  void Add(RangeId range, const storage::WriteBatch& effects, Timestamp newest);
  // The range has received versions in another way: by a merge or a Raft snapshot.
  void Forget(RangeId range);
  // The sorted keys of the span that may have versions in (from, to]; nothing if they are not known.
  std::optional<std::vector<std::string>> Find(RangeId range, const Span& span, Timestamp from, Timestamp to);

 private:
  struct Write {
    std::string key;
    Timestamp ts;
    Timestamp newest;     // of this write and all earlier ones
    uint64_t offset = 0;  // `written_` before it
  };
  struct List {
    Timestamp floor;
    std::vector<Write> writes;
  };
  void TrimLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t bytes_max_;
  std::atomic<bool> is_recording_{false};
  runtime::Mutex mutex_{"recent_writes"};
  std::map<RangeId, List> lists_ ABSL_GUARDED_BY(mutex_);
  // Positions in the total of the bytes that were recorded.
  uint64_t written_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t trimmed_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t read_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::kv
