// What a leaseholder contributes to a range merge (R4, R5; docs/design/replica.md, "Merges"). The right range is frozen
// through its own log, and the left range absorbs it when it applies the commit of the merge.
#include <memory>
#include <utility>

#include "kv/replica/replica.h"

namespace orrery::kv {

Status Replica::Freeze(const runtime::Context& context, const FreezeRecord& freeze, RangeGeneration generation,
                       LeaseSequence lease) {
  const ActiveRequest active(activity_);
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  const auto range = state_.descriptor();
  BatchRequest whole;  // only for its latch, which conflicts with every request
  whole.requests.emplace_back(ClearRangeRequest{{range->start, range->end}});
  auto request = NewPendingRequest(whole, host_.clock().Now(), *range);
  Status status = sequencer_.AcquireLatches(context, *request);
  if (status.ok() && state_.descriptor()->generation != generation) status = AbortedError("the range has changed");
  if (status.ok()) status = follower_reads_.RecallLoans(context);
  if (status.ok()) status = follower_reads_.standing().Exclude(context, *request);
  if (!status.ok()) {
    sequencer_.Abandon(*request);
    return status;
  }
  const auto proposal = std::make_shared<Proposal>();
  proposal->request = std::move(request);
  proposal->command.lease_sequence = lease;
  proposal->command.freeze = freeze;
  return proposer_.ProposeAndWait(context, proposal);
}

Status Replica::SetBoundary(const runtime::Context& context, Boundary boundary) {
  if (state_.applied().mergeable == (boundary == Boundary::kMergeable)) return OkStatus();
  return proposer_.Propose(context, {.boundary = boundary});
}

bool Replica::HasLocks() {
  const StateLock lock(state_);
  return sequencer_.concurrency(lock).lock_count() > 0 || lock->applied.stats.lock_count > 0;
}

}  // namespace orrery::kv
