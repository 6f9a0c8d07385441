#include "kv/placement/range_layout.h"

#include <algorithm>
#include <map>
#include <set>

namespace orrery::kv {

RangeLayout::RangeLayout(const PlacementRule& rule, const std::vector<PlacementNode>& nodes,
                         const RangeDescriptor& range)
    : rule_(rule), nodes_(nodes), range_(range) {
  std::ranges::copy_if(range.replicas, std::back_inserter(voters_), &ReplicaDescriptor::votes);
}

const PlacementNode& RangeLayout::NodeOf(NodeId id) const {
  const auto found = std::ranges::find(nodes_, id, &PlacementNode::node);
  return found == nodes_.end() ? unknown_ : *found;
}

size_t RangeLayout::VotersWanted() const {
  const auto is_allowed = [&](const PlacementNode& node) { return node.stays() && rule_.Allows(node.locality); };
  const size_t possible = std::max<size_t>(PlacementRule().voters, std::ranges::count_if(nodes_, is_allowed));
  return std::min(rule_.voters, possible - (possible % 2 == 0));
}

Misplacement RangeLayout::After(NodeId removed, const PlacementNode* added) const {
  std::vector<const Locality*> localities;
  for (const ReplicaDescriptor& voter : voters_) {
    const PlacementNode& node = NodeOf(voter.node);
    if (voter.node != removed && node.stays()) localities.push_back(&node.locality);
  }
  if (added != nullptr) localities.push_back(&added->locality);
  return MisplacementOf(rule_, localities);
}

const PlacementNode* RangeLayout::FindTarget(NodeId replaced) const {
  const PlacementNode* best = nullptr;
  std::tuple<Misplacement, bool, bool, uint64_t> best_rank;
  for (const PlacementNode& node : nodes_) {
    const ReplicaDescriptor* const present = range_.FindNode(node.node);
    if (!node.accepts() || (present && present->votes())) continue;
    const std::tuple rank(After(replaced, &node), node.is_doubtful, present != nullptr, node.range_count);
    if (best && rank >= best_rank) continue;
    best = &node;
    best_rank = rank;
  }
  return best;
}

const ReplicaDescriptor& RangeLayout::FindSurplusVoter(NodeId leaseholder) const {
  return *std::ranges::min_element(voters_.rbegin(), voters_.rend(), {}, [&](const ReplicaDescriptor& voter) {
    const PlacementNode& node = NodeOf(voter.node);
    return std::tuple(node.live, node.stays(), After(voter.node, nullptr), voter.node == leaseholder);
  });
}

PlacementAction RangeLayout::Add(const PlacementNode& target, std::optional<ReplicaDescriptor> replaced) const {
  if (const ReplicaDescriptor* const present = range_.FindNode(target.node)) return {.remove = *present};
  return {.add = ReplicaDescriptor{.node = target.node, .store = target.store}, .remove = replaced};
}

PlacementAction RangeLayout::ImproveVoters(NodeId leaseholder) const {
  PlacementAction action;
  std::pair best(After({}, nullptr), false);
  if (best.first == Misplacement() || voters_.size() < PlacementRule().voters) return action;
  for (const ReplicaDescriptor& voter : voters_) {
    const PlacementNode* const target = FindTarget(voter.node);
    if (target == nullptr) break;
    const std::pair rank(After(voter.node, target), voter.node == leaseholder);
    if (rank >= best) continue;
    best = rank;
    action = Add(*target, voter);
  }
  return action;
}

std::vector<std::string> RangeLayout::NonVoterLocations() const {
  std::vector<std::string> locations = rule_.non_voters;
  if (!rule_.is_global) return locations;
  std::set<std::string_view> served{""};
  for (const ReplicaDescriptor& voter : voters_) {
    if (NodeOf(voter.node).stays()) served.insert(NodeOf(voter.node).locality.Region());
  }
  for (const PlacementNode& node : nodes_) {
    const auto is_here = [&](const std::string& location) { return node.locality.IsIn(location); };
    if (node.stays() && std::ranges::any_of(rule_.non_voters, is_here)) served.insert(node.locality.Region());
  }
  for (const PlacementNode& node : nodes_) {
    if (node.stays() && served.insert(node.locality.Region()).second)
      locations.push_back("region=" + std::string(node.locality.Region()));
  }
  return locations;
}

// Narrow locations choose first, so that "eu" does not take the only replica in "eu-a".
RangeLayout::NonVoterMatch RangeLayout::MatchNonVoters() const {
  NonVoterMatch match;
  std::ranges::copy_if(range_.replicas, std::back_inserter(match.surplus),
                       [](const ReplicaDescriptor& replica) { return replica.type == ReplicaType::kNonVoter; });
  std::vector<std::string> locations = NonVoterLocations();
  std::ranges::stable_sort(locations, {}, [&](const std::string& location) {
    return std::ranges::count_if(nodes_, [&](const PlacementNode& node) { return node.locality.IsIn(location); });
  });
  for (const std::string& location : locations) {
    const auto found = std::ranges::find_if(match.surplus, [&](const ReplicaDescriptor& replica) {
      return NodeOf(replica.node).stays() && NodeOf(replica.node).locality.IsIn(location);
    });
    if (found == match.surplus.end()) match.missing.push_back(location);
    else match.surplus.erase(found);
  }
  return match;
}

const PlacementNode* RangeLayout::FindFreeNode(std::string_view location) const {
  const PlacementNode* best = nullptr;
  for (const PlacementNode& node : nodes_) {
    if (!node.accepts() || !node.locality.IsIn(location) || range_.FindNode(node.node)) continue;
    if (!best || std::tie(node.is_doubtful, node.range_count) < std::tie(best->is_doubtful, best->range_count))
      best = &node;
  }
  return best;
}

PlacementAction RangeLayout::ImproveNonVoters() const {
  const NonVoterMatch match = MatchNonVoters();
  for (const std::string& location : match.missing) {
    if (const PlacementNode* const node = FindFreeNode(location))
      return {.add = ReplicaDescriptor{.node = node->node, .store = node->store, .type = ReplicaType::kNonVoter}};
  }
  return match.surplus.empty() ? PlacementAction() : PlacementAction{.remove = match.surplus[0]};
}

PlacementAction RangeLayout::ImproveLease(NodeId leaseholder, const std::vector<NodeId>& active_voters) const {
  if (rule_.Prefers(NodeOf(leaseholder).locality)) return {};
  for (const NodeId voter : active_voters) {
    if (NodeOf(voter).accepts() && rule_.Prefers(NodeOf(voter).locality)) return {.lease_to = voter};
  }
  return {};
}

// With only two regions one must have a majority, so the largest tier with three domains counts if there is one.
std::string RangeLayout::FindCriticalDomain() const {
  size_t depth = 0;
  size_t most = 1;
  size_t deepest = 0;
  for (const PlacementNode& node : nodes_) deepest = std::max(deepest, node.locality.depth());
  for (size_t tiers = 1; tiers <= deepest && most < 3; ++tiers) {
    std::set<std::string> domains;
    for (const PlacementNode& node : nodes_) {
      if (!node.retired && rule_.Allows(node.locality)) domains.insert(node.locality.Domain(tiers));
    }
    if (domains.size() > std::exchange(most, std::max(most, domains.size()))) depth = tiers;
  }
  if (depth == 0) return "";
  std::map<std::string, size_t> counts;
  for (const ReplicaDescriptor& voter : voters_) {
    const std::string domain = NodeOf(voter.node).locality.Domain(depth);
    if (++counts[domain] * 2 >= voters_.size()) return "\"" + domain + "\"";
  }
  return "";
}

bool RangeLayout::LacksReplica() const {
  RangeDescriptor serving = range_;
  std::erase_if(serving.replicas, [&](const ReplicaDescriptor& replica) {
    return !NodeOf(replica.node).live || !NodeOf(replica.node).stays();
  });
  const RangeLayout rest(rule_, nodes_, serving);
  const auto is_allowed = [&](const ReplicaDescriptor& voter) { return rule_.Allows(NodeOf(voter.node).locality); };
  if (size_t(std::ranges::count_if(rest.voters_, is_allowed)) < rule_.voters) return true;
  // A voter serves stale reads too, and its location may have no other node.
  return std::ranges::any_of(rest.MatchNonVoters().missing, [&](const std::string& location) {
    return std::ranges::none_of(rest.voters_,
                                [&](const auto& voter) { return NodeOf(voter.node).locality.IsIn(location); });
  });
}

std::vector<PlacementViolation> RangeLayout::FindViolations(NodeId leaseholder) const {
  std::vector<PlacementViolation> found;
  const auto add = [&](std::string problem, bool is_possible, std::string obstacle = {}) {
    found.push_back({std::move(problem), is_possible ? "" : std::move(obstacle)});
  };
  const auto count_nodes = [&](const auto& test) {
    return size_t(std::ranges::count_if(nodes_, [&](const PlacementNode& node) {
      return node.accepts() && rule_.Allows(node.locality) && test(node);
    }));
  };
  const size_t allowed = count_nodes([](const PlacementNode&) { return true; });
  const std::string shortage = std::string("live storage nodes") +
                               (rule_.regions.empty() ? "" : " in the allowed regions") + ": " +
                               std::to_string(allowed) + ", needed: " + std::to_string(rule_.voters);
  if (voters_.size() != rule_.voters) {
    add("voting replicas: " + std::to_string(voters_.size()) + " instead of " + std::to_string(rule_.voters),
        allowed >= rule_.voters || voters_.size() > rule_.voters, shortage);
  }
  for (const ReplicaDescriptor& voter : voters_) {
    const PlacementNode& node = NodeOf(voter.node);
    const std::string replica = "the replica on node " + ToString(voter.node);
    if (!node.live)
      add(replica + " is down", node.gone && FindTarget(), node.gone ? shortage : "--repair-delay has not passed");
    else if (!node.stays()) add(replica + " must leave that node", FindTarget() != nullptr, shortage);
    else if (!rule_.Allows(node.locality))
      add(replica + " is outside the allowed regions", allowed >= VotersWanted(), shortage);
  }
  const bool can_improve = !ImproveVoters(leaseholder).empty();
  if (const std::string domain = FindCriticalDomain(); !domain.empty()) {
    add("the loss of " + domain + " would leave no majority", can_improve || voters_.size() % 2 == 0,
        "other failure domains have too few live storage nodes");
  }
  if (!rule_.Prefers(NodeOf(leaseholder).locality)) {
    add("the leaseholder is not in \"" + rule_.lease_region + "\"",
        count_nodes([&](const PlacementNode& node) { return rule_.Prefers(node.locality); }) > 0,
        "no live storage node of the allowed regions is there");
  }
  const NonVoterMatch match = MatchNonVoters();
  for (const std::string& location : match.missing) {
    add("a non-voting replica in \"" + location + "\" is missing", can_improve || FindFreeNode(location),
        "no live storage node without a replica is there");
  }
  if (!match.surplus.empty()) add("it has a surplus non-voting replica", true);
  if (found.empty() && can_improve) add("its replicas could span more failure domains", true);
  if (found.empty() && !range_.IsSettled()) add("its replicas are changing", true);
  return found;
}

}  // namespace orrery::kv
