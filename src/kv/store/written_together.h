// WrittenTogether: which ranges the commits through this node have in common, and which node should lead them all, so
// that such commits are joint entries (docs/design/commits.md). It has wishes only: nothing but speed depends on them.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/time.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class WrittenTogether {
 public:
  struct LedRange {
    RangeId range;
    NodeId leader;
  };
  struct Wish : LedRange {
    RangeId head;  // the range that it is to follow there; itself, if it follows none
  };

  // A commit over several ranges. One that a single node leads counts only beside those that are led apart: it tells
  // which of their ranges has other company, too.
  void Note(const std::vector<LedRange>& ranges);
  // False: commits that a single node leads need not be noted now.
  bool IsCounting() const { return is_counting_.load(std::memory_order_relaxed); }
  // A commit that took place at once, in this range among others.
  void NoteCommitted(RangeId range, MonoTime now);
  // Then its lease stays where the others' are, however many there are (`kv/placement/placement.cc` evens them out).
  bool WasLately(RangeId range, MonoTime now) const;

  // Leases that should go to another node, by the commits since the last call: a range follows one that nearly all its
  // commits write, too. Of two that are so for each other, the later follows the first. So everybody who looks says
  // the same. One that follows none goes where most of its changing company is led, if that is not too large. Where
  // other requests take a range back each time, the same wish comes less and less often.
  std::vector<Wish> TakeWishes(MonoTime now);

 private:
  struct Met {
    NodeId leader;
    uint64_t commits = 0;
    std::map<RangeId, uint64_t> others;  // ranges that these wrote, too, with their number
  };
  using Meetings = std::map<RangeId, Met>;
  static RangeId FollowedBy(const Meetings& all, RangeId range);
  static RangeId HeadOf(const Meetings& all, RangeId range);
  static bool IsInSmallCircle(const Meetings& all, RangeId range);
  using Leaders = std::map<RangeId, NodeId>;
  static Leaders PlaceHeads(const Meetings& all);

  std::atomic<bool> is_counting_{false};  // `met_` has something
  mutable runtime::Mutex mutex_{"written_together"};
  Meetings met_ ABSL_GUARDED_BY(mutex_);
  struct Wished {
    NodeId leader;
    MonoTime again;  // not before
    Duration pause{0};
  };
  bool MayWish(const LedRange& wish, MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::map<RangeId, MonoTime> committed_ ABSL_GUARDED_BY(mutex_);
  std::map<RangeId, Wished> wished_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
