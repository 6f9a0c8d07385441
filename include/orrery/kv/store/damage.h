// Damaged replicas (B58; docs/design/replica.md, "Damaged replicas"): what a store tells of them, and how another part
// of a node has the replicas of a store replaced.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/status.h"
#include "orrery/kv/api/replica_health.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

struct DamagedReplica {
  RangeId range;
  ReplicaId replica;
  ReplicaHealth health = ReplicaHealth::kUnreadable;
  bool serves = false;  // no other replica can take over: it answers what it can
  std::string why;
};

// An audit has found that the replicas of a range have different data. `differing`: who is to be replaced; none if
// there was no majority to say who is right.
struct DifferingReplicas {
  RangeId range;
  std::vector<NodeId> differing;
};

}  // namespace orrery::kv
