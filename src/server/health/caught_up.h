// Decides whether a node that has started can stand in for the next one that a rolling restart stops. Pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>

#include "orrery/server/admin_messages.h"

namespace orrery::server {

// Counts the ranges whose replica on `self` is incomplete or lags, and those that have yet to replace a replica of a
// lost store. A node that is merely down does not count. `status` has the ranges of all nodes.
inline size_t CountRangesBehind(const StatusResponse& status, const kv::NodeDescriptor& self) {
  constexpr uint64_t kLagEntriesMax = 1000;  // the nodes report at different moments
  std::map<RangeId, const RangeReport*> newest;
  std::map<RangeId, uint64_t> applied_here;
  std::set<NodeId> members;
  size_t behind = 0;
  for (const NodeReport& node : status.nodes) {
    const bool is_self = node.node.node == self.node;
    if (node.node.role != kv::NodeRole::kSql && (is_self || node.node.rpc_address != self.rpc_address))
      members.insert(node.node.node);
    if (is_self) behind += node.damaged_replicas;
    for (const RangeReport& range : node.ranges) {
      const RangeReport*& known = newest[range.descriptor.range];
      if (known == nullptr || known->applied < range.applied) known = &range;
      if (is_self) applied_here[range.descriptor.range] = range.applied.value();
    }
  }
  for (const auto& [id, range] : newest) {
    const auto is_behind = [&, id = id, range = range](const kv::ReplicaDescriptor& replica) {
      if (replica.node != self.node) return !members.contains(replica.node);
      return !replica.is_settled() || !applied_here.contains(id) ||
             applied_here[id] + kLagEntriesMax < range->applied.value();
    };
    if (std::ranges::any_of(range->descriptor.replicas, is_behind)) ++behind;
  }
  return newest.empty() ? 1 : behind;
}

}  // namespace orrery::server
