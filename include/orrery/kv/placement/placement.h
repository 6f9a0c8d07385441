// Placement: where the replicas and the lease of a range should be. The decision is a pure function of what is
// known of the nodes; MembershipPlacement feeds it from Membership. Hints only (R13).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/placement_policy.h"
#include "orrery/kv/cluster/membership.h"

namespace orrery::kv {

struct PlacementNode {
  NodeId node;
  StoreId store;
  bool live = false;
  bool gone = false;      // silent past the dead timeout, or another node has taken its address: replace it
  bool draining = false;
  bool retired = false;   // leaves the cluster for good: its replicas go to others
  uint64_t range_count = 0;
  uint64_t lease_count = 0;
  bool is_doubtful = false;  // a replica that was made there lately came to nothing, or was damaged: others first
  uint64_t client_count = 0;
};

struct PlacementOptions {
  size_t replication_factor = 3;
  Duration dead_timeout = std::chrono::minutes(5);
  Duration doubt = std::chrono::minutes(10);
  uint64_t imbalance_min = 3;  // differences of counts below this move nothing
};

// `self` holds the lease and asks. One step at a time, in this order: replace what is gone or damaged, add what is
// missing, remove what is too much, even out replicas, take the lease to where the requests come from (a request
// whose gateway holds the lease costs no message), even out the other leases. Deterministic.
PlacementAction DecidePlacement(const PlacementOptions& options, const std::vector<PlacementNode>& nodes, NodeId self,
                                const RangeDescriptor& descriptor, const std::vector<NodeId>& active_voters,
                                NodeId main_gateway = NodeId(), const std::vector<NodeId>& damaged = {},
                                bool is_in_company = false);

// The voter that has half as many clients again as `self`, and whose clients use the range; of several, the one with
// most. None if there is no such node, or if it leads far more ranges already. Requests alone do not tell where the
// clients are: those beside the lease are the faster ones.
NodeId NodeWithMoreClients(const std::vector<PlacementNode>& nodes, NodeId self, const PlacementQuestion& question);

// Nodes as DecidePlacement wants them. A node is gone at once if a live node with another id that is younger, or
// speaks while it is silent, uses its address: its store was replaced.
std::vector<PlacementNode> PlacementNodes(const std::vector<NodeState>& states, Duration dead_timeout);

// Whether the range is under repair and has no majority without `self` until that is done. A node that may choose stays
// until then.
bool IsNeededForRepair(const std::vector<PlacementNode>& nodes, NodeId self, const RangeDescriptor& descriptor);

// How many such moves may be made before the counts are looked at anew: few enough that all nodes together, each
// deciding alone, do not overshoot. 1 for anything but a move of a lease.
size_t BalancingMoves(const std::vector<PlacementNode>& nodes, NodeId self, const PlacementAction& action);

class MembershipPlacement : public PlacementPolicy {
 public:
  // `membership` and `clock` outlive it.
  MembershipPlacement(const Membership& membership, const runtime::Clock& clock, PlacementOptions options)
      : membership_(membership), clock_(clock), options_(options) {}
  PlacementAction Decide(const PlacementQuestion& question) override;
  size_t VotersWanted() const override;

 private:
  void LearnFrom(const PlacementQuestion& question) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Where the lease of a range in company goes for its clients' sake, now; mostly nowhere.
  NodeId FollowClients(const std::vector<PlacementNode>& nodes, const PlacementQuestion& question)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Of a range whose lease would rather be elsewhere, or was sent there.
  struct Pull {
    NodeId to;
    int looks = 0;   // in a row that have said so
    MonoTime again;  // not before
    Duration pause{0};
  };

  const Membership& membership_;
  const runtime::Clock& clock_;
  const PlacementOptions options_;
  runtime::Mutex mutex_{"placement"};
  MonoTime next_balancing_ ABSL_GUARDED_BY(mutex_);
  size_t moves_left_ ABSL_GUARDED_BY(mutex_) = 0;  // until then
  std::map<RangeId, NodeId> added_ ABSL_GUARDED_BY(mutex_);  // where its last new replica was to be, until it is
  std::map<NodeId, MonoTime> doubted_until_ ABSL_GUARDED_BY(mutex_);
  std::map<RangeId, Pull> pulls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
