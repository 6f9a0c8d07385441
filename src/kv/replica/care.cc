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

void Replica::Care::NoteDamage(const Status& why) {
  if (!IsOwnDamage(why) || replica_.fitness_.own() >= ReplicaHealth::kUnreadable) return;
  replica_.Post([why](Replica& self, CycleOutput& out) {
    Care care(self);
    care.Condemn(ReplicaHealth::kUnreadable, why);
    care.Look(out.now);
  });
  replica_.inbox_.Schedule(ReplicaInbox::Urgency::kNow);
}

Status Replica::Care::FailOver(const runtime::Context& context, const Status& why) {
  if (!IsOwnDamage(why)) return why;
  // Shared: if the store stops, this ends before the action, or there is none any more.
  const auto leaves = std::make_shared<runtime::OneShot<bool>>();
  replica_.Post([leaves, why](Replica& self, CycleOutput& out) {
    Care care(self);
    care.Condemn(ReplicaHealth::kUnreadable, why);
    leaves->Set(care.LeaveLead(out.now));
  });
  replica_.inbox_.Schedule(ReplicaInbox::Urgency::kNow);
  const StatusOr<bool> elsewhere = leaves->Take(context);
  if (!elsewhere.ok() || !*elsewhere) {
    replica_.host_.counters().damage_told.fetch_add(1, std::memory_order_relaxed);
    return why.Annotate("range " + ToString(replica_.range_) +
                        " is damaged here, and no other replica can serve it now");
  }
  if (replica_.gate_.IsLeaving()) RETURN_IF_ERROR(replica_.gate_.WaitForAdmission(context));
  return replica_.state_.NotLeaseholder();
}

// ---- Audits (kv/store/audit.cc).

namespace {

Command CommandOf(AuditCommand audit) {
  Command command;
  command.audit = std::move(audit);
  return command;
}

}  // namespace

StatusOr<std::map<ReplicaId, uint64_t>> Replica::Care::CompareData(const runtime::Context& context, uint64_t audit,
                                                                   MonoTime until) {
  const ActiveRequest active(replica_.activity_);  // keeps the range awake
  RETURN_IF_ERROR(replica_.gate_.AwaitLease(context));
  const auto asked = replica_.descriptor();  // who comes later begins behind the command
  Digests& digests = replica_.fitness_.digests();
  digests.Await(audit);
  Status status = replica_.proposer_.Propose(context, CommandOf({.id = audit, .differing = {}}));
  while (status.ok() && replica_.host_.mono_clock().MonoNow() < until) {
    const auto now = replica_.descriptor();
    const auto heard = digests.heard();
    const auto has_answered = [&](const ReplicaDescriptor& r) {
      return !r.is_settled() || !now->FindReplica(r.replica) || heard.contains(r.replica);
    };
    if (std::ranges::all_of(asked->replicas, has_answered)) break;
    status = context.runtime().scheduler().SleepFor(context, KnobTime("replica.digest_poll"));
    if (status.ok()) status = replica_.gate_.CheckLease();
  }
  auto heard = digests.heard();
  digests.Await(0);
  RETURN_IF_ERROR(status);
  return heard;
}

Status Replica::Care::TellDiffering(const runtime::Context& context, std::vector<ReplicaId> differing) {
  return replica_.proposer_.Propose(context, CommandOf({.id = 0, .differing = std::move(differing)}));
}

// By a message, if by nothing else: a leader that wants it speaks to all.
void Replica::Care::SetDigest(uint64_t audit, uint64_t digest) {
  const DigestReport report{audit, digest};
  replica_.fitness_.digests().SetOwn(report,
                                     replica_.host_.mono_clock().MonoNow() + KnobTime("replica.digest_lifetime"));
  replica_.fitness_.digests().Hear(replica_.id_, report);
}

// ---- Inside a cycle.

// The snapshot must not hold what comes behind this command, nor lack what came before it: a point of its own in the
// order of writes.
void Replica::Care::ApplyAudit(const AuditCommand& audit, CycleOutput& out) {
  if (std::ranges::count(audit.differing, replica_.id_) > 0) {
    Condemn(ReplicaHealth::kDiffers, DataLossError("its data are not those of the other replicas"));
  }
  if (audit.id == 0) return;
  if (!out.effects.empty()) replica_.group_.applier().Stage(out.effects);
  ReplicaHost::AuditJob job{replica_.shared_from_this(), audit.id, replica_.group_.descriptor(),
                            replica_.group_.applied().stats, nullptr};
  out.loads.push_back({.before = std::move(out.effects),
                       .rows = {},
                       .prepared = nullptr,
                       .then = [&host = replica_.host_, job = std::move(job)]() mutable {
                         job.data = host.engine().NewSnapshot();
                         host.MakeDigest(std::move(job));
                       }});
  out.effects.Clear();
}

// Synced by itself: no vote that rests on what was lost must follow a crash that loses this.
void Replica::Care::Condemn(ReplicaHealth health, const Status& why) {
  if (replica_.group_.is_retired() || !replica_.fitness_.Worsen(health)) return;
  storage::WriteBatch batch;
  PutRecord(batch, ColumnFamily::kState, local_keys::LocalReplica(replica_.range_),
            LocalReplicaRecord{replica_.id_, health});
  IgnoreError(replica_.host_.engine().Write(batch, storage::SyncMode::kSync), "a failing disk ends the node");
  replica_.follower_reads_.StopReading();
  replica_.host_.OnFitnessChanged(replica_, why);
}

void Replica::Care::StartWithoutLog(const Status& why) {
  replica_.group_.StartWithoutLog();
  const auto& range = replica_.group_.descriptor();
  if (range && range->replicas.size() == 1) replica_.fitness_.SetLast(true);
  Condemn(ReplicaHealth::kLogLost, why);
  const StateLock lock(replica_.state_);
  replica_.PublishState(lock);
  replica_.state_.NoteLeaderContact(lock, replica_.host_.mono_clock().MonoNow());
}

void Replica::Care::Look(MonoTime now) {
  if (HealthOf(replica_.host_, replica_.fitness_) == ReplicaHealth::kSound) return;
  const bool is_last = !LeaveLead(now) && MustBeReplaced(replica_.fitness_.own());
  if (replica_.fitness_.SetLast(is_last)) replica_.host_.OnFitnessChanged(replica_, OkStatus());
}

// To the fittest voter that takes part, if that is fitter than this one; among several to the one whose log is the
// longest. False: it goes on leading.
bool Replica::Care::LeaveLead(MonoTime now) {
  Replica& self = replica_;
  if (Planted(self.host_, PlantedBug::kKeepsDamagedLease)) return false;
  if (self.group_.is_stopped() || !self.group_.leads() || self.range_lease_.is_leaving()) return true;
  const raft::GroupStatus status = self.group_.raft()->GetStatus();
  if (status.transfer_target) return true;
  ReplicaId successor;
  ReplicaHealth best = HealthOf(replica_.host_, replica_.fitness_);
  RaftIndex known;
  for (const auto& peer : status.peers) {
    if (peer.learner || peer.id == self.id_ || !peer.recently_active || self.peer_space_.IsFull(peer.id)) continue;
    // It would wait for a RaftSnapshot that nobody can send: damaged data are not passed on.
    if (peer.state == raft::ProgressState::kSnapshot) continue;
    const ReplicaHealth theirs = self.fitness_.Of(peer.id);
    const bool is_as_fit = successor && theirs == best;
    if (is_as_fit ? peer.match <= known : theirs >= best) continue;
    best = theirs;
    known = peer.match;
    successor = peer.id;
  }
  return successor && self.range_lease_.BeginHandOver(successor, LeaseMove::kRequired, now).ok();
}

void Replica::Care::TellLoss(const Inbox& inbox, CycleOutput& out) {
  if (replica_.group_.is_retired() || replica_.fitness_.own() != ReplicaHealth::kLogLost) return;
  for (const RaftEnvelope& envelope : inbox.messages) {
    const raft::Message& message = envelope.message;
    if (message.type != raft::MessageType::kApp && message.type != raft::MessageType::kHeartbeat) continue;
    {
      const StateLock lock(replica_.state_);
      replica_.state_.NoteLeaderContact(lock, out.now);
    }
    TellLossTo(envelope.from, message.term, out);
  }
  // The leader of a quiet range says nothing that could be answered.
  if (!inbox.tick || !replica_.group_.descriptor() || !replica_.fitness_.IsTimeToTell(out.now)) return;
  for (const ReplicaDescriptor& peer : replica_.group_.descriptor()->replicas) {
    if (peer.replica != replica_.id_) TellLossTo(peer, replica_.group_.log().hard_state().term, out);
  }
  const StateLock lock(replica_.state_);
  replica_.state_.mutable_rest(lock).in_doubt = true;  // nor does anybody say that it is removed
}

// Releases that do not know of this see a pre-vote that is refused, which means nothing to a leader.
void Replica::Care::TellLossTo(const ReplicaDescriptor& peer, RaftTerm term, CycleOutput& out) {
  const ReplicaDescriptor self{replica_.host_.node(), replica_.host_.store(), replica_.id_, ReplicaType::kVoter};
  RaftEnvelope word{.range = replica_.range_, .from = self, .to = peer, .health = ReplicaHealth::kLogLost};
  word.message.type = raft::MessageType::kPreVoteResp;
  word.message.from = replica_.id_;
  word.message.to = peer.replica;
  word.message.term = term;
  word.message.reject = true;
  out.messages[peer.node].messages.push_back(std::move(word));
}

}  // namespace orrery::kv
