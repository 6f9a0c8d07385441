// Replica is one range on one store. It owns the parts below, and runs the steps of the Ready loop over them: it feeds
// the Raft node, stages and sends what that produces, and applies the committed commands.
//
// The parts in requests/ are thread-safe and serve the tasks of requests. Those in ready_loop/ belong to the cycle that
// drives the range. Requests reach the cycle only through the ReplicaInbox, and see only the PublishedState.
// No part refers to the Replica, and each refers only to parts that are declared before it.
//
// Mutex order: neither the StateLock nor the inbox's mutex is held while the other is acquired.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "kv/replica/batch_executor.h"
#include "kv/replica/care.h"
#include "kv/replica/ready_loop/at_rest.h"
#include "kv/replica/ready_loop/joint.h"
#include "kv/replica/ready_loop/range_lease.h"

namespace orrery::kv {

class Replica final : public DrivenRange, public std::enable_shared_from_this<Replica> {
 public:
  Replica(ReplicaHost& host, RangeId range, ReplicaId id);

  // Reads the state from the engine. A replica without a descriptor is uninitialised: it votes and awaits a snapshot.
  Status Load(raft::StartMode mode, Timestamp read_promise, LoadAs as = LoadAs::kAwake);
  // For the right half of a split, before it is driven. `locks` are the leaseholder's on it. `left` may be null.
  void InheritFromLeftHalf(Replica* left, LockHandover locks);

  // ---- Thread-safe.
  BatchResponse Send(const runtime::Context& context, const BatchRequest& batch);
  // Makes estimated statistics exact.
  Status Recount(const runtime::Context& context);
  // Waits for the requests in progress. Afterwards no replica of the range serves a request, under any lease, until a
  // command thaws it. Fails if the range no longer has this generation and lease, or if its boundary is pinned.
  Status Freeze(const runtime::Context& context, const FreezeRecord& freeze, RangeGeneration generation,
                LeaseSequence lease);
  Status SetBoundary(const runtime::Context& context, Boundary boundary);
  bool HasLocks();
  // Runs the action in the next cycle, before messages and proposals. The caller enqueues the replica.
  void Post(std::function<void(Replica&, CycleOutput&)> action) {
    inbox_.Post([this, action = std::move(action)](CycleOutput& out) { action(*this, out); });
  }

  BatchExecutor& executor() { return executor_; }
  ReplicaInbox& inbox() { return inbox_; }
  RequestSequencer& sequencer() { return sequencer_; }
  FollowerReads& follower_reads() { return follower_reads_; }
  Proposer& proposer() { return proposer_; }
  RequestSampler& load() { return activity_.load(); }
  const Fitness& fitness() const { return fitness_; }

  RangeId range() const { return range_; }
  ReplicaId id() const { return id_; }
  bool initialised() const { return state_.initialised(); }
  std::shared_ptr<const RangeDescriptor> descriptor() const { return state_.descriptor(); }
  Lease lease() const { return state_.lease(); }
  AppliedStateRecord applied_state() const { return state_.applied(); }
  Rest rest() const { return state_.rest(); }
  raft::GroupStatus raft_status() const { return StateLock(state_)->raft_status; }
  uint64_t raft_log_bytes() const { return StateLock(state_)->log_bytes; }
  MonoTime last_leader_contact() const { return StateLock(state_)->leader_contact; }

  bool IsLeaseholder() const { return gate_.IsLeaseholder(); }
  // Also true if the lease has lapsed only because the range is quiesced.
  bool OwnsLease() const;
  bool IsLeaving() const { return gate_.IsLeaving(); }
  // Both wake a quiesced range. It stays awake while the result of KeepAwake exists.
  std::shared_ptr<const void> KeepAwake();
  Status EnsureLease(const runtime::Context& context);
  // Whether the range may have removed this replica. A quiesced one is sure once a meta record has named it, because
  // a later removal wakes it.
  bool MembershipIsInDoubt() const;
  void NoteMembershipConfirmed() { state_.NoteMembershipConfirmed(); }

  // ---- Inside a cycle, except where the header of a part says otherwise.
  raft::RawNode* raft() { return group_.raft(); }
  RaftLog& log() { return group_.log(); }
  RangeLease& range_lease() { return range_lease_; }
  JointEntries& joint() { return joint_; }
  ReplicaCare& care() { return care_; }
  AtRest at_rest() { return {host_, group_, state_, gate_, activity_, sequencer_}; }
  // Reads the state that a Raft snapshot has written.
  Status ReloadAfterInstall();
  // The replica has been removed from the engine. Everything that waits for it is turned away (A6).
  void Retire(CycleOutput& out);

  bool MayProposeTogether(const Proposal& proposal) const override;
  std::optional<Sibling> NextPlace() const override;
  void ProposeTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) override;
  void RefuseTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) override;
  void Collect(CycleOutput& out) override;
  bool ApplyAwaited(CycleOutput& out) override;
  void PublishApplied(CycleOutput& out) override;
  void ApplyAlone(CycleOutput& out) override;
  void Persisted(CycleOutput& out) override;
  void Apply(CycleOutput& out) override;
  Next Finish(CycleOutput& out) override;
  void OnStoreFailure(const Status& status, CycleOutput& out) override;

 private:
  bool MayCommitAlone(const raft::Ready& ready) const;
  void UpdateSpace(MonoTime now);
  void RunErrand(const Errand& errand, CycleOutput& out);
  void TakeReady(CycleOutput& out);
  void Route(std::vector<raft::Message> messages, std::map<NodeId, RaftMessageBatch>& out);
  std::optional<ReplicaDescriptor> PeerOf(ReplicaId peer) const;
  void Quarantine(const Status& status, CycleOutput& out);
  Status DecodeCommand(std::string_view bytes, const raft::Entry& entry, Command& command);

  // replica_apply.cc
  void ApplyCommitted(CycleOutput& out);
  StatusOr<bool> ApplyEntry(const raft::Entry& entry, CycleOutput& out);  // false: not yet, nor later ones
  StatusOr<bool> ApplyCommand(Command& command, const raft::Entry& entry, Proposal* own, CycleOutput& out);
  void ApplyLease(const Lease& lease, CycleOutput& out);
  void ApplySplit(const Command& command, ReplicaHost::RightHalf half, CycleOutput& out);
  void ApplyChangeReplicas(const ChangeReplicasTrigger& change, CycleOutput& out);
  void ApplyAudit(const AuditCommand& audit, CycleOutput& out);
  bool FreezeAdmits(const Command& command) const;
  Status CheckRightRange(const Command& command);
  void ApplyMerge(const Command& command, RaftIndex index, CycleOutput& out);
  std::vector<ToldCommit> ExportCommits();
  void PublishState(const StateLock& lock);
  void StageLoad(const Command& command, storage::WriteBatch& effects, Proposal* own, CycleOutput& out);

  ReplicaHost& host_;
  const RangeId range_;
  const ReplicaId id_;
  Fitness fitness_;
  ReplicaInbox inbox_;
  PublishedState state_;
  LeaseGate gate_{host_, state_, inbox_};
  RequestActivity activity_{gate_.lease(), inbox_};
  RequestSequencer sequencer_{host_, state_, gate_};
  FollowerReads follower_reads_{host_, state_, fitness_, gate_, sequencer_};
  Proposer proposer_{host_, state_, inbox_, gate_, activity_};
  LockRecovery recovery_{host_, state_, gate_, sequencer_, proposer_};

  // Owned by the driver's cycle.
  RaftGroup group_{host_, range_, id_};
  ProposalQueue proposals_{host_, group_, state_, sequencer_};
  JointEntries joint_{host_, group_};
  PeerSpace peer_space_;
  Quiescence quiescence_{host_, group_, fitness_, state_, gate_.lease(), activity_, sequencer_};
  RangeLease range_lease_{host_,  group_, proposals_, peer_space_,     quiescence_, fitness_,
                          state_, gate_,  sequencer_, follower_reads_, recovery_};
  ReplicaCare care_{host_,           fitness_,    group_,
                    range_lease_,    peer_space_, state_,
                    inbox_,          gate_,       activity_,
                    follower_reads_, proposer_,   [this](const Status& why) { host_.OnFitnessChanged(*this, why); }};
  BatchExecutor executor_{host_,      fitness_,        state_,    gate_,     activity_,
                          sequencer_, follower_reads_, proposer_, recovery_, care_};
  std::map<ReplicaId, ReplicaDescriptor> peers_heard_;  // addresses of senders, for the uninitialised
  raft::PersistToken persist_token_;
  std::vector<raft::Entry> committed_;
  std::vector<raft::Entry> alone_;  // of this cycle: what ApplyAlone is to apply
  bool applied_alone_ = false;      // it did
  bool needs_exclusive_ = false;    // for the first held entry
  std::vector<ToldCommit> told_commits_;  // by what was applied, for the sequencer's recent commits
};

}  // namespace orrery::kv
