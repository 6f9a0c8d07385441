// Decides whether a node that has started can stand in for the next one that a rolling restart stops. No I/O.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>

#include "orrery/server/admin_messages.h"

namespace orrery::server {

// Counts the ranges whose replica on `self` is incomplete or lags, and those that have yet to replace a replica of a
// lost store. A node that is merely down does not count. `status` has the ranges of all nodes.
//
// `targets` is kept between calls. It has the applied index that another node first reported for each range. This node
// must reach it, because even a few entries can be large. Later entries get some slack, as writes go on.
inline size_t CountRangesBehind(const StatusResponse& status, const kv::NodeDescriptor& self,
                                std::map<RangeId, uint64_t>& targets) {
  constexpr uint64_t kLagEntriesMax = 1000;
  constexpr size_t kReplicasMin = 3;
  std::set<RangeId> reported_elsewhere;
  size_t usable_stores = 0;
  std::map<RangeId, const RangeReport*> newest;
  std::map<RangeId, uint64_t> applied_here;
  std::set<NodeId> members;
  size_t behind = 0;
  for (const NodeReport& node : status.nodes) {
    const bool is_self = node.node.node == self.node;
    if (node.node.role != kv::NodeRole::kSql && (is_self || node.node.rpc_address != self.rpc_address))
      members.insert(node.node.node);
    if (node.node.role != kv::NodeRole::kSql && node.live && !node.retired) ++usable_stores;
    if (is_self) behind += node.damaged_replicas;
    for (const RangeReport& range : node.ranges) {
      const RangeReport*& known = newest[range.descriptor.range];
      if (known == nullptr || known->applied < range.applied) known = &range;
      if (is_self) applied_here[range.descriptor.range] = range.applied.value();
      else reported_elsewhere.insert(range.descriptor.range);
    }
  }
  for (const auto& [id, range] : newest) {
    const uint64_t target =
        reported_elsewhere.contains(id) ? targets.try_emplace(id, range->applied.value()).first->second : 0;
    const bool can_grow = range->descriptor.replicas.size() < kReplicasMin && usable_stores >= kReplicasMin;
    const auto is_behind = [&, id = id, range = range](const kv::ReplicaDescriptor& replica) {
      if (replica.node != self.node) return !members.contains(replica.node);
      return !replica.is_settled() || !applied_here.contains(id) || applied_here[id] < target ||
             applied_here[id] + kLagEntriesMax < range->applied.value();
    };
    if (can_grow || std::ranges::any_of(range->descriptor.replicas, is_behind)) ++behind;
  }
  return newest.empty() ? 1 : behind;
}

}  // namespace orrery::server
