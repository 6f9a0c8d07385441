#include "kv/replica/replica_applier.h"

#include "kv/replica/local_keys.h"

namespace orrery::kv {

StatusOr<bool> ReplicaApplier::Load(const storage::Reader& reader) {
  state_ = {};
  return ReadRecord(reader, storage::ColumnFamily::kState, local_keys::AppliedState(range_), state_);
}

void ReplicaApplier::Stage(storage::WriteBatch& batch) const {
  PutRecord(batch, storage::ColumnFamily::kState, local_keys::AppliedState(range_), state_);
}

bool ReplicaApplier::Admits(const Command& command, const Lease& lease) const {
  if (command.lease) return command.lease->sequence == lease.sequence.Next() && command.lease->start >= lease.start;
  return command.lease_sequence == lease.sequence && command.lease_applied_index > state_.lease_applied_index;
}

// A recount that follows the next estimate is outdated.
void ReplicaApplier::ApplyStats(const Command& command, RaftIndex index) {
  if (command.recount_of) {
    if (command.recount_of != state_.estimated_at) return;
    state_.estimated_at = RaftIndex();
  }
  state_.stats += command.stats_delta;
  if (command.split) state_.stats -= command.right_stats;
  if (command.estimated || (command.split && state_.estimated_at)) state_.estimated_at = index;
}

void ReplicaApplier::Apply(const Command& command, RaftIndex index) {
  state_.lease_applied_index = command.lease_applied_index;
  ApplyStats(command, index);
  state_.gc_threshold.Forward(command.gc_threshold);
  state_.write_ts_max.Forward(command.write_ts);
  if (command.erases) state_.erased_at.Forward(command.write_ts);
  if (command.boundary != Boundary::kUnchanged) state_.mergeable = command.boundary == Boundary::kMergeable;
  if (command.freeze) state_.freeze = command.freeze;
  if (command.thaw != 0) state_.freeze.reset();
}

void ReplicaApplier::Absorb(const AppliedStateRecord& right, RaftIndex index) {
  state_.stats += right.stats;
  if (state_.estimated_at || right.estimated_at) state_.estimated_at = index;
  state_.gc_threshold.Forward(right.gc_threshold);
  state_.write_ts_max.Forward(right.write_ts_max);
  state_.erased_at.Forward(right.erased_at);
}

void ReplicaApplier::Advance(raft::EntryId entry) {
  state_.index = entry.index;
  state_.term = entry.term;
}

}  // namespace orrery::kv
