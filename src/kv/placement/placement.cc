#include "orrery/kv/placement/placement.h"

#include <algorithm>

#include "kv/placement/range_layout.h"
#include "orrery/kv/api/residence.h"

namespace orrery::kv {
namespace {

constexpr size_t kSystemVoters = 5;

// B58. Another node's replica takes the place of one that is lost or corrupt. Where no node is free, a corrupt one makes
// room first (R11), and a retired, dead one goes without, if the others are a majority.
PlacementAction ReplaceLost(const RangeLayout& layout, NodeId self, const PlacementQuestion& question) {
  const RangeDescriptor& range = question.descriptor;
  const bool may_shrink = question.active_voters.size() * 2 > range.VoterCount() - 1;
  for (const ReplicaDescriptor& replica : range.replicas) {
    const PlacementNode& node = layout.NodeOf(replica.node);
    if (node.stays()) continue;
    if (!replica.votes()) return {.remove = replica};
    // The only voter has the lease, and cannot leave until another can take that.
    if (const PlacementNode* target = layout.FindTarget(replica.node))
      return range.VoterCount() == 1 ? layout.Add(*target) : layout.Add(*target, replica);
    if (node.retired && !node.live && may_shrink) return {.remove = replica};
  }
  for (const NodeId node : question.damaged) {
    const ReplicaDescriptor* replica = range.FindNode(node);
    if (!replica || node == self) continue;
    if (!replica->votes()) return {.remove = *replica};
    if (const PlacementNode* target = layout.FindTarget(node)) return layout.Add(*target, *replica);
    if (may_shrink) return {.remove = *replica};
  }
  return {};
}

// When all nodes but one are decommissioned, their replicas must go while they still form a majority with it.
PlacementAction ShrinkToLastNode(const RangeLayout& layout, const std::vector<PlacementNode>& nodes, NodeId self,
                                 const PlacementQuestion& question) {
  if (std::ranges::count_if(nodes, &PlacementNode::stays) != 1) return {};
  const NodeId last = std::ranges::find_if(nodes, &PlacementNode::stays)->node;
  const auto is_active = [&](NodeId node) { return std::ranges::count(question.active_voters, node) > 0; };
  PlacementAction action;
  for (const ReplicaDescriptor& replica : question.descriptor.replicas) {
    if (replica.node == last) continue;
    if (!layout.NodeOf(replica.node).is_decommissioned || !is_active(last)) return {};
    if (!action.remove || !is_active(replica.node)) action.remove = replica;
  }
  return action.remove && self != last ? PlacementAction{.lease_to = last} : action;
}

// From one voter, the way through two loses nothing: neither number survives a failure.
PlacementAction Grow(const PlacementRule& rule, const std::vector<PlacementNode>& nodes, RangeDescriptor range) {
  const auto add_next = [&] {
    const RangeLayout layout(rule, nodes, range);
    const PlacementNode* const target = layout.FindTarget();
    return target != nullptr ? layout.Add(*target) : PlacementAction();
  };
  PlacementAction action = add_next();
  if (!action.add || range.VoterCount() % 2 == 0 || range.VoterCount() == 1) return action;
  range.replicas.push_back(*action.add);
  const PlacementAction next = add_next();
  action.second = next.add;
  return next.add ? action : next;
}

// Empty if the remaining voters that respond would be no majority.
PlacementAction Shrink(const PlacementRule& rule, const std::vector<PlacementNode>& nodes, NodeId self,
                       const PlacementQuestion& question) {
  RangeDescriptor range = question.descriptor;
  std::vector<NodeId> active = question.active_voters;
  const auto remove_next = [&] {
    const ReplicaDescriptor surplus = RangeLayout(rule, nodes, range).FindSurplusVoter(self);
    std::erase(range.replicas, surplus);
    std::erase(active, surplus.node);
    return surplus;
  };
  PlacementAction action{.remove = remove_next()};
  if (range.VoterCount() % 2 == 0 && range.VoterCount() > 2) action.second = remove_next();
  // The queue moves the lease first if `remove` is the leaseholder.
  if (action.second && action.second->node == self) std::swap(action.remove, action.second);
  return active.size() * 2 > range.VoterCount() ? action : PlacementAction();
}

// Whether so many voters can be placed so that they survive the loss of any failure domain.
bool CanSurviveDomain(std::vector<PlacementNode> nodes, size_t voters) {
  for (PlacementNode& node : nodes) {  // an outage must not change the answer
    node.live = true;
    node.draining = false;
  }
  const PlacementRule rule;
  RangeDescriptor range;
  while (range.replicas.size() < voters) range.replicas.push_back({RangeLayout(rule, nodes, range).FindTarget()->node});
  return RangeLayout(rule, nodes, range).FindCriticalDomain().empty();
}

// R17. To a range of a residence, the nodes outside it are like retired ones: they take no replica, and lose theirs.
std::vector<PlacementNode> NodesFor(const RangeDescriptor& range, const PlacementRule& rule,
                                    std::vector<PlacementNode> nodes) {
  if (!ResidenceOfRange(range.start, range.end)) return nodes;
  for (PlacementNode& node : nodes) node.retired = node.retired || !rule.Allows(node.locality);
  return nodes;
}

}  // namespace

size_t SystemVoters(const std::vector<PlacementNode>& nodes) {
  const size_t usual = PlacementRule().voters;
  if (size_t(std::ranges::count_if(nodes, &PlacementNode::stays)) < kSystemVoters) return usual;
  return CanSurviveDomain(nodes, kSystemVoters) || !CanSurviveDomain(nodes, usual) ? kSystemVoters : usual;
}

PlacementAction DecidePlacement(const std::optional<PlacementRule>& rule, const std::vector<PlacementNode>& nodes,
                                NodeId self, const PlacementQuestion& question) {
  const RangeDescriptor& range = question.descriptor;
  if (!range.IsSettled()) return {};  // a change is under way (R9)
  const PlacementRule assumed = rule.value_or(PlacementRule());
  const RangeLayout layout(assumed, nodes, range);
  PlacementAction action = ReplaceLost(layout, self, question);
  if (action.empty()) action = ShrinkToLastNode(layout, nodes, self, question);
  if (!action.empty()) return action;
  const size_t voters = range.VoterCount();
  if (voters < layout.VotersWanted()) {
    // R10: two voters survive less than one, so the way to three begins when there are three nodes for it.
    const bool worth_it =
        voters % 2 == 0 || size_t(std::ranges::count_if(nodes, &PlacementNode::accepts)) >= voters + 2;
    if (worth_it) action = Grow(assumed, nodes, range);
  } else if (rule && voters > layout.VotersWanted()) {
    action = Shrink(assumed, nodes, self, question);
  }
  if (!rule || !action.empty()) return action;
  // Both of these wait until all voters respond: the first would risk the majority, and the second could take its node.
  if (question.active_voters.size() == voters) {
    action = layout.ImproveVoters(self);
    if (action.empty()) action = layout.ImproveNonVoters();
  }
  if (action.empty()) action = layout.ImproveLease(self, question.active_voters);
  action.is_for_rule = true;
  return action;
}

std::vector<PlacementViolation> FindViolations(const RuleMap& rules, const std::vector<PlacementNode>& nodes,
                                               const RangeDescriptor& descriptor, NodeId leaseholder) {
  if (rules.FindBorder(descriptor.start, descriptor.end)) return {{"it has data with different rules", ""}};
  const PlacementRule& rule = rules.Find(descriptor.start);
  return RangeLayout(rule, NodesFor(descriptor, rule, nodes), descriptor).FindViolations(leaseholder);
}

bool LacksReplica(const PlacementRule& rule, const std::vector<PlacementNode>& nodes, const RangeDescriptor& range) {
  return RangeLayout(rule, nodes, range).LacksReplica();
}

bool IsNeededForRepair(const std::vector<PlacementNode>& nodes, NodeId self, const RangeDescriptor& descriptor) {
  const PlacementRule rule;
  const RangeLayout layout(rule, nodes, descriptor);
  size_t others = 0;  // those that go on
  bool under_repair = !descriptor.IsSettled();
  for (const auto& replica : descriptor.replicas) {
    if (!replica.votes()) continue;
    const PlacementNode& node = layout.NodeOf(replica.node);
    under_repair |= !node.stays() && layout.FindTarget() != nullptr;
    others += replica.node != self && node.live && !node.draining;
  }
  return under_repair && others * 2 <= descriptor.VoterCount();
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
                     .retired = state.retired || state.descriptor.role == NodeRole::kSql,
                     .range_count = state.load.range_count,
                     .locality = Locality(state.descriptor.locality),
                     .is_decommissioned = state.retired});
  }
  return nodes;
}

// R10: an odd number.
size_t MembershipPlacement::VotersWanted() const {
  const auto nodes = Nodes();
  const size_t usable =
      size_t(std::ranges::count_if(nodes, [](const auto& n) { return n.live && !n.draining && !n.retired; }));
  const size_t wanted = std::min(PlacementRule().voters, usable);
  return wanted == 0 ? 1 : wanted - (wanted % 2 == 0);
}

// A node that takes no replica, or damages what it is given, has the fewest: without this it would be chosen for ever.
void MembershipPlacement::LearnFrom(const PlacementQuestion& question) {
  const MonoTime until = clock_.MonoNow() + options_.doubt;
  for (const NodeId node : question.damaged) doubted_until_[node] = until;
  for (auto [added, end] = added_.equal_range(question.descriptor.range); added != end; added = added_.erase(added)) {
    if (!question.descriptor.FindNode(added->second)) doubted_until_[added->second] = until;
  }
}

PlacementAction MembershipPlacement::Decide(const PlacementQuestion& question) {
  auto nodes = Nodes();
  // Gossip forgets a stopped node that last reported no replicas, but one may have arrived after that report.
  for (const RetiredNode& left : membership_.Retired()) {
    if (left.gone != 0) nodes.push_back({.node = left.node, .gone = true, .retired = true, .is_decommissioned = true});
  }
  {
    runtime::MutexLock lock(mutex_);
    LearnFrom(question);
    const MonoTime now = clock_.MonoNow();
    std::erase_if(doubted_until_, [&](const auto& doubted) { return doubted.second <= now; });
    for (PlacementNode& node : nodes) node.is_doubtful = doubted_until_.contains(node.node);
  }
  const RangeDescriptor& range = question.descriptor;
  std::optional<PlacementRule> rule;
  const auto map = rules();
  if (map && !map->FindBorder(range.start, range.end)) rule = map->Find(range.start);
  if (ResidenceOfRange(range.start, range.end)) {
    if (!map || map->Find(range.start).regions.empty()) return {};  // its locations are not known yet
    nodes = NodesFor(range, map->Find(range.start), std::move(nodes));
  }
  PlacementAction action = DecidePlacement(rule, nodes, membership_.self(), question);
  if (action.remove && action.remove->node == membership_.self()) return action;  // only the lease moves
  runtime::MutexLock lock(mutex_);
  if (action.add) added_.emplace(range.range, action.add->node);
  if (action.add && action.second) added_.emplace(range.range, action.second->node);
  return action;
}

void MembershipPlacement::SetRules(std::shared_ptr<const SpanRules> rules) {
  const std::vector<PlacementNode> nodes = Nodes();
  auto map = std::make_shared<const RuleMap>(std::move(rules), SystemVoters(nodes));
  const runtime::MutexLock lock(mutex_);
  rules_ = std::move(map);
  localities_.clear();
  for (const PlacementNode& node : nodes) localities_.emplace(node.node, node.locality);
}

// All rules within a residence have its locations, and no other rule reaches into it.
NodeResidency MembershipPlacement::Residency(const RangeDescriptor& range, NodeId node) const {
  const runtime::MutexLock lock(mutex_);
  const auto locality = localities_.find(node);
  if (!rules_ || locality == localities_.end()) return NodeResidency::kUnknown;
  const PlacementRule& rule = rules_->Find(range.start);
  if (rule.regions.empty()) return NodeResidency::kUnknown;
  return rule.Allows(locality->second) ? NodeResidency::kInside : NodeResidency::kOutside;
}

std::shared_ptr<const RuleMap> MembershipPlacement::rules() const {
  const runtime::MutexLock lock(mutex_);
  return rules_;
}

std::optional<std::string> MembershipPlacement::FindBorder(const RangeDescriptor& range) const {
  const auto map = rules();
  const std::optional<std::string> border = map ? map->FindBorder(range.start, range.end) : std::nullopt;
  return border ? MissingBorder(range.start, range.end, *border).value_or(*border) : border;
}

}  // namespace orrery::kv
