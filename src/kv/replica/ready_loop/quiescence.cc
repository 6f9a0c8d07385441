// Quiescence: when a range goes quiet, and what wakes it (docs/design/replica.md). The raft group takes care of
// itself; here is what it cannot know: what requests want, and whether the leader's node is alive.
#include "kv/replica/ready_loop/quiescence.h"

#include <algorithm>

#include "orrery/base/hash.h"

namespace orrery::kv {

void Quiescence::Start(LoadAs as, raft::Config& config) {
  last_work_ = config.start_time;
  config.start_quiet = was_quiet_ = as == LoadAs::kAsleep && MayStartQuiet();
  if (!was_quiet_) return;
  config.known_leader = group_.lease().holder.replica;
  led_before_start_ = config.known_leader == group_.id();
  activity_.MarkQuiet();
}

void Quiescence::OnWake(WakeReason reason, MonoTime now) {
  const bool campaign = reason == WakeReason::kNobodyLeads ||
                        (reason == WakeReason::kLeaderIsGone && IsFirstToCampaign()) ||
                        (reason == WakeReason::kRequest && (!LivesAreUnchanged() || !LeaderLives()));
  if (campaign) CampaignAsFollower(now);
}

// Whether the nodes that the quiet rests on are as they were: the leader's, for a follower (nobody needs another
// leader); for the leader those of all members (nobody needs to be told or brought up to date).
bool Quiescence::LivesAreUnchanged() const {
  return std::all_of(lives_.begin(), lives_.end(),
                     [&](const auto& known) { return host_.LifeOf(known.first) == known.second; });
}

bool Quiescence::LeaderLives() const {
  const auto* leader = group_.descriptor() ? group_.descriptor()->FindReplica(group_.soft_state().leader) : nullptr;
  return !leader || host_.LifeOf(leader->node).live;
}

// After a restart a range sleeps on if its group probably does: all have the same leader in mind, or it is this
// replica. A lease's term is that of the leader who holds it. A crash may have taken what was applied last: then the
// leader has to say once more what is committed.
bool Quiescence::MayStartQuiet() const {
  if (host_.limits().quiesce_after <= Duration(0) || !group_.descriptor()) return false;
  if (group_.applied().index != group_.log().LastIndex() || group_.applied().freeze || MustBeReplaced(fitness_.own()))
    return false;
  const bool settled = group_.descriptor()->VoterCount() > 1 && group_.descriptor()->IsSettled();
  return settled && group_.descriptor()->FindReplica(group_.id()) &&
         group_.lease().term == group_.log().hard_state().term &&
         group_.descriptor()->FindReplica(group_.lease().holder.replica);
}

// Nobody leads as long as this replica does not: its former leases are over, and the others wait for it or for its
// node's death. For one election timeout after the start its own promises bind it.
void Quiescence::ResumeLead(MonoTime now) {
  if (!led_before_start_ || group_.raft()->IsQuiet()) return;
  led_before_start_ = false;
  const raft::GroupStatus status = group_.raft()->GetStatus();
  if (!status.leader && status.term == group_.lease().term) CampaignAsFollower(now);
}

void Quiescence::CampaignAsFollower(MonoTime now) {
  // Bound by a promise that has not run out: as soon as it has.
  if (group_.raft() && group_.soft_state().role == raft::Role::kFollower) (void)group_.raft()->Campaign(now).ok();
}

// Of the followers that can stand in for a lost leader one goes first, so that they do not take each other's
// votes; the others' timers are the reserve. Ranges differ in whom they choose.
bool Quiescence::IsFirstToCampaign() const {
  if (!group_.descriptor()) return false;
  const ReplicaDescriptor* first = nullptr;
  uint64_t lowest = 0;
  for (const auto& r : group_.descriptor()->replicas) {
    if (r.replica == group_.soft_state().leader || r.type != ReplicaType::kVoter || !host_.LifeOf(r.node).live)
      continue;
    const uint64_t place = Hash64(ToString(r.replica), group_.range().value());
    if (first && place >= lowest) continue;
    first = &r;
    lowest = place;
  }
  return first && first->replica == group_.id();
}

// False: the message is not for the raft group. A replica that slept through its group's quiet would unseat a leader
// that is well, as all promises to it have run out: the leader is woken instead, and speaks to everybody.
bool Quiescence::AdmitWhileQuiet(RaftEnvelope& envelope, MonoTime now) {
  raft::Message& message = envelope.message;
  const bool leads = group_.leads();
  if (message.quiesce && message.type == raft::MessageType::kHeartbeat && !leads) {
    const NodeLife life = host_.LifeOf(envelope.from.node);
    lives_ = {{envelope.from.node, life}};
    // Only this replica's messages can report that its disk has recovered, and the leader's placement waits for that.
    const bool is_slow = host_.store_health() == ReplicaHealth::kSlow;
    if (!life.live || activity_.has_requests() || MustBeReplaced(fitness_.own()) || is_slow)
      message.quiesce = false;  // as any other
  }
  if (message.type != raft::MessageType::kPreVote || !group_.raft()->IsQuiet() || leads) return true;
  if (message.from == group_.soft_state().leader || !LivesAreUnchanged() || !LeaderLives()) return true;
  group_.raft()->Wake(now);
  return false;
}

// At each tick. Nothing to do for a while, and nothing that ticks are needed for.
void Quiescence::MaybeQuiesce(Duties duties, MonoTime now) {
  const Duration patience = host_.limits().quiesce_after;
  if (patience <= Duration(0) || !group_.leads()) return;
  const bool moves = duties.has_work || group_.applied().freeze || !lease_.is_owned();
  if (moves || activity_.has_requests()) last_work_ = now;
  if (now - last_work_ < patience) return;
  if (host_.disk_space() != storage::SpaceLevel::kEnough || duties.has_full_peer) return;
  std::vector<ReplicaId> absent;
  std::vector<std::pair<NodeId, NodeLife>> lives;
  for (const auto& r : group_.descriptor()->replicas) {
    if (!r.is_settled()) return;  // a change of replicas is under way
    if (MustBeReplaced(r.replica == group_.id() ? fitness_.own() : fitness_.Of(r.replica))) return;
    if (r.replica == group_.id()) continue;
    lives.emplace_back(r.node, host_.LifeOf(r.node));
    if (!lives.back().second.live) absent.push_back(r.replica);
  }
  if (group_.raft()->Quiesce(absent, now)) {
    lives_ = std::move(lives);
    const StateLock lock(state_);
    state_.mutable_rest(lock).member_missing = !absent.empty();
  }
  last_work_ = now;  // if nothing comes of it, it is tried again after as long a time
}

// At the end of a cycle. True if the range has to go on at once.
bool Quiescence::NoteQuiet(MonoTime now, absl::FunctionRef<void(ReplicaHost::Quiet)> tell_store) {
  if (group_.raft()->IsQuiet()) {
    activity_.MarkQuiet();
    if (!was_quiet_) {
      was_quiet_ = true;
      group_.log().ForgetCache();
      (void)lease_.NoteLapse(now, false);
      {
        const StateLock lock(state_);
        sequencer_.commits(lock).Forget(group_.applied().write_ts_max);  // nobody waits to hear of them
      }
      host_.counters().times_quiet.fetch_add(1, std::memory_order_relaxed);
      tell_store(ReplicaHost::Quiet::kYes);
    }
    // Known to be quiet from here on: who comes or goes later finds it so.
    if (activity_.has_requests() || !LivesAreUnchanged()) group_.raft()->Wake(now);
  }
  if (group_.raft()->IsQuiet() || !was_quiet_) return false;
  was_quiet_ = false;
  // Who is not counted only looks: when he has gone, the next tick finds the range at rest again.
  const bool is_looked_at = activity_.has_requests() && !activity_.has_worked();
  last_work_ = is_looked_at ? now - host_.limits().quiesce_after : now;
  if (group_.leads()) lease_.BeginRenewal();
  activity_.MarkAwake();
  {
    const StateLock lock(state_);
    state_.NoteLeaderContact(lock, now);
    Rest& rest = state_.mutable_rest(lock);
    rest.since_start = rest.in_doubt = false;
  }
  tell_store(ReplicaHost::Quiet::kNo);
  return group_.raft()->HasReady();
}

}  // namespace orrery::kv
