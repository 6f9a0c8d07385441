#include "kv/replica/replica_merge.h"

#include <memory>
#include <utility>

#include "kv/replica/care.h"
#include "kv/replica/local_keys.h"

namespace orrery::kv {

Status ReplicaMerge::Freeze(const runtime::Context& context, const FreezeRecord& freeze, RangeGeneration generation,
                            LeaseSequence lease) {
  const ActiveRequest active(replica_.activity_);
  RETURN_IF_ERROR(replica_.gate_.AwaitLease(context));
  const auto range = replica_.descriptor();
  BatchRequest whole;  // only for its latch, which conflicts with every request
  whole.requests.emplace_back(ClearRangeRequest{{range->start, range->end}});
  auto request = NewPendingRequest(whole, replica_.host_.clock().Now(), *range);
  Status status = replica_.sequencer_.AcquireLatches(context, *request);
  if (status.ok() && replica_.descriptor()->generation != generation) status = AbortedError("the range has changed");
  if (status.ok()) status = replica_.follower_reads_.RecallLoans(context);
  if (!status.ok()) {
    replica_.sequencer_.Abandon(*request);
    return status;
  }
  const auto proposal = std::make_shared<Proposal>();
  proposal->request = std::move(request);
  proposal->command.lease_sequence = lease;
  proposal->command.freeze = freeze;
  return replica_.ProposeAndWait(context, proposal);
}

Status ReplicaMerge::Thaw(const runtime::Context& context, uint64_t freeze) {
  return Propose(context, {.thaw = freeze});
}

Status ReplicaMerge::SetBoundary(const runtime::Context& context, Boundary boundary) {
  if (replica_.applied_state().mergeable == (boundary == Boundary::kMergeable)) return OkStatus();
  return Propose(context, {.boundary = boundary});
}

Status ReplicaMerge::Propose(const runtime::Context& context, Command command) {
  const ActiveRequest active(replica_.activity_);
  RETURN_IF_ERROR(replica_.gate_.AwaitLease(context));
  const auto proposal = std::make_shared<Proposal>();
  proposal->command = std::move(command);
  proposal->command.lease_sequence = replica_.lease().sequence;
  return replica_.ProposeAndWait(context, proposal);
}

bool ReplicaMerge::HasLocks() const {
  const StateLock lock(replica_.state_);
  return replica_.sequencer_.concurrency(lock).lock_count() > 0 || lock->applied.stats.lock_count > 0;
}

bool ReplicaMerge::Admits(const Command& command) const {
  const AppliedStateRecord& state = replica_.applier_.state();
  if (!state.freeze) return !command.freeze || state.mergeable;
  if (Planted(replica_.host_, PlantedBug::kServesWhileFrozen)) return true;
  return command.thaw == state.freeze->id || command.lock_handover || command.truncate.index || command.audit;
}

bool ReplicaMerge::CheckRightRange(const Command& command, CycleOutput& out) {
  if (!command.merge || command.lease_sequence != replica_.current_lease_.sequence) return true;
  if (const std::shared_ptr<Replica> right = replica_.host_.Find(command.merge->right)) {
    const auto& freeze = right->applier_.state().freeze;
    if (freeze && freeze->id == command.merge->freeze) return true;
    if (Planted(replica_.host_, PlantedBug::kMergesUnconfirmed)) return true;
  }
  replica_.Quarantine(DataLossError("the replica of merged range " + ToString(command.merge->right) + " is lost"), out);
  return false;
}

// The right range's rows, locks and transaction records are already in place. Its frozen state is equal on all stores.
void ReplicaMerge::Absorb(const Command& command, RaftIndex index, CycleOutput& out) {
  ORRERY_ASSERT(command.merge.has_value(), "R4: only a merge trigger absorbs a range");
  const MergeTrigger merge = command.merge.value_or(MergeTrigger());
  const std::shared_ptr<Replica> right = replica_.host_.Find(merge.right);
  replica_.applier_.Absorb(right->applier_.state(), index);
  LockRecovery(replica_).Absorb(*right);
  replica_.current_descriptor_ = std::make_shared<const RangeDescriptor>(merge.merged);
  PutRecord(out.effects, storage::ColumnFamily::kState, local_keys::Descriptor(replica_.range_), merge.merged);
  Replica::Care(replica_).Condemn(right->fitness().own(), DataLossError("merged with a corrupt replica"));
  replica_.host_.OnMergeApplied(right, out);

  // R5. A new lease for the same holder accounts for all that the right range had only in memory: reads, finished
  // transactions, unreplicated locks and observed clocks. The locks count as lost until they are recovered.
  if (!Planted(replica_.host_, PlantedBug::kMergeForgetsReads))
    replica_.current_lease_.start.Forward(command.right_read_bound);
  Lease lease = replica_.current_lease_;
  lease.sequence = lease.sequence.Next();
  replica_.ApplyLease(lease, out);
}

}  // namespace orrery::kv
