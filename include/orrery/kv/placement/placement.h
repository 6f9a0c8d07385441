// Repair: which replica a range needs or must lose. Each leaseholder decides this for its ranges, so it works without
// the allocator (allocator.h), which does all balancing. The decision is a pure function of what is known of the nodes;
// MembershipPlacement feeds it from Membership. Hints only (R13).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/placement_policy.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/placement/rule_map.h"

namespace orrery::kv {

struct PlacementNode {
  NodeId node;
  StoreId store;
  bool live = false;
  bool gone = false;      // silent past the dead timeout, or another node has taken its address: replace it
  bool draining = false;
  bool retired = false;  // leaves the cluster for good, or is a SQL node: its replicas go to others
  uint64_t range_count = 0;
  bool is_doubtful = false;  // a replica that was made there lately came to nothing, or was damaged: others first
  Locality locality{};
  bool is_decommissioned = false;

  bool stays() const { return !gone && !retired; }
  bool accepts() const { return live && !draining && stays(); }
};

struct PlacementOptions {
  Duration dead_timeout = std::chrono::minutes(5);
  Duration doubt = std::chrono::minutes(10);
};

// `self` holds the lease and asks. One step at a time, in this order: replace what is gone or damaged, add what is
// missing, remove what is too much, then improve voters, non-voters and the lease. While the rule is not known, it takes
// only the first two steps. Deterministic.
PlacementAction DecidePlacement(const std::optional<PlacementRule>& rule, const std::vector<PlacementNode>& nodes,
                                NodeId self, const PlacementQuestion& question);

std::vector<PlacementViolation> FindViolations(const RuleMap& rules, const std::vector<PlacementNode>& nodes,
                                               const RangeDescriptor& descriptor, NodeId leaseholder);

// Whether the replicas on live nodes that stay are fewer than the rule demands.
bool LacksReplica(const PlacementRule& rule, const std::vector<PlacementNode>& nodes, const RangeDescriptor& range);

// Five from five nodes on, unless only three can be placed so that they survive the loss of a zone.
size_t SystemVoters(const std::vector<PlacementNode>& nodes);

// Nodes as DecidePlacement wants them. A node is gone at once if a live node with another id that is younger, or
// speaks while it is silent, uses its address: its store was replaced.
std::vector<PlacementNode> PlacementNodes(const std::vector<NodeState>& states, Duration dead_timeout);

// Whether the range is under repair and has no majority without `self` until that is done. A node that may choose stays
// until then.
bool IsNeededForRepair(const std::vector<PlacementNode>& nodes, NodeId self, const RangeDescriptor& descriptor);

class MembershipPlacement : public PlacementPolicy {
 public:
  // `membership` and `clock` outlive it.
  MembershipPlacement(const Membership& membership, const runtime::Clock& clock, PlacementOptions options)
      : membership_(membership), clock_(clock), options_(options) {}
  PlacementAction Decide(const PlacementQuestion& question) override;
  size_t VotersWanted() const override;
  std::optional<std::string> FindBorder(const RangeDescriptor& range) const override;
  int64_t Closeness(NodeId a, NodeId b) const override { return membership_.Closeness(a, b); }
  NodeResidency Residency(const RangeDescriptor& range, NodeId node) const override;

  // Call it regularly, because the rule of the system ranges depends on the nodes. Needs Feature::kZones.
  void SetRules(std::shared_ptr<const SpanRules> rules);
  std::shared_ptr<const RuleMap> rules() const;  // null before SetRules
  std::vector<PlacementNode> Nodes() const { return PlacementNodes(membership_.Nodes(), options_.dead_timeout); }

 private:
  void LearnFrom(const PlacementQuestion& question) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Membership& membership_;
  const runtime::Clock& clock_;
  const PlacementOptions options_;
  mutable runtime::Mutex mutex_{"placement"};
  std::shared_ptr<const RuleMap> rules_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, Locality> localities_ ABSL_GUARDED_BY(mutex_);  // as of the last SetRules
  std::multimap<RangeId, NodeId> added_ ABSL_GUARDED_BY(mutex_);  // where its last new replica was to be, until it is
  std::map<NodeId, MonoTime> doubted_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
