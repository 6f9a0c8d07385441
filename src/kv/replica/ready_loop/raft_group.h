// RaftGroup is a replica's member of its Raft group, with its log and the replicated state that applying has produced:
// descriptor, lease, membership and applied state. This state runs ahead of the PublishedState within a cycle.
//
// Invariants:
// * Each change of the replicated state is staged in the batch that contains the applied index (A3).
// * T4: the replica holds the lease only in the term in which it acquired it, and not after it has handed it over.
// * A stopped replica never takes part again. Only one that has lost its log has no Raft node.
//
// Not thread-safe: it belongs to the cycle that drives the range.
#pragma once

#include <memory>
#include <optional>

#include "kv/replica/host.h"
#include "kv/replica/raft_log.h"
#include "kv/replica/records.h"
#include "kv/replica/replica_applier.h"
#include "orrery/raft/raw_node.h"

namespace orrery::kv {

class RaftGroup {
 public:
  RaftGroup(ReplicaHost& host, RangeId range, ReplicaId id)
      : host_(host), range_(range), id_(id), log_(host.engine(), range, host.counters().log_cache), applier_(range) {}

  // Reads the replicated state. Returns false if the replica is uninitialised.
  StatusOr<bool> LoadState();
  Status LoadLog() { return log_.Load(membership_); }
  raft::Config NewConfig(raft::StartMode mode, Timestamp read_promise) const;
  Status Start(const raft::Config& config);
  // Takes the place of the calls above for a replica that has lost its log. It reads the descriptor if it can.
  void StartWithoutLog();

  RangeId range() const { return range_; }
  ReplicaId id() const { return id_; }
  raft::RawNode* raft() const { return raft_.get(); }
  RaftLog& log() { return log_; }
  const RaftLog& log() const { return log_; }
  ReplicaApplier& applier() { return applier_; }
  const AppliedStateRecord& applied() const { return applier_.state(); }
  const std::shared_ptr<const RangeDescriptor>& descriptor() const { return descriptor_; }  // null: uninitialised
  const Lease& lease() const { return lease_; }
  const raft::ConfState& membership() const { return membership_; }
  const raft::SoftState& soft_state() const { return soft_state_; }
  bool leads() const { return soft_state_.role == raft::Role::kLeader; }
  bool IsOnlyVoter() const;

  // Whether the applied lease is this replica's and may be used. Its validity in time is the LeaseGate's concern.
  bool HoldsLease() const;
  // The lease is being handed over: Raft still supports it, but nothing may be served or proposed under it.
  void EndLease() { ended_lease_ = lease_.sequence; }
  bool HasEnded(LeaseSequence lease) const { return lease == ended_lease_; }

  void SetSoftState(const raft::SoftState& state) { soft_state_ = state; }
  void SetDescriptor(const RangeDescriptor& descriptor, storage::WriteBatch& effects);
  void SetLease(const Lease& lease, storage::WriteBatch& effects);
  void SetMembership(raft::ConfState membership, storage::WriteBatch& effects);
  // R5: adds what the right range of a merge knows to the lease. The caller then begins the next lease.
  void AbsorbLease(const Lease& right, Timestamp right_read_bound);
  // Tells the log how far its entries are applied.
  void NoteApplied() { log_.SetApplied({applied().index, applied().term}, membership_); }

  // While another task installs the snapshot of a Ready, the replica pauses so that Readys stay in order (A7).
  void PauseFor(raft::Ready ready) { installing_ = std::make_unique<raft::Ready>(std::move(ready)); }
  bool is_installing() const { return installing_ != nullptr; }
  bool HasReady() const { return installing_ || raft_->HasReady(); }
  raft::Ready TakeReady() { return installing_ ? std::move(*std::exchange(installing_, nullptr)) : raft_->TakeReady(); }

  void Quarantine() { is_quarantined_ = true; }
  void Retire() { is_retired_ = true; }
  bool is_quarantined() const { return is_quarantined_; }
  bool is_retired() const { return is_retired_; }
  bool is_stopped() const { return is_retired_ || is_quarantined_; }

 private:
  StatusOr<bool> LoadDescriptor();

  ReplicaHost& host_;
  const RangeId range_;
  const ReplicaId id_;
  RaftLog log_;
  std::unique_ptr<raft::RawNode> raft_;
  raft::SoftState soft_state_;
  std::unique_ptr<raft::Ready> installing_;

  ReplicaApplier applier_;
  std::shared_ptr<const RangeDescriptor> descriptor_;
  Lease lease_;
  raft::ConfState membership_;

  std::optional<LeaseSequence> ended_lease_;
  bool is_quarantined_ = false;
  bool is_retired_ = false;
};

}  // namespace orrery::kv
