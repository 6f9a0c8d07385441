// How a leaseholder uses its RequestFence (T47). The request's latches order a late request with the resolution that
// fences it, so only a check under them is final.
#pragma once

#include <span>

#include "kv/replica/eval/eval.h"
#include "orrery/kv/concurrency/request_fence.h"

namespace orrery::kv {

void SetFences(RequestFence& fence, std::span<const eval::ResolvedSpan> resolved, Timestamp now);

// TxnRetryError if the batch is late, and NotLeaseholderError, on which senders of any release repeat it, if it may be.
// `horizon` is that of the fence, or zero for a batch that would lose its turn after a long wait for a lock.
Status CheckNotLate(const RequestFence& fence, Timestamp horizon, const Lease& lease, const BatchRequest& batch);

}  // namespace orrery::kv
