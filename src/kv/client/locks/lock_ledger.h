// LockLedger lists the unreplicated locks that one transaction holds, so that its gateway can report them to a new
// leaseholder (T40). Not thread-safe.
//
// Invariant: a listed lock was in every report on its key since it was granted.
#pragma once

#include <vector>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lock_claims.h"

namespace orrery::kv {

// The unreplicated locks that a successful batch has taken.
std::vector<ClaimedLock> GrantedLocksOf(const BatchRequest& request, const BatchResponse& response);

class LockLedger {
 public:
  // Returns false, and adds nothing, if one of the keys was reported on since the last call. The previous lease may
  // then have granted the lock, so it must be requested again.
  bool Add(std::vector<ClaimedLock>& granted);
  void RollBackTo(uint32_t savepoint);
  std::vector<ClaimedLock> Report(const Span& span);
  const std::vector<ClaimedLock>& locks() const { return locks_; }

 private:
  std::vector<ClaimedLock> locks_;  // oldest first
  size_t bytes_ = 0;
  std::vector<Span> reported_;
};

}  // namespace orrery::kv
