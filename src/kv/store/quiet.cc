#include "kv/store/quiet.h"

#include <algorithm>

#include "kv/replica/replica.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

// However many ranges a lost node led, all have woken after this many ticks.
constexpr size_t kTicksToWakeAll = 12;
constexpr size_t kWakesPerTickMin = 50;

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
// (Quiescence::NoteQuiet), so that no change falls between the two.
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
    ReplicaInbox& inbox = to_wake_.front().first->inbox();
    inbox.Post(to_wake_.front().second);
    inbox.Schedule(ReplicaInbox::Urgency::kLater);
    to_wake_.pop_front();
  }
}

}  // namespace orrery::kv
