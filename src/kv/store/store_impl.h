// StoreImpl passes requests (store.cc) and Raft messages (messages.cc) to the replicas of a store, and runs their ticks
// and queues (queues.cc). It has no mutex: its members guard their own state.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "kv/replica/local_keys.h"
#include "kv/store/closed_timestamps.h"
#include "kv/store/garbage.h"
#include "kv/store/queues.h"
#include "kv/store/quiet.h"
#include "kv/store/range_changer.h"
#include "kv/store/range_commands.h"
#include "kv/store/range_memory.h"
#include "kv/store/replica_map.h"
#include "kv/store/rest_survey.h"
#include "kv/store/siblings.h"
#include "kv/store/snapshot_transfer.h"
#include "kv/store/spare_appends.h"
#include "kv/store/store_health.h"
#include "kv/store/together.h"
#include "kv/store/write_admission.h"
#include "orrery/kv/store/store.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

class StoreImpl final : public Store, public PartHost {
 public:
  StoreImpl(const StoreOptions& options, StoreDeps deps);

  // ---- Store
  Status Start(const runtime::Context& context) override;
  void Stop(StopMode mode) override;
  BatchResponse Send(const runtime::Context& context, const BatchRequest& request) override;
  BatchResponse CommitTogether(const runtime::Context& context, const BatchRequest& request) override;
  void NoteCommit(const BatchRequest& request) override;
  bool ReadLent(const BatchRequest& request, BatchResponse& response) override;
  void AcceptLoan(RangeId range, LentPart part, const ReadLoan& loan, MonoTime asked_at) override;
  void HandleRaftMessages(const runtime::Context& context, NodeId from, std::string_view message) override;
  StatusOr<std::string> HandleSnapshotChunk(const runtime::Context& context, NodeId from,
                                            std::string_view request) override {
    if (!driver_) return UnavailableError("the store has not started");
    return snapshots_.HandleChunk(context, from, request);
  }
  StatusOr<RangeCommandResult> RunCommand(const runtime::Context& context, const RangeCommand& command) override {
    return commands_.Run(context, command);
  }
  // unchanged.cc
  ResolvedChanges ResolveChanges(const runtime::Context& context, const ResolveChangesRequest& request) override;
  std::vector<RangeStatus> ListRanges() const override;
  StaleReads& stale_reads() override { return closed_; }
  bool Follows(std::string_view key) const override;
  StoreMetrics GetMetrics() const override;
  RangeTrouble CountTrouble() const override;
  LockList ListLocks(size_t reports_max) const override;
  StatusOr<RangeDigest> Digest(RangeId range) const override;

  // ---- ReplicaHost
  NodeId node() const override { return options_.node; }
  StoreId store() const override { return options_.store; }
  storage::Engine& engine() override { return deps_.engine; }
  HybridClock& clock() override { return deps_.clock; }
  runtime::Clock& mono_clock() override { return runtime_->clock(); }
  RaftDriver& driver() override { return *driver_; }
  Sender& sender() override { return deps_.sender; }
  BatchResponse Call(const runtime::Context& context, NodeId node, const BatchRequest& request) override;
  CommandSink* changes() override { return deps_.changes; }
  const ReplicaLimits& limits() const override { return limits_; }
  RecentWrites& recent_writes() override { return recent_writes_; }
  ReplicaCounters& counters() override { return counters_; }
  bool HasFeature(Feature feature) const override { return !deps_.version || deps_.version->IsActive(feature); }
  storage::SpaceLevel disk_space() const override { return health_.disk_space(); }
  ReplicaHealth store_health() const override { return health_.of_disk(); }
  Fate FateOf(const Sibling& sibling, const std::shared_ptr<Replica>& asker) override {
    return siblings_.FateOf(*runtime_, sibling, asker);
  }
  void AskAbout(const std::vector<Sibling>& siblings) override { siblings_.AskAbout(*driver_, siblings); }
  void OnFitnessChanged(const Replica& replica, const Status& why) override;
  void MakeDigest(AuditJob job) override;
  NodeLife LifeOf(NodeId node) const override;
  void OnQuietChanged(Replica& replica, Quiet quiet) override;
  void OnSplitApplied(const SplitTrigger& split, Timestamp read_promise, AfterSplit then, LockHandover locks,
                      CycleOutput& out) override;
  StatusOr<RightHalf> FindRightHalf(const RangeDescriptor& right) const override;
  void StageRightHalf(const Command& command, const Lease& left_lease, const AppliedStateRecord& left_state,
                      RightHalf half, storage::WriteBatch& effects) override;
  void OnDescriptorChanged(const RangeDescriptor& descriptor) override;
  void OnUnknownCommand(const Status& status) override {
    if (deps_.on_unknown_command) deps_.on_unknown_command(status);
  }
  void OnLeaseChanged(const RangeDescriptor& descriptor, NodeId holder) override {
    if (deps_.on_lease) deps_.on_lease(descriptor, holder);
  }
  void SendRaftSnapshot(ReplicaPtr replica, RaftEnvelope envelope) override {
    snapshots_.Enqueue(std::move(replica), std::move(envelope));
  }
  StatusOr<bool> InstallStagedSnapshot(Replica& replica, const raft::SnapshotMeta& meta, CycleOutput& out) override {
    return snapshots_.Install(replica, meta, out);
  }
  ReplicaPtr Find(RangeId range) const override { return replicas_.Find(range); }
  void OnMergeApplied(const ReplicaPtr& right, CycleOutput& out) override;

  // ---- PartHost
  const StoreOptions& options() const override { return options_; }
  const StoreDeps& deps() const override { return deps_; }
  runtime::Runtime& runtime() const override { return *runtime_; }
  ReplicaMap& replicas() override { return replicas_; }
  void Transmit(NodeId to, RaftMessageBatch batch) override;
  void RunInCycle(std::function<void(CycleOutput&)> action) override;
  StatusOr<std::optional<RangeDescriptor>> FindRangeOf(const runtime::Context& context, std::string_view key) override;
  void Bury(const ReplicaPtr& replica, ReplicaId next_replica, storage::WriteBatch& batch, CycleOutput& out) override;
  ReplicaPtr MakeUninitialised(const RaftEnvelope& envelope, CycleOutput& out) override;

  ConsistencyQueue& consistency() { return consistency_; }

 private:
  // A range of the driver that stands for the store itself: what must not race with applying runs in it.
  class Agent;

  Status LoadReplicas();
  // A peer speaks to another replica of the range than the one here.
  void NoteSuperseded(const ReplicaPtr& replica, ReplicaId younger);
  // Whether a tombstone bars the replica from this store (B21).
  StatusOr<bool> IsBuried(RangeId range, ReplicaId replica) const;
  void SendMessages(NodeId to, RaftMessageBatch batch);
  void LoseOneRange(RaftMessageBatch& batch);

  BatchResponse SendTo(Replica& replica, const runtime::Context& context, const BatchRequest& request);

  // damage.cc
  void RunVerification(const runtime::Context& context);

  // queues.cc
  void RunTicks(const runtime::Context& context);
  void RunQueues(const runtime::Context& context);
  void RunMergeRecovery(const runtime::Context& context);
  void LookAfter(const runtime::Context& context, const ReplicaPtr& replica, runtime::TaskGroup& changes);
  void LookAfterFollower(const runtime::Context& context, const ReplicaPtr& replica);
  // As Bury, but the data stays.
  void Retire(const ReplicaPtr& replica, ReplicaId next_replica, storage::WriteBatch& batch, CycleOutput& out);

  const StoreOptions options_;
  const StoreDeps deps_;
  ReplicaLimits limits_;
  ReplicaCounters counters_;
  RecentWrites recent_writes_;
  runtime::Runtime* runtime_ = nullptr;
  SpareAppends spare_appends_;
  std::unique_ptr<RaftDriver> driver_;
  std::shared_ptr<Agent> agent_;
  std::optional<runtime::Context> context_;
  std::unique_ptr<runtime::TaskGroup> tasks_;
  std::unique_ptr<runtime::Channel<AuditJob>> digests_wanted_;
  WriteAdmission admission_{*this};
  RangeMemory memory_{*this};
  SnapshotTransfer snapshots_{*this, admission_, changer_, consistency_, replica_gc_};
  RangeChanger changer_{*this, snapshots_, mvcc_gc_, replica_gc_, rest_survey_};
  RangeCommands commands_{*this, changer_, replicate_queue_};
  SplitQueue split_queue_{*this, changer_};
  ReplicateQueue replicate_queue_{*this, changer_};
  CleanupQueue cleanup_{*this};
  ReplicaGcQueue replica_gc_{*this, changer_, rest_survey_};
  MvccGcQueue mvcc_gc_{*this, admission_};
  ConsistencyQueue consistency_{*this};
  RestSurvey rest_survey_{*this, replica_gc_};
  ClosedTimestamps closed_{*this, rest_survey_};
  ReplicaMap replicas_;
  QuietWaker waker_{replicas_, deps_.liveness};
  StoreHealth health_{deps_, options_.slow_sync};
  SiblingFates siblings_{options_,
                         deps_,
                         replicas_,
                         {.send = std::bind_front(&StoreImpl::SendMessages, this),
                          .find_range = std::bind_front(&StoreImpl::FindRangeOf, this)}};
  JointCommits joint_commits_{options_, *this, replicas_, admission_};
  Timestamp initial_read_promise_;
  std::atomic<bool> draining_{false};  // no range is changed any more

  RangeId unheard_;  // LoseOneRange, which only a simulation calls
  MonoTime unheard_until_;
};

}  // namespace orrery::kv
