// CommittedLog is what a replica's log is known to have committed. The cycles of other ranges read it to decide their
// parts of joint entries (T31). Thread-safe.
//
// Invariant: it only advances, and a range that found an entry open is returned by the next advance.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "kv/replica/driver/driven_range.h"
#include "kv/replica/joint_entry.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class CommittedLog {
 public:
  using Waiting = std::vector<std::weak_ptr<DrivenRange>>;

  Fate FateOf(raft::EntryId entry, const std::shared_ptr<DrivenRange>& asker) {
    const runtime::MutexLock lock(mutex_);
    const Fate fate = known_.FateOf(entry);
    const auto is_asker = [&](const std::weak_ptr<DrivenRange>& range) {
      return !range.owner_before(asker) && !asker.owner_before(range);
    };
    if (fate == Fate::kOpen && std::ranges::none_of(waiting_, is_asker)) waiting_.push_back(asker);
    return fate;
  }
  RaftIndex last_index() const {
    const runtime::MutexLock lock(mutex_);
    return known_.last.index;
  }

  // Precondition: the entry has the term of the last one.
  Waiting AdvanceTo(RaftIndex commit) {
    const runtime::MutexLock lock(mutex_);
    known_.last.index = std::max(known_.last.index, commit);
    return std::exchange(waiting_, {});
  }
  Waiting AdvanceTo(CommittedTerms terms) {
    const runtime::MutexLock lock(mutex_);
    if (terms.last.index >= known_.last.index) known_ = std::move(terms);
    return std::exchange(waiting_, {});
  }

 private:
  mutable runtime::Mutex mutex_{"replica.committed"};
  CommittedTerms known_ ABSL_GUARDED_BY(mutex_);
  Waiting waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
