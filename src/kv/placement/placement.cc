#include "orrery/kv/placement/placement.h"

#include <algorithm>
#include <tuple>

namespace orrery::kv {
namespace {

const PlacementNode* FindNode(const std::vector<PlacementNode>& nodes, NodeId id) {
  for (const auto& n : nodes) {
    if (n.node == id) return &n;
  }
  return nullptr;
}

// The live node outside the range with the fewest replicas, a doubtful one only where there is no other; null if there
// is none. A failure domain without a remaining replica comes first.
const PlacementNode* BestTarget(const std::vector<PlacementNode>& nodes, const RangeDescriptor& descriptor) {
  std::vector<std::string_view> domains;
  for (const auto& n : nodes) {
    if (!n.gone && !n.retired && descriptor.FindNode(n.node)) domains.push_back(n.domain);
  }
  const auto order = [&](const PlacementNode& node) {
    return std::tuple(node.is_doubtful, std::ranges::count(domains, node.domain), node.range_count);
  };
  const PlacementNode* best = nullptr;
  for (const auto& n : nodes) {
    if (!n.live || n.gone || n.draining || n.retired || descriptor.FindNode(n.node)) continue;
    if (!best || order(n) < order(*best)) best = &n;
  }
  return best;
}

ReplicaDescriptor OnNode(const PlacementNode& node) { return {.node = node.node, .store = node.store}; }

bool Replaceable(const std::vector<PlacementNode>& nodes, const ReplicaDescriptor& replica) {
  const PlacementNode* node = FindNode(nodes, replica.node);
  return node && (node->gone || node->retired);
}

// Where no node can take its place, a dead node that is retired goes without: it helps nobody.
bool MayGoWithout(const std::vector<PlacementNode>& nodes, const RangeDescriptor& descriptor,
                  const ReplicaDescriptor& replica, const std::vector<NodeId>& active_voters) {
  const PlacementNode* node = FindNode(nodes, replica.node);
  return node && node->retired && !node->live && active_voters.size() * 2 > descriptor.replicas.size() - 1;
}

// B58. Another node's replica takes its place. Where no node is free for one, the damaged one makes room first (R11),
// if those that are left are a majority without it: until then it votes and keeps the log.
std::optional<PlacementAction> ReplaceDamaged(const PlacementNode* target, NodeId self,
                                              const RangeDescriptor& descriptor,
                                              const std::vector<NodeId>& active_voters,
                                              const std::vector<NodeId>& damaged) {
  for (const NodeId node : damaged) {
    const ReplicaDescriptor* replica = descriptor.FindNode(node);
    if (!replica || node == self) continue;
    if (target) return PlacementAction{.add = OnNode(*target), .remove = *replica};
    if (active_voters.size() * 2 > descriptor.replicas.size() - 1) return PlacementAction{.remove = *replica};
  }
  return std::nullopt;
}

}  // namespace

PlacementAction DecidePlacement(const PlacementOptions& options, const std::vector<PlacementNode>& nodes, NodeId self,
                                const RangeDescriptor& descriptor, const std::vector<NodeId>& active_voters,
                                const std::vector<NodeId>& damaged) {
  for (const auto& replica : descriptor.replicas) {
    if (replica.type != ReplicaType::kVoter) return {};  // a change is under way (R9)
  }
  const PlacementNode* target = BestTarget(nodes, descriptor);
  for (const auto& replica : descriptor.replicas) {
    if (target && Replaceable(nodes, replica)) return {.add = OnNode(*target), .remove = replica};
    if (!target && MayGoWithout(nodes, descriptor, replica, active_voters)) return {.remove = replica};
  }
  if (auto action = ReplaceDamaged(target, self, descriptor, active_voters, damaged)) return *action;
  const size_t voters = descriptor.replicas.size();
  const size_t live =
      std::count_if(nodes.begin(), nodes.end(), [](const auto& n) { return n.live && !n.draining && !n.retired; });
  if (voters < options.replication_factor) {
    // R10: two voters survive less than one, so the way to three begins when there are three nodes for it.
    const bool worth_it = voters % 2 == 0 || live >= voters + 2;
    if (target && worth_it) return {.add = OnNode(*target)};
  } else if (voters > options.replication_factor) {
    const auto spare = std::find_if(descriptor.replicas.rbegin(), descriptor.replicas.rend(),
                                    [&](const auto& r) { return r.node != self; });
    if (spare != descriptor.replicas.rend()) return {.remove = *spare};
  }
  return {};
}

bool IsNeededForRepair(const std::vector<PlacementNode>& nodes, NodeId self, const RangeDescriptor& descriptor) {
  const bool has_target = BestTarget(nodes, descriptor) != nullptr;
  size_t voters = 0;
  size_t others = 0;  // those that go on
  bool under_repair = false;
  for (const auto& replica : descriptor.replicas) {
    under_repair |= replica.type != ReplicaType::kVoter || (has_target && Replaceable(nodes, replica));
    if (replica.type == ReplicaType::kLearner) continue;
    ++voters;
    const PlacementNode* node = FindNode(nodes, replica.node);
    others += replica.node != self && node && node->live && !node->draining;
  }
  return under_repair && others * 2 <= voters;
}

std::vector<PlacementNode> PlacementNodes(const std::vector<NodeState>& states, Duration dead_timeout) {
  std::vector<PlacementNode> nodes;
  for (const auto& state : states) {
    // Who began later at an address has it: the other is gone, though it was heard of a moment ago.
    const bool superseded = std::any_of(states.begin(), states.end(), [&](const NodeState& other) {
      return other.live && other.descriptor.node != state.descriptor.node &&
             other.descriptor.rpc_address == state.descriptor.rpc_address &&
             (!state.live || other.descriptor.started_at_ns > state.descriptor.started_at_ns);
    });
    // A node never heard of in this incarnation may just be slow to come up: its silence counts from when it
    // was heard last, and Duration::max() (never) waits for the address to tell.
    const bool dead = !state.live && state.silent_for != Duration::max() && state.silent_for > dead_timeout;
    nodes.push_back({.node = state.descriptor.node,
                     .store = state.descriptor.store,
                     .live = state.live && !superseded,
                     .gone = superseded || dead || (state.retired && !state.live),
                     .draining = state.load.draining != 0,
                     .retired = state.retired,
                     .range_count = state.load.range_count,
                     .domain = state.descriptor.locality});
  }
  return nodes;
}

// R10: an odd number.
size_t MembershipPlacement::VotersWanted() const {
  const auto nodes = PlacementNodes(membership_.Nodes(), options_.dead_timeout);
  const size_t usable =
      size_t(std::ranges::count_if(nodes, [](const auto& n) { return n.live && !n.draining && !n.retired; }));
  const size_t wanted = std::min(options_.replication_factor, usable);
  return wanted == 0 ? 1 : wanted - (wanted % 2 == 0);
}

// A node that takes no replica, or damages what it is given, has the fewest: without this it would be chosen for ever.
void MembershipPlacement::LearnFrom(const PlacementQuestion& question) {
  const MonoTime until = clock_.MonoNow() + options_.doubt;
  for (const NodeId node : question.damaged) doubted_until_[node] = until;
  const auto added = added_.find(question.descriptor.range);
  if (added == added_.end()) return;
  if (!question.descriptor.FindNode(added->second)) doubted_until_[added->second] = until;
  added_.erase(added);
}

PlacementAction MembershipPlacement::Decide(const PlacementQuestion& question) {
  auto nodes = PlacementNodes(membership_.Nodes(), options_.dead_timeout);
  {
    runtime::MutexLock lock(mutex_);
    LearnFrom(question);
    const MonoTime now = clock_.MonoNow();
    std::erase_if(doubted_until_, [&](const auto& doubted) { return doubted.second <= now; });
    for (PlacementNode& node : nodes) node.is_doubtful = doubted_until_.contains(node.node);
  }
  PlacementAction action = DecidePlacement(options_, nodes, membership_.self(), question.descriptor,
                                           question.active_voters, question.damaged);
  runtime::MutexLock lock(mutex_);
  if (action.add) added_[question.descriptor.range] = action.add->node;
  return action;
}

}  // namespace orrery::kv
