#include "orrery/kv/store/store.h"

#include <algorithm>

#include "kv/store/lease_drain.h"
#include "kv/store/range_state.h"
#include "kv/store/residence_rules.h"
#include "kv/store/store_impl.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/store_records.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

namespace {

constexpr size_t kSnapshotInstallers = 2;
constexpr size_t kDigestsQueued = 16;  // each holds a snapshot of the store; an audit beyond them comes to nothing

// Who was routed by old borders learns the new ones here, before the meta records tell them.
void AddDescriptorOf(const ReplicaMap& replicas, std::string_view key, std::vector<RangeDescriptor>& descriptors) {
  const ReplicaPtr replica = replicas.FindByStart(key);
  const auto descriptor = replica ? replica->descriptor() : nullptr;
  if (!descriptor || !descriptor->ContainsKey(key)) return;
  if (std::ranges::count(descriptors, descriptor->range, &RangeDescriptor::range) == 0)
    descriptors.push_back(*descriptor);
}

}  // namespace

std::unique_ptr<Store> Store::Create(const StoreOptions& options, StoreDeps deps) {
  return std::make_unique<StoreImpl>(options, std::move(deps));
}

StatusOr<std::string> Store::HandleCommand(const runtime::Context& context, std::string_view request) {
  RangeCommand command;
  RETURN_IF_ERROR(wire::Decode(request, command));
  ASSIGN_OR_RETURN(const RangeCommandResult result, RunCommand(context, command));
  return wire::Encode(result);
}

// Runs posted actions inside an exclusive cycle.
class StoreImpl::Agent final : public DrivenRange {
 public:
  void Post(std::function<void(CycleOutput&)> action) {
    MutexLock lock(mutex_);
    actions_.push_back(std::move(action));
  }
  void Collect(CycleOutput& out) override {
    ORRERY_ASSERT(out.is_exclusive, "the store's actions may use any range");
    std::vector<std::function<void(CycleOutput&)>> actions;
    {
      MutexLock lock(mutex_);
      actions.swap(actions_);
    }
    for (auto& action : actions) action(out);
  }
  void Apply(CycleOutput&) override {}
  Next Finish(CycleOutput&) override { return Next::kNone; }  // each Post is followed by an EnqueueExclusive
  void OnStoreFailure(const Status&, CycleOutput&) override {}

 private:
  runtime::Mutex mutex_{"store.agent"};
  std::vector<std::function<void(CycleOutput&)>> actions_ ABSL_GUARDED_BY(mutex_);
};

StoreImpl::StoreImpl(const StoreOptions& options, StoreDeps deps)
    : options_(options),
      deps_(std::move(deps)),
      spare_appends_(Knob<bool>("raft.delays_spare_appends") ? options.spare_wait : Duration(0),
                     [this](NodeId to, RaftMessageBatch batch) { Transmit(to, std::move(batch)); }) {
  limits_.election_timeout = options.election_timeout;
  limits_.heartbeat_interval = options.heartbeat_interval;
  limits_.commit_news_period = options.spare_wait;
  limits_.lease_duration = options.lease_duration;
  limits_.proposal_timeout = options.proposal_timeout;
  limits_.push_delay = options.push_delay;
  limits_.lend_after = options.lend_after;
  limits_.quiesce_after = deps_.liveness ? options.quiesce_after : Duration(0);
  limits_.seed = options.seed;
  limits_.command_bytes_max = options.command_bytes_max;
  limits_.proposed_bytes_max = options.proposed_bytes_max;
  limits_.scan_bytes_max = options.scan_bytes_max;
  limits_.load_bytes_min = options.load_bytes_min;
  limits_.versions_counted_max = options.versions_counted_max;
  limits_.raft_log_bytes_max = options.raft_log_bytes_max;
  limits_.raft_log_entries_min = options.raft_log_entries_min;
  limits_.planted = options.planted;
  limits_.collect_claims = deps_.collect_claims;
  counters_.log_cache.bytes_max = options.range_memory_bytes / 4;
}

Status StoreImpl::Start(const runtime::Context& context) {
  runtime_ = &context.runtime();
  agent_ = std::make_shared<Agent>();
  ASSIGN_OR_RETURN(const auto bound, storage::ReadBound(deps_.engine, storage::kReadPromiseName));
  if (bound) initial_read_promise_ = *bound;
  RaftDriver::Options driver{RaftWorkersFor(options_.cpus), initial_read_promise_, {.planted = options_.planted}};
  driver.hooks.send = [this](NodeId to, RaftMessageBatch batch) { SendMessages(to, std::move(batch)); };
  driver_ = std::make_unique<RaftDriver>(deps_.engine, runtime_->clock(), std::move(driver));
  RETURN_IF_ERROR(snapshots_.FinishInstalls());
  RETURN_IF_ERROR(LoadReplicas());
  tasks_ = std::make_unique<runtime::TaskGroup>(context, "store");
  context_ = tasks_->context();
  digests_wanted_ = std::make_unique<runtime::Channel<AuditJob>>(kDigestsQueued);
  const auto spawn = [this](std::string_view name, auto* part, auto body, auto... arguments) {
    tasks_->Spawn({.name = name}, [=](const runtime::Context& c) {
      (part->*body)(c, arguments...);
      return OkStatus();
    });
  };
  driver_->Start(*tasks_);
  spawn("spare appends", &spare_appends_, &SpareAppends::Run);
  spawn("raft ticks", this, &StoreImpl::RunTicks);
  spawn("range queues", this, &StoreImpl::RunQueues);
  spawn("merge recovery", this, &StoreImpl::RunMergeRecovery);
  if (deps_.liveness) spawn("closed timestamps", &closed_, &ClosedTimestamps::Run);
  spawn("removals", &replica_gc_, &ReplicaGcQueue::Run);
  spawn("sibling questions", &siblings_, &SiblingFates::Run);
  spawn("garbage collection", &mvcc_gc_, &MvccGcQueue::Run);
  spawn("range memory", &memory_, &RangeMemory::Run);
  spawn("verification", this, &StoreImpl::RunVerification);
  spawn("digests", &consistency_, &ConsistencyQueue::RunDigests, std::ref(*digests_wanted_));
  if (options_.audit_interval > Duration(0)) spawn("audits", &consistency_, &ConsistencyQueue::RunAudits);
  for (uint64_t i = 0; i < options_.snapshots_outgoing_max; ++i) {
    spawn("snapshot sender", &snapshots_, &SnapshotTransfer::RunSender);
  }
  for (size_t i = 0; i < kSnapshotInstallers; ++i)
    spawn("snapshot writer", &snapshots_, &SnapshotTransfer::RunInstaller);
  for (const auto& replica : replicas_.All()) {
    if (const auto descriptor = replica->descriptor()) {
      OnDescriptorChanged(*descriptor);
      // The only voter of a group need not wait for an election timeout.
      if (descriptor->replicas.size() == 1) {
        replica->Post([](Replica& self, CycleOutput& out) {
          if (self.raft()) (void)self.raft()->Campaign(out.now).ok();
        });
      }
    }
    driver_->Enqueue(replica);
  }
  driver_->Nudge();
  return OkStatus();
}

Status StoreImpl::LoadReplicas() {
  ASSIGN_OR_RETURN(const auto replicas, ListByRange<LocalReplicaRecord>(deps_.engine, local_keys::kLocalReplicaPrefix));
  const Status before = DataLossError("found before this start");
  for (const auto& [range, record] : replicas) {
    auto replica = std::make_shared<Replica>(*this, range, record.replica);
    ReplicaCare& care = replica->care();
    Status loaded = before;
    if (record.health != ReplicaHealth::kLogLost) {
      care.Condemn(record.health, before);
      loaded = replica->Load(raft::StartMode::kRestarted, initial_read_promise_, LoadAs::kAsleep);
    }
    if (loaded.code() == Code::kDataLoss) {  // the others are not to suffer for it
      care.StartWithoutLog(loaded);
    } else {
      RETURN_IF_ERROR(loaded.Annotate("loading range " + ToString(range)));
    }
    replicas_.Insert(replica);
    if (replica->rest().quiet) waker_.Watch(*replica, QuietWaker::Heard::kForTheFirstTime);
  }
  return OkStatus();
}

void StoreImpl::Stop(StopMode mode) {
  if (!tasks_) return;
  if (mode == StopMode::kDrain) {
    draining_ = true;
    DrainLeases(*context_, changer_, {options_.node, deps_.liveness}, replicas_.All());
  }
  driver_->Stop();
  digests_wanted_->Close();
  tasks_->Cancel();
  (void)tasks_->Join().ok();
  digests_wanted_.reset();  // their snapshots must not outlive the engine
  tasks_.reset();
}

BatchResponse StoreImpl::Send(const runtime::Context& context, const BatchRequest& request) {
  if (!request.header.range && eval::IsOnePhase(request)) return CommitTogether(context, request);  // ranges led here
  ReplicaPtr replica = Find(request.header.range);
  if (const auto* recall = request.requests.empty() ? nullptr : std::get_if<RecallLoanRequest>(&request.requests[0])) {
    if (deps_.on_recall) deps_.on_recall(request.header.range);
    if (replica) return replica->follower_reads().GiveBackLoan(*recall);
    return {.responses = {EmptyResponse{}}, .now = deps_.clock.Now()};
  }
  if (!replica || !replica->initialised()) {
    BatchResponse response;
    response.error = KvError{RangeNotFoundError{request.header.range}, std::nullopt};
    // The range may have been merged, and the meta records may not say so yet.
    if (!request.requests.empty())
      AddDescriptorOf(replicas_, SpanOf(request.requests[0], request.header).start, response.descriptors);
    response.now = deps_.clock.Peek();
    return response;
  }
  if (const ReadFrom from = request.header.read_from; from != ReadFrom::kLeaseholder) {
    BatchResponse response;
    if (from == ReadFrom::kStandingLease && replica->follower_reads().standing().Read(request, response))
      return response;
    // A follower's answer to kNearest would make the sender take it for the leaseholder.
    const bool may_be_closed = from == ReadFrom::kClosedOnly || (from == ReadFrom::kNearest && replica->OwnsLease());
    if (may_be_closed && closed_.Read(*replica, request, response)) return response;
    if (from != ReadFrom::kNearest) {
      response.error = KvError{NotLeaseholderError{replica->range(), {}}, std::nullopt};
      if (const auto range = replica->descriptor(); range->generation > request.header.generation)
        response.error->detail = RangeKeyMismatchError{{*range}};
      return response;
    }
  }
  if (request.requests.size() == 1 && IsOfKind(request.requests[0], CommandKind::kAdmin)) {
    const Status status = changer_.RunAdmin(context, replica, request.requests[0]);
    if (!status.ok()) return {.error = FromStatus(status), .now = deps_.clock.Peek()};
    return {.responses = {EmptyResponse{}}, .now = deps_.clock.Peek()};
  }
  if (!request.requests.empty() && BlockOf(request.requests[0]) && !draining_)
    split_queue_.SplitAheadOf(context, replica, request.requests[0]);  // the sender then finds the new range
  return SendTo(*replica, context, request);
}

BatchResponse StoreImpl::SendTo(Replica& replica, const runtime::Context& context, const BatchRequest& request) {
  // Another replica refers the request to the leaseholder. An only voter is about to acquire the lease.
  if (const auto range = LocksResidentRows(request) ? replica.descriptor() : nullptr;
      range && (replica.OwnsLease() || range->VoterCount() == 1)) {
    Status allowed = AwaitResidencyOfOnlyVoter(context, deps_.placement, *range);
    if (allowed.ok()) allowed = CheckMayStoreResidentRows(deps_.placement, *range);
    if (!allowed.ok()) return {.error = FromStatus(allowed), .now = deps_.clock.Peek()};
  }
  const WriteAdmission::Ticket ticket(admission_, context, request);
  if (!ticket.status().ok()) return {.error = FromStatus(ticket.status()), .now = deps_.clock.Peek()};
  BatchResponse response = replica.Send(context, request);
  if (response.error && !request.requests.empty()) {
    auto* mismatch = std::get_if<RangeKeyMismatchError>(&response.error->detail);
    if (mismatch)
      AddDescriptorOf(replicas_, SpanOf(request.requests.front(), request.header).start, mismatch->descriptors);
  }
  // The boundaries of a dropped table or index go with its data.
  const auto* clear = request.requests.empty() ? nullptr : std::get_if<ClearRangeRequest>(&request.requests[0]);
  if (clear && !response.error && clear->span.start == replica.descriptor()->start &&
      HasFeature(Feature::kRangeMerges)) {
    (void)replica.SetBoundary(context, Boundary::kMergeable).ok();  // it only costs an empty range
  }
  return response;
}

BatchResponse StoreImpl::CommitTogether(const runtime::Context& context, const BatchRequest& request) {
  return joint_commits_.Commit(context, request, deps_.placement);
}

void StoreImpl::NoteCommit(const BatchRequest& request) {
  if (eval::IsOnePhase(request)) commands_.RecordCommit(request);
}

bool StoreImpl::ReadLent(const BatchRequest& request, BatchResponse& response) {
  const ReplicaPtr replica = Find(request.header.range);
  return replica && replica->follower_reads().ReadLent(request, response);
}

void StoreImpl::AcceptLoan(RangeId range, LentPart part, const ReadLoan& loan, MonoTime asked_at) {
  if (const ReplicaPtr replica = Find(range)) replica->follower_reads().AcceptLoan(part, loan, asked_at);
}

bool StoreImpl::Follows(std::string_view key) const {
  const ReplicaPtr replica = replicas_.FindByStart(key);
  if (!replica || !replica->initialised() || MustBeReplaced(replica->fitness().own())) return false;
  const auto descriptor = replica->descriptor();
  return descriptor && descriptor->ContainsKey(key) && descriptor->FindNode(options_.node) != nullptr;
}

void StoreImpl::RunInCycle(std::function<void(CycleOutput&)> action) {
  agent_->Post(std::move(action));
  driver_->EnqueueExclusive(agent_);
}

NodeLife StoreImpl::LifeOf(NodeId node) const { return deps_.liveness ? deps_.liveness->LifeOf(node) : NodeLife{}; }

void StoreImpl::OnQuietChanged(Replica& replica, Quiet quiet) {
  replicas_.SetQuiet(replica, quiet == Quiet::kYes);
  if (quiet == Quiet::kYes) waker_.Watch(replica, QuietWaker::Heard::kBefore);
}

void StoreImpl::OnDescriptorChanged(const RangeDescriptor& descriptor) {
  if (descriptor.range == RangeId(1) && deps_.on_first_range) deps_.on_first_range(descriptor);
}

std::vector<RangeStatus> StoreImpl::ListRanges() const {
  std::vector<RangeStatus> out;
  for (const auto& replica : replicas_.All()) {
    const auto descriptor = replica->descriptor();
    if (!descriptor) continue;
    RangeStatus status;
    status.descriptor = *descriptor;
    status.lease = replica->lease();
    status.lease_valid_here = replica->IsLeaseholder();
    status.lease_rests_here = !status.lease_valid_here && replica->OwnsLease();
    status.raft = replica->raft_status();
    const AppliedStateRecord applied = replica->applied_state();
    status.stats = applied.ShownStats();
    status.stats_estimated = bool(applied.estimated_at);
    status.gc_threshold = applied.gc_threshold;
    status.raft_log_bytes = replica->raft_log_bytes();
    out.push_back(std::move(status));
  }
  std::erase_if(out, [this](const RangeStatus& status) { return !Find(status.descriptor.range); });  // merged meanwhile
  return out;
}

LockList StoreImpl::ListLocks(size_t reports_max) const {
  LockList list{.has_spans = 1};
  for (const auto& replica : replicas_.All()) {
    const auto range = replica->descriptor();
    const bool has_lease = replica->OwnsLease();
    // A range that has been idle since the nodes started has no leaseholder to wait for.
    if (!range || !(has_lease || replica->rest().without_leader)) continue;
    if (has_lease && list.locks.size() < reports_max) replica->sequencer().ReportLocks(list.locks, reports_max);
    const bool is_unchanged = replica->descriptor() == range && replica->OwnsLease() == has_lease;
    if (is_unchanged) list.spans.push_back({range->start, range->end});
  }
  return list;
}

StoreMetrics StoreImpl::GetMetrics() const {
  StoreMetrics metrics;
  const ReplicaMap::Counts counts = replicas_.Count();
  metrics.range_count = counts.all;
  metrics.quiet_count = counts.quiet;
  metrics.damaged_count = health_.damaged_count();
  metrics.lease_count = uint64_t(std::max<int64_t>(0, counters_.leases));
  metrics.times_quiet = counters_.times_quiet;
  metrics.commands_applied = counters_.commands_applied;
  metrics.loads_ingested = counters_.loads_ingested;
  metrics.commits_together = counters_.commits_together;
  const DriverMetrics driven = driver_->metrics();
  metrics.raft_groups_synced = driven.groups_synced;
  metrics.entries_synced = driven.entries_synced;
  metrics.raft_cycles = driven.cycles;
  metrics.raft_cycles_concurrent = driven.cycles_concurrent;
  metrics.splits = counters_.splits;
  metrics.merges = counters_.merges;
  metrics.locks_inherited = counters_.locks_inherited;
  metrics.locks_lost = counters_.locks_lost;
  metrics.locks_recovered = counters_.locks_recovered;
  metrics.snapshots_sent = counters_.snapshots_sent;
  metrics.snapshots_installed = counters_.snapshots_installed;
  metrics.ambiguous_results = counters_.ambiguous_results;
  metrics.lock_waits = counters_.lock_waits;
  metrics.loans_made = counters_.loans_made;
  metrics.loans_recalled = counters_.loans_recalled;
  metrics.loans_waited_out = counters_.loans_waited_out;
  metrics.garbage_walks = counters_.garbage_walks;
  metrics.keys_collected = counters_.keys_collected;
  metrics.recounts = counters_.recounts;
  metrics.audits = consistency_.audit_count();
  metrics.damage_told = counters_.damage_told;
  metrics.changes_under_way = changer_.changes_under_way();
  metrics.leases_expired = counters_.leases_expired;
  metrics.range_memory_bytes = memory_.bytes();
  mvcc_gc_.AddMetrics(metrics);
  admission_.AddMetrics(metrics);
  return metrics;
}

// ---- Splits, inside a cycle.

namespace {

// The leader has found `before` without data, and wants to send a snapshot. Its probe of the initial entry, which every
// leader of the range has, now succeeds, and the answer makes it send the log.
void RepeatProbe(const Replica& before, Replica& replica) {
  const raft::GroupStatus status = before.raft_status();
  const auto range = replica.descriptor();
  const ReplicaDescriptor* const leader = range ? range->FindReplica(status.leader) : nullptr;
  if (leader == nullptr || before.id() != replica.id()) return;
  RaftEnvelope probe{replica.range(), *leader, *range->FindReplica(replica.id())};
  probe.message.type = raft::MessageType::kApp;
  probe.message.from = status.leader;
  probe.message.to = replica.id();
  probe.message.term = status.term;
  probe.message.index = kInitialIndex;
  probe.message.log_term = kInitialTerm;
  probe.message.sent_at = MonoTime{INT64_MAX};  // no echo, so it extends no lease
  replica.inbox().PostMessage(std::move(probe));
}

}  // namespace

StatusOr<ReplicaHost::RightHalf> StoreImpl::FindRightHalf(const RangeDescriptor& right) const {
  const ReplicaDescriptor* self = right.FindNode(options_.node);
  ASSIGN_OR_RETURN(const bool is_removed, self != nullptr ? IsBuried(right.range, self->replica) : true);
  return is_removed ? RightHalf::kRemoved : RightHalf::kKept;
}

void StoreImpl::StageRightHalf(const Command& command, const Lease& left_lease, const AppliedStateRecord& left_state,
                               RightHalf half, storage::WriteBatch& effects) {
  const RangeDescriptor& right = command.split->right;
  const ReplicaDescriptor* self = right.FindNode(options_.node);
  if (half == RightHalf::kRemoved) return StageClearData(effects, right);
  InitialRange initial{.descriptor = right,
                       .self = self->replica,
                       .lease = left_lease,
                       .stats = command.right_stats,
                       .estimated = command.estimated,
                       .gc_threshold = left_state.gc_threshold,
                       .erased_at = left_state.erased_at,
                       .write_ts_max = left_state.write_ts_max,
                       .mergeable = command.split->mergeable};  // R3
  initial.lease.term = kInitialTerm;
  const auto* holder = right.FindNode(left_lease.holder.node);
  initial.lease.holder = holder ? *holder : ReplicaDescriptor();
  initial.lease.start.Forward(command.right_read_bound);  // B25: nothing is written below what was read
  if (const auto existing = Find(right.range)) initial.hard_state = existing->log().hard_state();
  StageInitialRange(effects, initial);
}

void StoreImpl::OnSplitApplied(const SplitTrigger& split, Timestamp read_promise, AfterSplit then, LockHandover locks,
                               CycleOutput& out) {
  const ReplicaDescriptor* self = split.right.FindNode(options_.node);
  const ReplicaPtr left = Find(split.left.range);
  const ReplicaHealth health = left ? left->fitness().own() : ReplicaHealth::kSound;  // damage may lie in either half
  out.after.push_back([this, right = split.right, id = self->replica, read_promise, then, health, left, &out,
                       locks = std::move(locks)]() mutable {
    const ReplicaPtr before = Find(right.range);
    auto replica = std::make_shared<Replica>(*this, right.range, id);
    // One without data may have been asked for its vote before the split came here. Unless it has met a leader's term
    // it has promised nothing to anybody, and if it refused its vote for a time the left half's leaseholder would not
    // be elected.
    const bool promised = before && before->log().hard_state().term > kInitialTerm;
    // B29: that leader has also counted its acknowledgements of read promises.
    if (promised && before->raft() != nullptr) read_promise.Forward(before->raft()->ReadPromise());
    const Status loaded =
        replica->Load(promised ? raft::StartMode::kRestarted : raft::StartMode::kFresh, read_promise);
    if (!loaded.ok()) return;  // removed here, or its state is damaged: it takes no part
    if (before) {
      for (RaftEnvelope& envelope : before->inbox().TakeMessages()) replica->inbox().PostMessage(std::move(envelope));
      RepeatProbe(*before, *replica);
      before->Retire(out);
    }
    replica->InheritFromLeftHalf(left.get(), std::move(locks));
    replicas_.Insert(replica);
    replica->care().Condemn(health, DataLossError("split off from a damaged replica"));
    if (then == AfterSplit::kCampaign) {
      replica->Post([](Replica& r, CycleOutput& cycle) { (void)r.raft()->Campaign(cycle.now).ok(); });
    }
    driver_->Enqueue(replica);
  });
}

}  // namespace orrery::kv
