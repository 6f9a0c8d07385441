#include "kv/replica/care.h"

#include <algorithm>

#include "kv/replica/local_keys.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

using storage::ColumnFamily;

namespace {

// What other nodes answer comes with a payload.
bool IsOwnDamage(const Status& status) { return status.code() == Code::kDataLoss && !status.has_payload(); }

}  // namespace

// ---- From outside a cycle.

void ReplicaCare::NoteDamage(const Status& why) {
  if (!IsOwnDamage(why) || fitness_.own() >= ReplicaHealth::kUnreadable) return;
  inbox_.Post([this, why](CycleOutput& out) {
    Condemn(ReplicaHealth::kUnreadable, why);
    Look(out.now);
  });
  inbox_.Schedule(ReplicaInbox::Urgency::kNow);
}

Status ReplicaCare::FailOver(const runtime::Context& context, const Status& why) {
  if (!IsOwnDamage(why)) return why;
  // Shared: if the store stops, this ends before the action, or there is none any more.
  const auto leaves = std::make_shared<runtime::OneShot<bool>>();
  inbox_.Post([this, leaves, why](CycleOutput& out) {
    Condemn(ReplicaHealth::kUnreadable, why);
    leaves->Set(LeaveLead(out.now));
  });
  inbox_.Schedule(ReplicaInbox::Urgency::kNow);
  const StatusOr<bool> elsewhere = leaves->Take(context);
  if (!elsewhere.ok() || !*elsewhere) {
    host_.counters().damage_told.fetch_add(1, std::memory_order_relaxed);
    return why.Annotate("range " + ToString(group_.range()) +
                        " is damaged here, and no other replica can serve it now");
  }
  if (gate_.IsLeaving()) RETURN_IF_ERROR(gate_.WaitForAdmission(context));
  return state_.NotLeaseholder();
}

// ---- Audits (kv/store/audit.cc).

StatusOr<std::map<ReplicaId, uint64_t>> ReplicaCare::CompareData(const runtime::Context& context, uint64_t audit,
                                                                 MonoTime until) {
  const ActiveRequest active(activity_);  // keeps the range awake
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  const auto asked = state_.descriptor();  // who comes later begins behind the command
  Digests& digests = fitness_.digests();
  digests.Await(audit);
  Status status = proposer_.Propose(context, {.audit = AuditCommand{.id = audit, .differing = {}}});
  while (status.ok() && host_.mono_clock().MonoNow() < until) {
    const auto now = state_.descriptor();
    const auto heard = digests.heard();
    const auto has_answered = [&](const ReplicaDescriptor& r) {
      return !r.is_settled() || !now->FindReplica(r.replica) || heard.contains(r.replica);
    };
    if (std::ranges::all_of(asked->replicas, has_answered)) break;
    status = context.runtime().scheduler().SleepFor(context, KnobTime("replica.digest_poll"));
    if (status.ok()) status = gate_.CheckLease();
  }
  auto heard = digests.heard();
  digests.Await(0);
  RETURN_IF_ERROR(status);
  return heard;
}

Status ReplicaCare::TellDiffering(const runtime::Context& context, std::vector<ReplicaId> differing) {
  return proposer_.Propose(context, {.audit = AuditCommand{.id = 0, .differing = std::move(differing)}});
}

// By a message, if by nothing else: a leader that wants it speaks to all.
void ReplicaCare::SetDigest(uint64_t audit, uint64_t digest) {
  const DigestReport report{audit, digest};
  fitness_.digests().SetOwn(report, host_.mono_clock().MonoNow() + KnobTime("replica.digest_lifetime"));
  fitness_.digests().Hear(group_.id(), report);
}

// ---- Inside a cycle.

// Synced by itself: no vote that rests on what was lost must follow a crash that loses this.
void ReplicaCare::Condemn(ReplicaHealth health, const Status& why) {
  if (group_.is_retired() || !fitness_.Worsen(health)) return;
  storage::WriteBatch batch;
  PutRecord(batch, ColumnFamily::kState, local_keys::LocalReplica(group_.range()),
            LocalReplicaRecord{group_.id(), health});
  IgnoreError(host_.engine().Write(batch, storage::SyncMode::kSync), "a failing disk ends the node");
  follower_reads_.StopReading();
  on_change_(why);
}

void ReplicaCare::StartWithoutLog(const Status& why) {
  group_.StartWithoutLog();
  const auto& range = group_.descriptor();
  if (range && range->replicas.size() == 1) fitness_.SetLast(true);
  Condemn(ReplicaHealth::kLogLost, why);
  const StateLock lock(state_);
  state_.Publish(lock, group_.descriptor(), group_.lease(), group_.applied());
  state_.NoteLeaderContact(lock, host_.mono_clock().MonoNow());
}

void ReplicaCare::Look(MonoTime now) {
  if (HealthOf(host_, fitness_) == ReplicaHealth::kSound) return;
  const bool is_last = !LeaveLead(now) && MustBeReplaced(fitness_.own());
  if (fitness_.SetLast(is_last)) on_change_(OkStatus());
}

// To the fittest voter that takes part, if that is fitter than this one; among several to the one whose log is the
// longest. False: it goes on leading.
bool ReplicaCare::LeaveLead(MonoTime now) {
  if (Planted(host_, PlantedBug::kKeepsDamagedLease)) return false;
  if (group_.is_stopped() || !group_.leads() || range_lease_.is_leaving()) return true;
  const raft::GroupStatus status = group_.raft()->GetStatus();
  if (status.transfer_target) return true;
  ReplicaId successor;
  ReplicaHealth best = HealthOf(host_, fitness_);
  RaftIndex known;
  for (const auto& peer : status.peers) {
    if (peer.learner || peer.id == group_.id() || !peer.recently_active || peer_space_.IsFull(peer.id)) continue;
    // It would wait for a RaftSnapshot that nobody can send: damaged data are not passed on.
    if (peer.state == raft::ProgressState::kSnapshot) continue;
    const ReplicaHealth theirs = fitness_.Of(peer.id);
    const bool is_as_fit = successor && theirs == best;
    if (is_as_fit ? peer.match <= known : theirs >= best) continue;
    best = theirs;
    known = peer.match;
    successor = peer.id;
  }
  return successor && range_lease_.BeginHandOver(successor, LeaseMove::kRequired, now).ok();
}

void ReplicaCare::TellLoss(const Inbox& inbox, CycleOutput& out) {
  if (group_.is_retired() || fitness_.own() != ReplicaHealth::kLogLost) return;
  for (const RaftEnvelope& envelope : inbox.messages) {
    const raft::Message& message = envelope.message;
    if (message.type != raft::MessageType::kApp && message.type != raft::MessageType::kHeartbeat) continue;
    {
      const StateLock lock(state_);
      state_.NoteLeaderContact(lock, out.now);
    }
    TellLossTo(envelope.from, message.term, out);
  }
  // The leader of a quiet range says nothing that could be answered.
  if (!inbox.tick || !group_.descriptor() || !fitness_.IsTimeToTell(out.now)) return;
  for (const ReplicaDescriptor& peer : group_.descriptor()->replicas) {
    if (peer.replica != group_.id()) TellLossTo(peer, group_.log().hard_state().term, out);
  }
  const StateLock lock(state_);
  state_.mutable_rest(lock).in_doubt = true;  // nor does anybody say that it is removed
}

// Releases that do not know of this see a pre-vote that is refused, which means nothing to a leader.
void ReplicaCare::TellLossTo(const ReplicaDescriptor& peer, RaftTerm term, CycleOutput& out) {
  const ReplicaDescriptor self{host_.node(), host_.store(), group_.id(), ReplicaType::kVoter};
  RaftEnvelope word{.range = group_.range(), .from = self, .to = peer, .health = ReplicaHealth::kLogLost};
  word.message.type = raft::MessageType::kPreVoteResp;
  word.message.from = group_.id();
  word.message.to = peer.replica;
  word.message.term = term;
  word.message.reject = true;
  out.messages[peer.node].messages.push_back(std::move(word));
}

}  // namespace orrery::kv
