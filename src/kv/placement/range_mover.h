// RangeMover sends commands to the cluster's stores, and follows a range's lease while it does. Thread-safe.
#pragma once

#include <map>

#include "orrery/kv/placement/balancer.h"

namespace orrery::kv {

class RangeMover {
 public:
  explicit RangeMover(const BalancerDeps& deps) : deps_(deps) {}

  // Whether the node is live and serves range commands.
  bool IsReachable(const NodeState& node) const;
  // Calls all such nodes concurrently, and leaves out those that fail.
  std::map<NodeId, RangeCommandResult> Broadcast(const runtime::Context& context, const RangeCommand& command) const;
  // Repeats the command until it is complete. `node` has a replica of the range.
  Status RunAtLeaseholder(const runtime::Context& context, NodeId node, const RangeCommand& command) const;
  // After a failure the range may be anywhere between `from` and `to`, with its full number of voters.
  Status Execute(const runtime::Context& context, const RangeMove& move) const;

 private:
  StatusOr<RangeCommandResult> Call(const runtime::Context& context, NodeId node, const RangeCommand& command) const;

  const BalancerDeps& deps_;
};

}  // namespace orrery::kv
