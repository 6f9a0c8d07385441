// QuietWaker wakes the quiesced replicas that depend on a node which has failed, restarted or returned. One check of
// each node for each tick thus replaces the timers of all those ranges (docs/design/replica.md).
//
// Invariant: every node of a quiesced replica is watched. Any task may call Watch, and one task the other methods.
#pragma once

#include <deque>
#include <map>
#include <utility>

#include "kv/replica/rest.h"
#include "kv/store/replica_map.h"
#include "orrery/kv/api/node_liveness.h"

namespace orrery::kv {

class QuietWaker {
 public:
  enum class Heard : uint8_t { kForTheFirstTime, kBefore };  // since this store started

  // Without `liveness`, no replica is quiesced.
  QuietWaker(ReplicaMap& replicas, const NodeLiveness* liveness) : replicas_(replicas), liveness_(liveness) {}

  // With kForTheFirstTime, the first state that is seen of the replica's nodes is no change.
  void Watch(const Replica& replica, Heard heard);
  void WatchNodes();
  void WakeSome();

 private:
  NodeLife LifeOf(NodeId node) const { return liveness_ != nullptr ? liveness_->LifeOf(node) : NodeLife{}; }
  void OnNodeChanged(NodeId node, Heard heard, NodeLife before, NodeLife now);

  ReplicaMap& replicas_;
  const NodeLiveness* const liveness_;
  runtime::Mutex mutex_{"store.waker"};
  std::map<NodeId, NodeLife> lives_ ABSL_GUARDED_BY(mutex_);  // as last seen
  std::deque<std::pair<ReplicaMap::Ptr, WakeReason>> to_wake_;
  size_t wakes_per_tick_ = 0;
};

}  // namespace orrery::kv
