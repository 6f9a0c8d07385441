// The replica inside a cycle of the driver: messages, proposals and ticks in; entries, messages and commands out.
#include "kv/replica/replica.h"

#include <algorithm>
#include <iterator>

namespace orrery::kv {

using storage::SpaceLevel;

namespace {

constexpr uint64_t kEntriesOfSplit = 8;  // with the election and the lease before it

}  // namespace

Replica::Replica(ReplicaHost& host, RangeId range, ReplicaId id)
    : host_(host),
      range_(range),
      id_(id),
      inbox_([this](ReplicaInbox::Urgency urgency) {
        host_.driver().Enqueue(shared_from_this());
        if (urgency == ReplicaInbox::Urgency::kNow) host_.driver().Nudge();
      }),
      state_(range, id, host.limits().planted) {}

BatchResponse Replica::Send(const runtime::Context& context, const BatchRequest& batch) {
  return executor_.Send(context, batch);
}

std::shared_ptr<const void> Replica::KeepAwake() { return std::make_shared<const ActiveRequest>(activity_); }

Status Replica::EnsureLease(const runtime::Context& context) {
  const ActiveRequest active(activity_);
  return gate_.AwaitLease(context);
}

bool Replica::OwnsLease() const { return gate_.IsLeaseholder() || (activity_.is_quiet() && gate_.lease().is_owned()); }

bool Replica::MembershipIsInDoubt() const {
  const StateLock lock(state_);
  return lock->rest.in_doubt || !(lock->raft_status.quiet || fitness_.own() == ReplicaHealth::kLogLost);
}

Status Replica::Load(raft::StartMode mode, Timestamp read_promise, LoadAs as) {
  RETURN_IF_ERROR(group_.LoadState().status());
  RETURN_IF_ERROR(joint_.Load());
  RETURN_IF_ERROR(group_.LoadLog());
  group_.NoteApplied();
  raft::Config config = group_.NewConfig(mode, read_promise);
  quiescence_.Start(as, config);
  RETURN_IF_ERROR(group_.Start(config));
  host_.clock().Forward(group_.lease().start);
  host_.clock().Forward(group_.applied().write_ts_max);
  host_.recent_writes().Forget(range_);
  const StateLock lock(state_);
  PublishState(lock);
  sequencer_.commits(lock).Forget(group_.applied().write_ts_max);
  state_.PublishRaft(lock, group_.raft()->GetStatus(), group_.log().bytes());
  state_.NoteLeaderContact(lock, config.start_time);
  Rest& rest = state_.mutable_rest(lock);
  rest.since_start = rest.in_doubt = quiescence_.is_quiet();
  return OkStatus();
}

Status Replica::ReloadAfterInstall() {
  ASSIGN_OR_RETURN(const bool is_initialised, group_.LoadState());
  if (!is_initialised) return DataLossError("a RaftSnapshot brought no descriptor");
  RETURN_IF_ERROR(joint_.Load());
  group_.NoteApplied();
  host_.clock().Forward(group_.lease().start);
  host_.clock().Forward(group_.applied().write_ts_max);
  host_.recent_writes().Forget(range_);
  if (fitness_.own() != ReplicaHealth::kSound) {
    fitness_.OnRowsReplaced();
    host_.OnFitnessChanged(*this, OkStatus());
  }
  const StateLock lock(state_);
  PublishState(lock);
  sequencer_.commits(lock).Forget(group_.applied().write_ts_max);
  state_.NoteRowsReplaced(lock);
  range_lease_.DropInheritance();
  return OkStatus();
}

void Replica::RunErrand(const Errand& errand, CycleOutput& out) {
  if (const auto* action = std::get_if<CycleAction>(&errand)) return (*action)(out);
  if (const auto* reason = std::get_if<WakeReason>(&errand)) return quiescence_.OnWake(*reason, out.now);
  range_lease_.ExtendPromise(std::get<PromiseWanted>(errand).wall_ns);
}

void Replica::Collect(CycleOutput& out) {
  if (group_.is_installing()) return TakeReady(out);
  Inbox inbox = inbox_.TakeFor(out);
  if (group_.raft() && !(inbox.errands.empty() && inbox.proposals.empty())) group_.raft()->Wake(out.now);
  for (const Errand& errand : inbox.errands) RunErrand(errand, out);
  if (group_.is_stopped()) {
    for (auto& proposal : inbox.proposals) {
      proposals_.Complete(proposal, ToStatus(KvError{RangeNotFoundError{range_}, std::nullopt}), out);
    }
    return care_.TellLoss(inbox, out);
  }
  for (auto& envelope : inbox.messages) {
    peers_heard_[envelope.from.replica] = envelope.from;
    fitness_.NotePeer(envelope.from.replica, envelope.health);
    if (envelope.digest) fitness_.digests().Hear(envelope.from.replica, *envelope.digest);
    if (envelope.health == ReplicaHealth::kLogLost) continue;
    if (peer_space_.Note(envelope.from.replica, envelope.disk_space)) UpdateSpace(out.now);
    const bool from_leader = envelope.message.type == raft::MessageType::kApp ||
                             envelope.message.type == raft::MessageType::kHeartbeat;
    if (from_leader) {
      const StateLock lock(state_);
      state_.NoteLeaderContact(lock, out.now);
    }
    if (!quiescence_.AdmitWhileQuiet(envelope, out.now)) continue;
    const Status status = group_.raft()->Step(std::move(envelope.message), out.now);
    if (status.code() == Code::kDataLoss) return Quarantine(status, out);
  }
  quiescence_.ResumeLead(out.now);
  if (inbox.tick) {
    if (activity_.has_worked()) quiescence_.NoteWork(out.now);
    if (group_.leads() && activity_.TakeWork()) range_lease_.RaisePromise();
    group_.raft()->Tick(out.now);
    UpdateSpace(out.now);
    care_.Look(out.now);
    joint_.Look(out.now);
    proposals_.MaybeProposeTruncation();
    const bool has_work = range_lease_.is_leaving() || !proposals_.is_empty();
    quiescence_.MaybeQuiesce({.has_work = has_work, .has_full_peer = peer_space_.any_is_full()}, out.now);
  } else if (group_.log().large_bytes() > 0) {
    proposals_.MaybeProposeTruncation();
  }
  proposals_.ProposeAll(std::move(inbox.proposals), out);
  range_lease_.ContinueHandOver(out.now);
  range_lease_.MaybeProposeLease(out.now);
  TakeReady(out);
  range_lease_.UpdateServing(out.now);
  joint_.Publish();
}

void Replica::TakeReady(CycleOutput& out) {
  persist_token_ = {};
  if (!group_.HasReady()) return;
  raft::Ready ready = group_.TakeReady();
  if (!ready.storage_error.ok()) return Quarantine(ready.storage_error, out);
  if (ready.soft_state) {
    const raft::SoftState before = group_.soft_state();
    group_.SetSoftState(*ready.soft_state);
    range_lease_.OnSoftStateChanged(before);
  }
  Route(std::exchange(ready.messages, {}), out.messages);
  if (ready.snapshot) {
    {
      const StateLock lock(state_);
      state_.NoteRowsInFlux(lock);
    }
    // A7: its chunks are staged on this store. Nothing else happens until they are in, so that Readys stay in order.
    const StatusOr<bool> installed = host_.InstallStagedSnapshot(*this, *ready.snapshot, out);
    if (!installed.ok()) return Quarantine(installed.status(), out);
    if (!*installed) {
      group_.PauseFor(std::move(ready));
      return;
    }
    proposals_.Fail([](const Proposal&) { return true; },
                    AmbiguousError("the range was replaced by a RaftSnapshot; the outcome of a write is not known"),
                    out);
    out.after.push_back([this] { host_.OnDescriptorChanged(*group_.descriptor()); });
  }
  out.entry_count += ready.entries.size();
  if (MayCommitAlone(ready)) {
    alone_ = std::move(ready.entries);
  } else {
    group_.log().StageEntries(out.log, std::move(ready.entries));
    if (ready.hard_state) group_.log().StageHardState(out.log, *ready.hard_state);
  }
  out.sync = out.sync || ready.must_sync;
  Route(std::move(ready.messages_after_persist), out.messages_after_persist);
  committed_ = std::move(ready.committed_entries);
  if (Planted(host_, PlantedBug::kTruncatesEarly) && !committed_.empty())
    group_.log().StageTruncation(out.log, {committed_.back().index, committed_.back().term});
  persist_token_ = ready.token;
  out.read_promise.Forward(group_.raft()->ReadPromise());
}

bool Replica::ApplyAwaited(CycleOutput& out) {
  if (group_.is_stopped() || (committed_.empty() && !joint_.holds_entries()) || !proposals_.has_in_flight())
    return false;
  ApplyCommitted(out);
  return !group_.is_stopped();
}

void Replica::Persisted(CycleOutput& out) {
  group_.log().OnWritten();
  if (applied_alone_ || group_.is_stopped() || !persist_token_) return;
  group_.raft()->OnPersisted(std::exchange(persist_token_, {}), out.now);
  auto more = group_.raft()->TakeCommitted();
  if (!more.ok()) return Quarantine(more.status(), out);
  std::move(more->begin(), more->end(), std::back_inserter(committed_));
  joint_.Publish();
}

void Replica::Apply(CycleOutput& out) {
  if (std::exchange(applied_alone_, false) || group_.is_stopped()) return;
  ApplyCommitted(out);
}

void Replica::ApplyCommitted(CycleOutput& out) {
  if (group_.is_installing()) return;
  joint_.TakeHeld(committed_);
  if (committed_.empty()) return;
  size_t applied = 0;
  for (; applied < committed_.size(); ++applied) {
    const StatusOr<bool> is_applied = ApplyEntry(committed_[applied], out);
    if (!is_applied.ok()) {
      if (applied > 0) group_.applier().Stage(out.effects);  // A3: the effects of the earlier entries are written
      return Quarantine(is_applied.status(), out);
    }
    if (!*is_applied) break;
  }
  if (group_.is_stopped()) return;
  joint_.Hold(committed_, applied);
  if (committed_.empty()) return;
  group_.applier().Stage(out.effects);
  group_.NoteApplied();
}

void Replica::PublishState(const StateLock& lock) {
  state_.Publish(lock, group_.descriptor(), group_.lease(), group_.applied());
}

void Replica::PublishApplied(CycleOutput& out) {
  {
    ToWake to_wake;
    const StateLock lock(state_);
    if (!committed_.empty()) PublishState(lock);
    sequencer_.commits(lock).Learn(told_commits_);
    proposals_.ReleaseCompleted(lock, to_wake);
  }
  proposals_.FinishCompleted(out);
  if (!committed_.empty()) {
    group_.raft()->OnApplied(committed_.back().index);
    committed_.clear();
  }
}

DrivenRange::Next Replica::Finish(CycleOutput& out) {
  if (group_.is_stopped()) return Next::kNone;
  PublishApplied(out);
  if (group_.is_installing()) return Next::kNone;
  bool leaving_may_go_on = false;
  raft::GroupStatus raft_status = group_.raft()->GetStatus();
  joint_.Publish();
  {
    const StateLock lock(state_);
    state_.PublishRaft(lock, std::move(raft_status), group_.log().bytes());
    leaving_may_go_on = range_lease_.MayContinueHandOver(lock, out.now);
  }
  range_lease_.UpdateServing(out.now);
  range_lease_.MaybeOpenAdmission(out.now);
  const bool woken = quiescence_.NoteQuiet(out.now, [this](auto quiet) { host_.OnQuietChanged(*this, quiet); });
  const Next posted = inbox_.Needs();
  if (std::exchange(needs_exclusive_, false) || posted == Next::kExclusive) return Next::kExclusive;
  const bool has_work = woken || group_.raft()->HasReady() || posted != Next::kNone || proposals_.WaitingMayGoOn() ||
                        leaving_may_go_on || range_lease_.LeaseIsDue(out.now);
  return has_work ? Next::kShared : Next::kNone;
}

void Replica::OnStoreFailure(const Status& status, CycleOutput& out) {
  range_lease_.StopServing();
  proposals_.OnStoreFailure(status, out);
  group_.Quarantine();
  range_lease_.OpenAdmission();
}

void Replica::UpdateSpace(MonoTime now) {
  const SpaceLevel own = host_.disk_space();
  const bool is_in_question = group_.leads() && (own != SpaceLevel::kEnough || peer_space_.any_is_full());
  const auto verdict = is_in_question ? peer_space_.Judge(id_, own, group_.raft()->GetStatus()) : peer_space_.Reset();
  if (verdict.successor)
    (void)range_lease_.BeginHandOver(verdict.successor, LeaseMove::kRequired, now).ok();  // or at the next tick
  proposer_.SetSpace(verdict.space);
}

// ---- Peers.

std::optional<ReplicaDescriptor> Replica::PeerOf(ReplicaId peer) const {
  if (group_.descriptor()) {
    if (const auto* found = group_.descriptor()->FindReplica(peer)) return *found;
  }
  if (const auto it = peers_heard_.find(peer); it != peers_heard_.end()) return it->second;
  return std::nullopt;
}

namespace {

// Returns the node whose replica forms a majority of three voters with the leader's, or none if `peer` may be needed.
// The leader prefers the follower whose node ID follows its own, in a circle, which spreads the work evenly. If that
// follower lacks a committed entry, the commit has needed `peer`, and so may the next.
NodeId EnoughWithout(const RaftGroup& group, NodeId leader, NodeId peer) {
  constexpr size_t kVoters = 3;
  const RangeDescriptor* descriptor = group.descriptor().get();
  if (descriptor == nullptr || descriptor->replicas.size() != kVoters) return {};
  ReplicaDescriptor needed;
  for (const ReplicaDescriptor& replica : descriptor->replicas) {
    if (replica.type != ReplicaType::kVoter) return {};
    if (replica.node == leader) continue;
    const bool is_behind = leader < replica.node;
    const bool is_earlier = is_behind == (leader < needed.node) ? replica.node < needed.node : is_behind;
    if (!needed.node || is_earlier) needed = replica;
  }
  return needed.node != peer && group.raft()->HasCommittedEntries(needed.replica) ? needed.node : NodeId();
}

}  // namespace

void Replica::Route(std::vector<raft::Message> messages, std::map<NodeId, RaftMessageBatch>& out) {
  const ReplicaDescriptor self{host_.node(), host_.store(), id_, ReplicaType::kVoter};
  for (auto& message : messages) {
    const auto peer = PeerOf(message.to);
    if (!peer) continue;
    const bool has_entries = message.type == raft::MessageType::kApp && !message.entries.empty();
    if (has_entries && peer_space_.DeniesEntries(message.to)) continue;
    RaftEnvelope envelope{range_,
                          self,
                          *peer,
                          std::move(message),
                          uint8_t(host_.disk_space()),
                          HealthOf(host_, fitness_),
                          fitness_.digests().OwnAt(host_.mono_clock().MonoNow()),
                          {}};
    // A lease that is leaving admits nobody until its successor has the whole log.
    // In a series of splits each range begins with the next split, and the spare's delays would add up.
    const bool is_young = group_.applied().index.value() < kInitialIndex.value() + kEntriesOfSplit;
    if (envelope.message.type == raft::MessageType::kApp && !range_lease_.is_leaving() && !is_young) {
      envelope.enough = EnoughWithout(group_, host_.node(), peer->node);
    }
    if (envelope.message.type == raft::MessageType::kSnap) {
      host_.SendRaftSnapshot(shared_from_this(), std::move(envelope));
    } else {
      out[peer->node].messages.push_back(std::move(envelope));
    }
  }
}

// B58: proof of lost data, or a log that cannot be read: this replica takes no further part.
void Replica::Quarantine(const Status& status, CycleOutput& out) {
  if (status.code() == Code::kDataLoss) care_.Condemn(ReplicaHealth::kLogLost, status);
  range_lease_.StopServing();
  range_lease_.OpenAdmission();
  group_.Quarantine();
  if (CommandSink* const sink = host_.changes()) sink->OnMissed();  // what follows is not applied here
  committed_.clear();
  proposals_.FinishAll(AmbiguousError("replica quarantined: " + status.ToString()), out);
}

void Replica::Retire(CycleOutput& out) {
  range_lease_.StopServing();
  range_lease_.OpenAdmission();
  group_.Retire();
  committed_.clear();
  proposals_.FinishAll(AmbiguousError("the replica was removed"), out);
  const StateLock lock(state_);
  state_.Retire(lock);
}

}  // namespace orrery::kv
