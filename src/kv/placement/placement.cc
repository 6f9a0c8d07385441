#include "orrery/kv/placement/placement.h"

#include <algorithm>

namespace orrery::kv {
namespace {

// Counts lag behind by a gossip round: moves for balance wait for it, or they overshoot.
constexpr Duration kBalancingInterval = 1s;
constexpr size_t kLeaseMovesMax = 100;

// A client at another node makes fewer requests than one beside the lease, but not so many times fewer. Where a node's
// clients do, most of them are busy with other ranges.
constexpr double kSlowerClientMax = 8;
constexpr uint64_t kLeaseSurplusMax = 64;  // of the node with the most clients: room for two companies of the largest
constexpr int kLooksToFollowClients = 3;   // counts of clients lag behind by up to two, when a load begins or ends
constexpr Duration kPullPauseMin = 10s;
constexpr Duration kPullPauseMax = std::chrono::minutes(10);

const PlacementNode* FindNode(const std::vector<PlacementNode>& nodes, NodeId id) {
  for (const auto& n : nodes) {
    if (n.node == id) return &n;
  }
  return nullptr;
}

// The live node outside the range with the fewest replicas, a doubtful one only where there is no other; null if there
// is none.
const PlacementNode* BestTarget(const std::vector<PlacementNode>& nodes, const RangeDescriptor& descriptor) {
  const PlacementNode* best = nullptr;
  for (const auto& n : nodes) {
    if (!n.live || n.gone || n.draining || n.retired || descriptor.FindNode(n.node)) continue;
    const auto order = [](const PlacementNode& node) { return std::pair(node.is_doubtful, node.range_count); };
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

std::optional<PlacementAction> EvenOutReplicas(const PlacementOptions& options, const std::vector<PlacementNode>& nodes,
                                               NodeId self, const RangeDescriptor& descriptor) {
  const PlacementNode* target = BestTarget(nodes, descriptor);
  if (!target || target->is_doubtful) return std::nullopt;
  const ReplicaDescriptor* fullest = nullptr;
  uint64_t most = target->range_count + options.imbalance_min - 1;
  for (const auto& replica : descriptor.replicas) {
    const PlacementNode* node = FindNode(nodes, replica.node);
    if (replica.node == self || !node || node->range_count <= most) continue;
    most = node->range_count;
    fullest = &replica;
  }
  if (!fullest) return std::nullopt;
  return PlacementAction{.add = OnNode(*target), .remove = *fullest};
}

bool MayTakeLease(const PlacementNode& node, const std::vector<NodeId>& active_voters) {
  return node.live && !node.draining && !node.retired && std::ranges::count(active_voters, node.node) > 0;
}

std::optional<PlacementAction> EvenOutLeases(const PlacementOptions& options, const std::vector<PlacementNode>& nodes,
                                             NodeId self, const std::vector<NodeId>& active_voters) {
  const PlacementNode* mine = FindNode(nodes, self);
  if (!mine) return std::nullopt;
  const PlacementNode* best = nullptr;
  for (const NodeId voter : active_voters) {
    const PlacementNode* node = FindNode(nodes, voter);
    if (voter == self || !node || !MayTakeLease(*node, active_voters)) continue;
    if (!best || node->lease_count < best->lease_count) best = node;
  }
  if (!best || mine->lease_count < best->lease_count + options.imbalance_min) return std::nullopt;
  return PlacementAction{.move_lease_to = best->node};
}

// The lease goes to its requests, and stays with them.
std::optional<PlacementAction> FollowRequests(const std::vector<PlacementNode>& nodes, NodeId self,
                                              const std::vector<NodeId>& active_voters, NodeId main_gateway) {
  if (!main_gateway) return std::nullopt;
  if (main_gateway == self) return PlacementAction{};
  const PlacementNode* node = FindNode(nodes, main_gateway);
  if (!node || !MayTakeLease(*node, active_voters)) return std::nullopt;
  return PlacementAction{.move_lease_to = main_gateway};
}

}  // namespace

PlacementAction DecidePlacement(const PlacementOptions& options, const std::vector<PlacementNode>& nodes, NodeId self,
                                const RangeDescriptor& descriptor, const std::vector<NodeId>& active_voters,
                                NodeId main_gateway, const std::vector<NodeId>& damaged, bool is_in_company) {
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
  } else if (auto action = EvenOutReplicas(options, nodes, self, descriptor)) {
    return *action;
  }
  if (auto action = FollowRequests(nodes, self, active_voters, main_gateway)) return *action;
  if (is_in_company) return {};
  return EvenOutLeases(options, nodes, self, active_voters).value_or(PlacementAction{});
}

NodeId NodeWithMoreClients(const std::vector<PlacementNode>& nodes, NodeId self, const PlacementQuestion& question) {
  const auto requests_a_client = [&](const PlacementNode& node) {
    const auto sent = question.requests.find(node.node);
    if (sent == question.requests.end()) return 0.0;
    return double(sent->second) / double(std::max<uint64_t>(node.client_count, 1));
  };
  const PlacementNode* mine = FindNode(nodes, self);
  double fastest = 0;
  for (const PlacementNode& node : nodes) fastest = std::max(fastest, requests_a_client(node));
  if (!mine || fastest == 0) return {};
  const PlacementNode* best = nullptr;
  for (const PlacementNode& node : nodes) {
    if (node.node == self || !MayTakeLease(node, question.active_voters)) continue;
    if (requests_a_client(node) * kSlowerClientMax < fastest) continue;
    if (node.lease_count >= mine->lease_count + kLeaseSurplusMax) continue;
    if (node.client_count > (best ? best->client_count : 0)) best = &node;
  }
  const uint64_t own_clients = requests_a_client(*mine) == 0 ? 0 : std::max<uint64_t>(mine->client_count, 1);
  return best && best->client_count * 2 >= own_clients * 3 ? best->node : NodeId();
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

size_t BalancingMoves(const std::vector<PlacementNode>& nodes, NodeId self, const PlacementAction& action) {
  if (!action.move_lease_to) return 1;
  const PlacementNode* mine = FindNode(nodes, self);
  const PlacementNode* theirs = FindNode(nodes, *action.move_lease_to);
  if (!mine || !theirs || mine->lease_count <= theirs->lease_count) return 1;
  return std::clamp<size_t>((mine->lease_count - theirs->lease_count) / (2 * nodes.size()), 1, kLeaseMovesMax);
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
                     .lease_count = state.load.lease_count,
                     .client_count = state.load.client_count});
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

// Ranges that are alone stay spread over the nodes; a company is at one node anyhow. A look that finds few requests
// says nothing. A range that comes back, as its company has stayed, is sent less and less often.
NodeId MembershipPlacement::FollowClients(const std::vector<PlacementNode>& nodes, const PlacementQuestion& question) {
  if (!question.is_in_company || question.requests.empty()) return {};
  const MonoTime now = clock_.MonoNow();
  std::erase_if(pulls_, [&](const auto& pull) { return now - pull.second.again > kPullPauseMax; });
  const NodeId to = question.main_gateway ? NodeId() : NodeWithMoreClients(nodes, membership_.self(), question);
  if (!to && !pulls_.contains(question.descriptor.range)) return {};
  Pull& pull = pulls_.try_emplace(question.descriptor.range, Pull{.to = to, .again = now}).first->second;
  pull.looks = pull.to == to ? std::min(pull.looks + 1, kLooksToFollowClients) : 1;
  pull.to = to;
  if (!to || pull.looks < kLooksToFollowClients || now < pull.again) return {};
  pull.looks = 0;
  pull.pause = std::clamp(2 * pull.pause, kPullPauseMin, kPullPauseMax);
  pull.again = now + pull.pause;
  return to;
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
                                           question.active_voters, question.main_gateway, question.damaged,
                                           question.is_in_company);
  const auto is_repair = [&](const ReplicaDescriptor& removed) {
    return Replaceable(nodes, removed) || std::ranges::count(question.damaged, removed.node) > 0;
  };
  // A lease that follows its requests saves them a message each: nothing is gained by waiting.
  const bool evens_out = action.move_lease_to && action.move_lease_to != question.main_gateway;
  const bool balancing = evens_out || (action.add && action.remove && !is_repair(*action.remove));
  runtime::MutexLock lock(mutex_);
  if (const NodeId to = action.empty() ? FollowClients(nodes, question) : NodeId()) return {.move_lease_to = to};
  const auto begin = [&] {
    if (action.add) added_[question.descriptor.range] = action.add->node;
    return action;
  };
  if (!balancing) return begin();
  const MonoTime now = clock_.MonoNow();
  if (now >= next_balancing_) {
    next_balancing_ = now + kBalancingInterval;
    moves_left_ = BalancingMoves(nodes, membership_.self(), action);
  }
  if (moves_left_ == 0) return {};
  --moves_left_;
  return begin();
}

}  // namespace orrery::kv
