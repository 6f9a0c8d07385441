// CommitDeadline combines the limits that a transaction's commit timestamp must lie below. One of them may be the end
// of a lease, which moves forward when the lease is renewed (T28).
//
// Invariant: a request carries a value that Current() has returned, so it never allows more than the lease did.
//
// Not thread-safe.
#pragma once

#include <algorithm>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

class CommitDeadline {
 public:
  void Limit(Timestamp deadline) { fixed_ = std::min(fixed_, deadline); }
  void LimitToLease(const CommitLimit& lease_end) { lease_end_ = lease_end; }

  Timestamp Current() const { return lease_end_ ? std::min(fixed_, lease_end_()) : fixed_; }

  // Whether a commit was refused for a deadline at a timestamp that these limits allow. Either the lease has been
  // renewed since the request was sent, or the deadline was that of the local checks (T48).
  bool AllowsRefused(const Status& error) const {
    const auto* const retry = GetError<TxnRetryError>(error);
    return retry != nullptr && retry->reason == RetryReason::kDeadlineExceeded && retry->retry_ts < Current();
  }

 private:
  Timestamp fixed_ = Timestamp::Max();
  CommitLimit lease_end_;
};

}  // namespace orrery::kv
