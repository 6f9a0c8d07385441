#include "kv/store/lease_drain.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/for_each.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {
namespace {

// The voter that takes part and has most of the log: until it has all, the range has no leader.
NodeId FindSuccessor(PeerActivity peers, const Replica& replica, const std::vector<NodeId>& but) {
  const auto descriptor = replica.descriptor();
  const raft::GroupStatus status = replica.raft_status();
  NodeId successor;
  RaftIndex most;
  for (const auto& peer : status.peers) {
    const auto* to = descriptor->FindReplica(peer.id);
    if (!to || to->node == peers.self || peer.learner || !peers.IsActive(peer, to->node, status.quiet)) continue;
    if (std::find(but.begin(), but.end(), to->node) != but.end()) continue;
    if (successor && peer.match <= most) continue;
    successor = to->node;
    most = peer.match;
  }
  return successor;
}

void HandOver(const runtime::Context& context, RangeChanger& changer, PeerActivity peers, const ReplicaPtr& replica) {
  // A running change needs its leader, so it must end first. The one that begins here is never ended.
  runtime::Runtime& runtime = context.runtime();
  const MonoTime limit = runtime.clock().MonoNow() + KnobTime("store.handover_change_timeout");
  while (!changer.BeginChange(replica->range()) && runtime.clock().MonoNow() < limit) {
    if (!runtime.scheduler().SleepFor(context, KnobTime("store.handover_change_poll")).ok()) return;
  }
  std::vector<NodeId> refused;  // by corrupt replicas
  while (replica->OwnsLease()) {
    const NodeId successor = FindSuccessor(peers, *replica, refused);
    if (!successor || context.cancelled()) return;
    if (!changer.AdminTransferLease(context, replica, successor, LeaseMove::kRequired).ok())
      refused.push_back(successor);
  }
}

}  // namespace

void DrainLeases(const runtime::Context& parent, RangeChanger& changer, PeerActivity peers,
                 std::vector<ReplicaPtr> replicas) {
  constexpr size_t kHandOversAtOnce = 16;
  std::erase_if(replicas, [](const ReplicaPtr& replica) { return !replica->OwnsLease() || !replica->initialised(); });
  const auto visit = [&](const runtime::Context& context, const ReplicaPtr& replica) {
    if (!context.cancelled()) HandOver(context, changer, peers, replica);
    return OkStatus();
  };
  IgnoreError(runtime::ForEachInTasks(parent, "drain", kHandOversAtOnce, replicas, visit), "a visit returns no error");
}

}  // namespace orrery::kv
