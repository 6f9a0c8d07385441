// Quiet ranges: who they are, and what wakes them from outside (docs/design/replica.md). One look at each node per
// tick stands for the timers of all ranges that rest on it.
#include <algorithm>

#include "kv/store/store_impl.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

// However many ranges a lost node led, all have woken after this many ticks.
constexpr size_t kTicksToWakeAll = 12;
constexpr size_t kWakesPerTickMin = 50;
constexpr size_t kHandOversAtOnce = 16;

}  // namespace

void QuietWaker::Watch(const Replica& replica, Heard heard) {
  const auto descriptor = replica.descriptor();
  if (!descriptor) return;
  for (const auto& r : descriptor->replicas) {
    const NodeLife life = heard == Heard::kBefore ? LifeOf(r.node) : NodeLife{};
    MutexLock lock(mutex_);
    lives_.try_emplace(r.node, life);
  }
}

// A range that goes quiet while its nodes change compares them once more when it is known to be quiet
// (Replica::NoteQuiet), so that no change falls between the two.
void QuietWaker::WatchNodes() {
  std::map<NodeId, NodeLife> before;
  {
    MutexLock lock(mutex_);
    before = lives_;
  }
  for (const auto& [node, life] : before) {
    const NodeLife now = LifeOf(node);
    if (now == life) continue;
    const bool first = life == NodeLife{};  // heard of since this store started
    {
      MutexLock lock(mutex_);
      lives_[node] = now;
    }
    if (!first) replicas_.HurryLooks(replicas_.Count().quiet);
    OnNodeChanged(node, first ? Heard::kForTheFirstTime : Heard::kBefore, life, now);
  }
}

// Ranges that have slept since this store started know nothing of the nodes, and a node that is heard for the first time is no news
// to them. But one that has fallen quiet since may have done so without it.
void QuietWaker::OnNodeChanged(NodeId node, Heard heard, NodeLife before, NodeLife now) {
  const bool anew = now.incarnation != before.incarnation;
  const bool back = now.live && (anew || !before.live);
  for (auto& replica : replicas_.All()) {
    const Rest rest = replica->rest();
    const auto descriptor = replica->descriptor();
    if (!rest.quiet || !descriptor || !descriptor->FindNode(node)) continue;
    if (rest.leads && back && rest.member_missing) {
      to_wake_.emplace_back(std::move(replica), WakeReason::kMemberIsBack);
    } else if (heard == Heard::kBefore && !rest.leads && rest.leader == node && (!now.live || (anew && !rest.since_start))) {
      to_wake_.emplace_back(std::move(replica), WakeReason::kLeaderIsGone);
    }
  }
  wakes_per_tick_ = std::max(kWakesPerTickMin, to_wake_.size() / kTicksToWakeAll);
}

// Thousands of elections at one instant would hold up each other, and everything else.
void QuietWaker::WakeSome() {
  for (size_t i = 0; i < wakes_per_tick_ && !to_wake_.empty(); ++i) {
    to_wake_.front().first->PostWake(to_wake_.front().second);
    to_wake_.pop_front();
  }
}

bool StoreImpl::IsActive(const raft::PeerStatus& peer, const ReplicaDescriptor& replica, bool quiet) const {
  if (replica.node == options_.node) return true;
  return peer.recently_active && (!quiet || LifeOf(replica.node).live);
}

// Drain: every lease goes to another voter, many at a time.
void StoreImpl::HandOverLeases() {
  draining_ = true;
  std::vector<ReplicaPtr> leases;
  for (auto& replica : replicas_.All()) {
    if (replica->OwnsLease() && replica->initialised()) leases.push_back(std::move(replica));
  }
  std::atomic<size_t> next{0};
  runtime::TaskGroup group(*context_, "drain");
  for (size_t i = 0; i < std::min(kHandOversAtOnce, leases.size()); ++i) {
    group.Spawn({.name = "drain"}, [this, &leases, &next](const runtime::Context& context) {
      for (size_t at = next++; at < leases.size() && !context.cancelled(); at = next++) HandOver(context, leases[at]);
      return OkStatus();
    });
  }
  (void)group.Join().ok();
}

void StoreImpl::HandOver(const runtime::Context& context, const ReplicaPtr& replica) {
  // A change of the range's replicas ends first: it needs its leader, and nobody can take over before it is applied. None
  // begins after it, as nobody ends this one.
  const MonoTime limit = mono_clock().MonoNow() + KnobTime("store.handover_change_timeout");
  while (!changer_.BeginChange(replica->range()) && mono_clock().MonoNow() < limit) {
    if (!runtime_->scheduler().SleepFor(context, KnobTime("store.handover_change_poll")).ok()) return;
  }
  std::vector<NodeId> refused;  // a damaged replica does
  while (replica->OwnsLease()) {
    const NodeId successor = FindSuccessor(*replica, refused);
    if (!successor || context.cancelled()) return;
    if (!changer_.AdminTransferLease(context, replica, successor, LeaseMove::kRequired).ok())
      refused.push_back(successor);
  }
}

// The voter that takes part and has most of the log: until it has all, nobody leads.
NodeId StoreImpl::FindSuccessor(const Replica& replica, const std::vector<NodeId>& but) const {
  const auto descriptor = replica.descriptor();
  const raft::GroupStatus status = replica.raft_status();
  NodeId successor;
  RaftIndex most;
  for (const auto& peer : status.peers) {
    const auto* to = descriptor->FindReplica(peer.id);
    if (!to || to->node == options_.node || peer.learner || !IsActive(peer, *to, status.quiet)) continue;
    if (std::find(but.begin(), but.end(), to->node) != but.end()) continue;
    if (successor && peer.match <= most) continue;
    successor = to->node;
    most = peer.match;
  }
  return successor;
}

}  // namespace orrery::kv
