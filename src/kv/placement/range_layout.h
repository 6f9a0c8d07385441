// RangeLayout compares the replicas of one range with its rule, and finds nodes for them. Pure; its arguments outlive
// it.
#pragma once

#include "orrery/kv/placement/placement.h"

namespace orrery::kv {

class RangeLayout {
 public:
  RangeLayout(const PlacementRule& rule, const std::vector<PlacementNode>& nodes, const RangeDescriptor& range);

  // A node that gossip does not know is neither live nor gone.
  const PlacementNode& NodeOf(NodeId id) const;
  // The rule's number, or the largest odd number for which there are nodes, but at least three.
  size_t VotersWanted() const;
  // The best node for another voter, in the place of `replaced` unless that is zero. It may have a non-voter. Null:
  // none.
  const PlacementNode* FindTarget(NodeId replaced = {}) const;
  const ReplicaDescriptor& FindSurplusVoter(NodeId leaseholder) const;
  // Adds a voter on `target`, or first removes the non-voter that is in its way.
  PlacementAction Add(const PlacementNode& target, std::optional<ReplicaDescriptor> replaced = {}) const;
  // Each of these is empty if there is nothing to improve.
  PlacementAction ImproveVoters(NodeId leaseholder) const;
  PlacementAction ImproveNonVoters() const;
  PlacementAction ImproveLease(NodeId leaseholder, const std::vector<NodeId>& active_voters) const;
  // The failure domain that has a majority of the voters although the allowed nodes span several. Empty if there is
  // none.
  std::string FindCriticalDomain() const;
  std::vector<PlacementViolation> FindViolations(NodeId leaseholder) const;
  // Counts only the replicas on live nodes that stay.
  bool LacksReplica() const;

 private:
  Misplacement After(NodeId removed, const PlacementNode* added) const;
  struct NonVoterMatch {
    std::vector<std::string> missing;
    std::vector<ReplicaDescriptor> surplus;
  };
  // Those of the rule and, for a global table, the regions that would have no replica.
  std::vector<std::string> NonVoterLocations() const;
  NonVoterMatch MatchNonVoters() const;
  const PlacementNode* FindFreeNode(std::string_view location) const;

  const PlacementRule& rule_;
  const std::vector<PlacementNode>& nodes_;
  const RangeDescriptor& range_;
  const PlacementNode unknown_{};
  std::vector<ReplicaDescriptor> voters_;
};

}  // namespace orrery::kv
