#include "kv/replica/ready_loop/raft_group.h"

#include <utility>
#include <vector>

#include "kv/replica/local_keys.h"
#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"

namespace orrery::kv {

using storage::ColumnFamily;

StatusOr<bool> RaftGroup::LoadDescriptor() {
  RangeDescriptor descriptor;
  ASSIGN_OR_RETURN(const bool is_found,
                   ReadRecord(host_.engine(), ColumnFamily::kState, local_keys::Descriptor(range_), descriptor));
  if (is_found) descriptor_ = std::make_shared<const RangeDescriptor>(std::move(descriptor));
  return is_found;
}

StatusOr<bool> RaftGroup::LoadState() {
  ASSIGN_OR_RETURN(const bool is_initialised, LoadDescriptor());
  if (!is_initialised) return false;
  const storage::Engine& engine = host_.engine();
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::LeaseRecord(range_), lease_).status());
  ASSIGN_OR_RETURN(const bool has_applied, applier_.Load(engine));
  ASSIGN_OR_RETURN(const bool has_membership,
                   ReadRecord(engine, ColumnFamily::kState, local_keys::Membership(range_), membership_));
  if (!has_applied || !has_membership)
    return DataLossError("range " + ToString(range_) + " has lost part of its state");
  return true;
}

raft::Config RaftGroup::NewConfig(raft::StartMode mode, Timestamp read_promise) const {
  raft::Config config;
  config.id = id_;
  config.applied = applier_.state().index;
  config.start_time = host_.mono_clock().MonoNow();
  config.seed = host_.limits().seed * 1000003 + range_.value() * 131 + id_.value();
  config.group = range_.value();
  config.start_mode = mode;
  config.election_timeout = host_.limits().election_timeout;
  config.heartbeat_interval = host_.limits().heartbeat_interval;
  config.commit_news_period = host_.limits().commit_news_period;
  config.lease_duration = host_.limits().lease_duration;
  config.initial_read_promise = read_promise;
  config.max_uncommitted_bytes = host_.limits().proposed_bytes_max;
  return config;
}

Status RaftGroup::Start(const raft::Config& config) {
  ORRERY_ASSERT(!raft_, "a replica starts once");
  ASSIGN_OR_RETURN(raft_, raft::RawNode::Create(config, log_));
  return OkStatus();
}

void RaftGroup::StartWithoutLog() {
  is_quarantined_ = true;
  raft_.reset();
  IgnoreError(LoadDescriptor().status(), "the replica is condemned with or without its descriptor");
}

bool RaftGroup::IsOnlyVoter() const {
  return membership_.voters == std::vector{id_} && !membership_.IsJoint() && membership_.learners.empty();
}

bool RaftGroup::HoldsLease() const {
  return leads() && lease_.term == soft_state_.term && lease_.holder.replica == id_ && !HasEnded(lease_.sequence);
}

void RaftGroup::SetDescriptor(const RangeDescriptor& descriptor, storage::WriteBatch& effects) {
  ORRERY_ASSERT(descriptor.range == range_, "a command changes the descriptor of its own range");
  descriptor_ = std::make_shared<const RangeDescriptor>(descriptor);
  PutRecord(effects, ColumnFamily::kState, local_keys::Descriptor(range_), descriptor);
}

void RaftGroup::SetLease(const Lease& lease, storage::WriteBatch& effects) {
  ORRERY_ASSERT(lease.start >= lease_.start, "T5: lease starts never go back");
  lease_ = lease;
  PutRecord(effects, ColumnFamily::kState, local_keys::LeaseRecord(range_), lease);
}

void RaftGroup::SetMembership(raft::ConfState membership, storage::WriteBatch& effects) {
  membership_ = std::move(membership);
  PutRecord(effects, ColumnFamily::kState, local_keys::Membership(range_), membership_);
}

// T40: a gateway has attended the lock recoveries of the merged range only if it has attended those of both halves.
void RaftGroup::AbsorbLease(const Lease& right, Timestamp right_read_bound) {
  lease_.start.Forward(right_read_bound);
  std::optional<Attendance>& own = lease_.attendance;
  if (!own || !right.attendance) return own.reset();
  for (Attendance::Gateway& gateway : own->gateways) gateway.since.Forward(right.attendance->Since(gateway.node));
  own->recovered_at.Forward(right.attendance->recovered_at);
}

}  // namespace orrery::kv
