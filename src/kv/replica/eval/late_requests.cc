#include "kv/replica/eval/late_requests.h"

#include <algorithm>

namespace orrery::kv {
namespace {

Status LocksReleasedError(const TxnMeta& txn) {
  return ToStatus({TxnRetryError{RetryReason::kAbortedRecordGone, txn.id, txn.write_ts,
                                 "The transaction's locks have already been released."}});
}

// A transaction that another one has aborted would miss its own writes until its next heartbeat.
bool ReadsAfterEnd(const RequestFence& fence, const TxnMeta& txn, const BatchRequest& batch) {
  return !txn.anchor_key.empty() && std::ranges::all_of(batch.requests, ReadsRows) && fence.HasEnded(txn.id);
}

}  // namespace

void SetFences(RequestFence& fence, std::span<const eval::ResolvedSpan> resolved, Timestamp now) {
  for (const eval::ResolvedSpan& span : resolved) {
    if (span.status != TxnStatus::kPending) fence.Set(span.txn.id, RequestFence::kAllSequences, now);
    for (const SequenceRange& sequences : span.given_back) fence.Set(span.txn.id, sequences.last, now);
  }
}

Status CheckNotLate(const RequestFence& fence, Timestamp horizon, const Lease& lease, const BatchRequest& batch) {
  const BatchHeader& header = batch.header;
  if (!header.txn) return OkStatus();
  const TxnMeta& txn = header.txn->meta;
  if (std::ranges::none_of(batch.requests, LocksRows))
    return ReadsAfterEnd(fence, txn, batch) ? LocksReleasedError(txn) : OkStatus();
  // The record decides about a batch that commits, and may know that it has committed already (T19).
  const auto* const end = std::get_if<EndTxnRequest>(&batch.requests.back());
  if (end != nullptr && end->outcome != TxnStatus::kStaging) return OkStatus();
  if (fence.Refuses(txn)) return LocksReleasedError(txn);
  // A local call cannot outlive its caller.
  const bool is_remote = header.gateway != lease.holder.node && !header.now.IsZero();
  if (!is_remote || header.now >= std::max(horizon, lease.start)) return OkStatus();
  return ToStatus({NotLeaseholderError{header.range, lease.holder}});
}

}  // namespace orrery::kv
