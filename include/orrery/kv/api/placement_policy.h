// PlacementPolicy: what should happen to the replicas and the lease of one range. Implemented by kv/cluster
// over its pure placement functions and the state of the nodes; asked by the store's replicate queue. Only residency
// depends on its answers (R13, R17): a change that does not fit is refused where it is applied.
#pragma once

#include <optional>
#include <vector>

#include "orrery/kv/api/descriptor.h"

namespace orrery::kv {

struct PlacementQuestion {
  const RangeDescriptor& descriptor;
  // Voters that the leader heard from lately, itself included, without unfit ones (replica_health.h).
  std::vector<NodeId> active_voters;
  std::vector<NodeId> damaged = {};  // whose replicas must be replaced
};

// At most one step at a time. `add` and `remove` may come together: a replacement.
struct PlacementAction {
  std::optional<ReplicaDescriptor> add;     // node and store
  std::optional<ReplicaDescriptor> remove;  // as in the descriptor
  NodeId lease_to = {};
  bool is_for_rule = false;  // the range is sound, but violates its placement rule
  // R10: another voter that is added with `add`, or removed with `remove`, in one joint change. With an even number
  // of voters in between, one zone could hold half of them.
  std::optional<ReplicaDescriptor> second = {};
  bool empty() const { return !add && !remove && !lease_to; }
};

enum class NodeResidency : uint8_t { kUnknown, kInside, kOutside };

// Thread-safe. Must not block.
class PlacementPolicy {
 public:
  virtual ~PlacementPolicy() = default;
  virtual PlacementAction Decide(const PlacementQuestion& question) = 0;
  // How many voters a range is to have with the nodes that there are; 0: that is not known.
  virtual size_t VotersWanted() const { return 0; }
  // A key at which the range must split, because another placement rule begins there.
  virtual std::optional<std::string> FindBorder(const RangeDescriptor&) const { return std::nullopt; }
  virtual int64_t Closeness(NodeId, NodeId) const { return 0; }  // Locality::Closeness
  // Whether the node is in the locations of the residence that contains the range (residence.h).
  virtual NodeResidency Residency(const RangeDescriptor&, NodeId) const { return NodeResidency::kUnknown; }
};

}  // namespace orrery::kv
