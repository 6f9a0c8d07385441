// OpenSnapshots lists the timestamps at which the sessions of a node are reading the past, so that the node can protect
// them from garbage collection (T25). Thread-safe.
#pragma once

#include <optional>
#include <set>

#include "orrery/base/timestamp.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class OpenSnapshots {
 public:
  void Add(Timestamp ts) {
    const runtime::MutexLock lock(mutex_);
    open_.insert(ts);
  }
  void Remove(Timestamp ts) {
    const runtime::MutexLock lock(mutex_);
    open_.erase(open_.find(ts));
  }
  std::optional<Timestamp> OldestAfter(Timestamp ts) const {
    const runtime::MutexLock lock(mutex_);
    const auto found = open_.upper_bound(ts);
    return found == open_.end() ? std::nullopt : std::optional(*found);
  }

 private:
  mutable runtime::Mutex mutex_{"kv_client.open_snapshots"};
  std::multiset<Timestamp> open_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
