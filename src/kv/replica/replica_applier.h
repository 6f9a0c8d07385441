// ReplicaApplier owns a replica's applied state, and decides what a committed command does to it. It is deterministic,
// so all replicas agree (I4). It belongs to the driver's cycle.
#pragma once

#include "kv/replica/records.h"

namespace orrery::kv {

class ReplicaApplier {
 public:
  explicit ReplicaApplier(RangeId range) : range_(range) {}

  StatusOr<bool> Load(const storage::Reader& reader);  // false: there is no record
  void Stage(storage::WriteBatch& batch) const;
  const AppliedStateRecord& state() const { return state_; }

  // T4, T5, T20: a command takes effect at most once, under the lease that it was evaluated under.
  bool Admits(const Command& command, const Lease& lease) const;
  // Precondition: it is admitted and is not a lease.
  void Apply(const Command& command, RaftIndex index);
  void BeginLease() { state_.lease_applied_index = 0; }
  void Absorb(const AppliedStateRecord& right, RaftIndex index);
  // After every entry, whether or not it took effect.
  void Advance(raft::EntryId entry);

 private:
  void ApplyStats(const Command& command, RaftIndex index);

  const RangeId range_;
  AppliedStateRecord state_;
};

}  // namespace orrery::kv
