// Replica: one range on one store. It serves batches while it holds the lease, and applies what its raft group decides.
//
// The way of a batch: lease → latches and locks (ConcurrencyManager) → descriptor check (R1) → evaluation →
//   read:  timestamp cache → latches released → lease checked again (T27) → answer
//   write: proposal → [driver: log, sync, commit, apply] → latches released → answer (a commit's: ahead, T32)
//
// Thread safety: Send and the const accessors by many tasks; DrivenRange methods inside a cycle of the driver.
// State is in three parts: a StateLock guards what requests share; raft state belongs to the driver's cycle;
// the inbox has what waits for it. Mutex order: none is held while another is taken.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/replica/care.h"
#include "kv/replica/commit_part.h"
#include "kv/replica/fitness.h"
#include "kv/replica/host.h"
#include "kv/replica/proposal.h"
#include "kv/replica/ready_loop/at_rest.h"
#include "kv/replica/ready_loop/joint.h"
#include "kv/replica/ready_loop/peer_space.h"
#include "kv/replica/ready_loop/proposal_queue.h"
#include "kv/replica/ready_loop/quiescence.h"
#include "kv/replica/ready_loop/raft_group.h"
#include "kv/replica/ready_loop/range_lease.h"
#include "kv/replica/requests/follower_reads.h"
#include "kv/replica/requests/lease_gate.h"
#include "kv/replica/requests/lock_recovery.h"
#include "kv/replica/requests/proposer.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/replica_inbox.h"
#include "kv/replica/requests/replica_merge.h"
#include "kv/replica/requests/request_activity.h"
#include "kv/replica/requests/request_sequencer.h"
#include "kv/replica/rest.h"
#include "orrery/raft/raw_node.h"

namespace orrery::kv {

class Replica final : public DrivenRange, public std::enable_shared_from_this<Replica> {
 public:
  Replica(ReplicaHost& host, RangeId range, ReplicaId id);
  ~Replica() override;

  // Reads the state from the engine. A replica without a descriptor is uninitialised: it votes and waits for a RaftSnapshot.
  Status Load(raft::StartMode mode, Timestamp read_promise, LoadAs as = LoadAs::kAwake);

  BatchResponse Send(const runtime::Context& context, const BatchRequest& batch);
  // The same for a part of a commit over several ranges, but for the proposal: on OK its latches are held, until it is
  // proposed or dropped. NotTogether if it would have to wait for more than latches.
  Status HoldPart(const runtime::Context& context, CommitPart& part);
  void DropPart(CommitPart& part);
  // Of a part that only confirmed locks in memory: whether nobody can take away what they keep without meeting a commit
  // at `commit_ts`, and their end with it.
  bool KeepsLocks(LeaseSequence sequence, Timestamp commit_ts) const;
  void DropLocks(const Transaction& committed, const std::vector<Span>& spans);
  FollowerReads& follower_reads() { return follower_reads_; }
  RequestSequencer& sequencer() { return sequencer_; }
  Proposer& proposer() { return proposer_; }
  ReplicaMerge merge() { return {host_, state_, gate_, activity_, sequencer_, follower_reads_, proposer_}; }
  RequestSampler& load() { return activity_.load(); }
  RangeId range() const { return range_; }
  ReplicaId id() const { return id_; }
  bool initialised() const { return state_.initialised(); }                                  // once it is, it stays so
  std::shared_ptr<const RangeDescriptor> descriptor() const { return state_.descriptor(); }  // null before
  Lease lease() const { return state_.lease(); }
  bool IsLeaseholder() const { return gate_.IsLeaseholder(); }  // the lease is ours and valid now
  bool OwnsLease() const;  // or lapsed only because the range is quiet: a request is served after a round to a quorum
  std::shared_ptr<const void> KeepAwake();  // wakes a quiet range, which does not go quiet again while the result lives
  Status EnsureLease(const runtime::Context& context);  // wakes a quiet range. OK: the lease is valid; NotLeaseholder
  Rest rest() const { return state_.rest(); }
  // Its range may have left it behind. Not while it sleeps, once the meta record named it: who removes it later wakes it.
  bool MembershipIsInDoubt() const;
  void NoteMembershipConfirmed() { state_.NoteMembershipConfirmed(); }
  AppliedStateRecord applied_state() const { return state_.applied(); }
  raft::GroupStatus raft_status() const {
    return StateLock(state_)->raft_status;
  }  // as of the end of the last cycle that touched the range
  uint64_t raft_log_bytes() const { return StateLock(state_)->log_bytes; }
  MonoTime last_leader_contact() const { return StateLock(state_)->leader_contact; }
  const Fitness& fitness() const { return fitness_; }
  ReplicaCare& care() { return care_; }
  JointEntries& joint() { return joint_; }
  AtRest at_rest() { return {host_, group_, state_, gate_, activity_, sequencer_}; }
  // ---- Work for the driver; the caller lets it drive.
  ReplicaInbox& inbox() { return inbox_; }
  void Post(std::function<void(Replica&, CycleOutput&)> action) {
    inbox_.Post([this, action = std::move(action)](CycleOutput& out) { action(*this, out); });
  }
  bool MayProposeTogether(const Proposal& proposal) const override;  // DrivenRange, as all overrides
  std::optional<Sibling> NextPlace() const override;
  void ProposeTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) override;
  void RefuseTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) override;
  void Collect(CycleOutput& out) override;
  bool ApplyAwaited(CycleOutput& out) override;
  void AnswerAhead(std::vector<std::shared_ptr<Proposal>>& answered) override;
  void PublishApplied(CycleOutput& out) override;
  void ApplyAlone(CycleOutput& out) override;
  void Persisted(CycleOutput& out) override;
  void Apply(CycleOutput& out) override;
  Next Finish(CycleOutput& out) override;
  void OnStoreFailure(const Status& status, CycleOutput& out) override;
  // ---- Inside a cycle, to InheritFromLeftHalf.
  raft::RawNode* raft() { return group_.raft(); }
  RaftLog& log() { return group_.log(); }
  void Retire(CycleOutput& out);  // the replica is gone from the engine; everything that waits is turned away (A6)
  Status ReloadAfterInstall();    // of a RaftSnapshot: reads descriptor, lease and applied state anew
  bool IsLeaving() const { return gate_.IsLeaving(); }  // such a move is under way: requests wait
  RangeLease& range_lease() { return range_lease_; }
  // Of the right half of a split, before it is driven. `locks`: the leaseholder's on it. `left` may be null.
  void InheritFromLeftHalf(Replica* left, LockHandover locks);
  Status Recount(const runtime::Context& context);  // makes estimated statistics exact
  Status EraseTxnRecord(const runtime::Context& context, const TxnRecord& record);  // unneeded; leaves its mark

 private:
  struct Attempt;  // one evaluation of a batch (replica.cc)
  // replica.cc: the request path. replica_read.cc: its short cut. replica_take.cc: a queue's next job.
  BatchResponse Fail(const Status& status, const BatchRequest& batch) const;
  bool MayServeAt(Timestamp ts);
  bool ReadAtOnce(const BatchRequest& batch, BatchResponse& response);
  static bool WantsSomeOf(const BatchRequest& batch);
  BatchResponse TakeFirstFree(const runtime::Context& context, const BatchRequest& batch);
  bool AreInMemoryHere(const std::vector<std::string_view>& locked) const;
  bool IsTaken(const BatchHeader& header, const std::string& key, LockStrength strength);
  Status Execute(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response);
  Status CheckMayLock(const BatchRequest& batch);
  Status ExecuteOnce(const runtime::Context& context, const BatchRequest& batch, Attempt& attempt, BatchResponse& out);
  static bool CommitsLater(const BatchRequest& batch, const Attempt& attempt);
  void ChooseTimestamps(const StateLock& lock, const BatchRequest& batch, Attempt& attempt);
  void RememberReads(const StateLock& lock, const BatchRequest& batch, const Attempt& attempt,
                     const std::vector<Response>& responses);
  Status FinishRead(const BatchRequest& batch, Attempt& attempt, eval::Evaluation& e, BatchResponse& response);
  Status FinishWrite(const runtime::Context&, const BatchRequest&, Attempt&, eval::Evaluation&, BatchResponse&);
  void FillResponse(const BatchRequest& batch, const Attempt& attempt, eval::Evaluation& e, BatchResponse& response);
  // replica_raft.cc, replica_together.cc: inside a cycle.
  bool MayCommitAlone(const raft::Ready& ready) const;
  void UpdateSpace(MonoTime now);
  void RunErrand(const Errand& errand, CycleOutput& out);
  void TakeReady(CycleOutput& out);
  void Route(std::vector<raft::Message> messages, std::map<NodeId, RaftMessageBatch>& out);
  std::optional<ReplicaDescriptor> PeerOf(ReplicaId peer) const;
  void Quarantine(const Status& status, CycleOutput& out);
  Status DecodeCommand(std::string_view bytes, const raft::Entry& entry, Command& command);
  // replica_apply.cc: inside a cycle.
  void ApplyCommitted(CycleOutput& out);
  bool ApplyEntry(const raft::Entry& entry, CycleOutput& out);  // false: not yet, nor what comes behind it
  bool ApplyCommand(Command& command, const raft::Entry& entry, Proposal* own, CycleOutput& out);
  void ApplyLease(const Lease& lease, CycleOutput& out);
  void ApplySplit(const Command& command, CycleOutput& out);
  void ApplyChangeReplicas(const ChangeReplicasTrigger& change, CycleOutput& out);
  void ApplyAudit(const AuditCommand& audit, CycleOutput& out);
  bool FreezeAdmits(const Command& command) const;
  bool CheckRightRange(const Command& command, CycleOutput& out);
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
  std::map<ReplicaId, ReplicaDescriptor> peers_heard_;  // addresses of senders, for the uninitialised
  raft::PersistToken persist_token_;
  std::vector<raft::Entry> committed_;
  std::vector<raft::Entry> alone_;  // of this cycle: what ApplyAlone is to apply
  bool applied_alone_ = false;      // it did
  bool needs_exclusive_ = false;    // for the first held entry
  std::vector<ToldCommit> told_commits_;  // by what was applied, for recent_commits_
};

}  // namespace orrery::kv
