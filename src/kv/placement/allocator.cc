#include "orrery/kv/placement/allocator.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "kv/placement/allocation.h"
#include "orrery/kv/api/keys.h"

namespace orrery::kv {
namespace {

constexpr int64_t kLeaseImbalanceMin = 3;
constexpr double kDiskImbalanceMin = 0.1;  // of the mean
constexpr double kDiskImbalanceInRanges = 2.5;

void MergeDormantRanges(Allocation& allocation) {
  const ClusterState& state = allocation.state();
  const auto is_dormant = [&](const AllocatorRange& range) {
    return range.temperature == Temperature::kDormant && range.unfit.empty() && allocation.IsFree(range);
  };
  for (size_t i = 1; i < state.ranges.size(); ++i) {
    const AllocatorRange& left = state.ranges[i - 1];
    const AllocatorRange& right = state.ranges[i];
    if (!right.mergeable || left.end != right.start || left.start < kTableDataStart) continue;
    if (!is_dormant(left) || !is_dormant(right) || left.bytes + right.bytes > state.range_bytes_max / 4) continue;
    if (state.rules.FindBorder(left.start, right.end) ||
        !std::ranges::is_permutation(left.non_voters, right.non_voters))
      continue;
    if (!allocation.MayPlace(right, left.voters)) continue;
    allocation.Add({right.range, MoveReason::kSmallAndCold, right.voters, left.voters, {}, left.range});
  }
}

// The node for position `slot` that adds a failure domain if possible, and has the least weight. Zero if there is none.
NodeId ChooseReplacement(const Allocation& allocation, const std::map<NodeId, double>& weights,
                         const AllocatorRange& range, const Voters& voters, size_t slot) {
  const PlacementRule& rule = allocation.state().rules.Find(range.start);
  const auto& nodes = allocation.state().nodes;
  std::vector<std::string_view> domains;
  for (size_t i = 0; i < voters.size(); ++i) {
    if (i != slot) domains.push_back(nodes.at(voters[i]).domain);
  }
  std::tuple<bool, double, NodeId> best;
  for (const auto& [id, node] : nodes) {
    if (!node.accepts || HasVoter(voters, id) || HasVoter(range.non_voters, id)) continue;
    if (!rule.regions.empty() && !rule.Allows(Locality(node.domain))) continue;
    const std::tuple<bool, double, NodeId> rank{std::ranges::count(domains, node.domain) > 0, weights.at(id), id};
    if (!std::get<NodeId>(best) || rank < best) best = rank;
  }
  return std::get<NodeId>(best);
}

// An empty replica has a weight too: it takes memory, and it may grow.
void BalanceDisks(Allocation& allocation) {
  const ClusterState& state = allocation.state();
  const auto weight_of = [&](const AllocatorRange& range) {
    return double(range.bytes) + double(state.range_bytes_max) / 8;
  };
  std::map<NodeId, double> weights;
  Voters all;
  for (const auto& [id, node] : state.nodes) weights[all.emplace_back(id)] = 0;
  double mean = 0;
  for (const AllocatorRange& range : state.ranges) {
    for (const NodeId node : range.voters) weights[node] += weight_of(range);
    mean += weight_of(range) * double(range.voters.size()) / double(all.size());
  }
  const size_t all_domains = allocation.CountDomains(all);
  const double lightest = weights[std::ranges::min(all, {}, [&](NodeId node) { return weights[node]; })];
  for (const AllocatorRange& range : state.ranges) {
    if (range.temperature > Temperature::kCold || !allocation.IsFree(range) || !allocation.MayCopy(range)) continue;
    const double gap_min = std::max(kDiskImbalanceInRanges * weight_of(range), kDiskImbalanceMin * mean);
    const size_t domains = allocation.CountDomains(range.voters);
    const bool is_diverse = domains >= std::min(all_domains, range.voters.size());
    Voters fullest_first(range.voters.rbegin(), range.voters.rend());  // in a tie, the leaseholder stays
    std::ranges::stable_sort(fullest_first, std::greater(), [&](NodeId node) { return weights[node]; });
    for (const NodeId source : fullest_first) {
      if (is_diverse && weights[source] - lightest <= gap_min) break;
      const size_t slot = std::ranges::find(range.voters, source) - range.voters.begin();
      Voters to = range.voters;
      to[slot] = ChooseReplacement(allocation, weights, range, range.voters, slot);
      if (!to[slot] || !allocation.MayPlace(range, to)) continue;
      const bool diversifies = allocation.CountDomains(to) > domains;
      if (!diversifies && weights[source] - weights[to[slot]] <= gap_min) continue;
      weights[source] -= weight_of(range);
      weights[to[slot]] += weight_of(range);
      allocation.Add({range.range, diversifies ? MoveReason::kDiversity : MoveReason::kDisk, range.voters, to});
      break;
    }
  }
}

// Only cold ranges count, so that they need not make way whenever load moves a lease.
void BalanceLeaseCounts(Allocation& allocation) {
  std::map<NodeId, int64_t> counts;
  for (const AllocatorRange& range : allocation.state().ranges) {
    counts[range.voters[0]] += range.temperature <= Temperature::kCold;
  }
  for (const AllocatorRange& range : allocation.state().ranges) {
    if (range.temperature > Temperature::kCold || !allocation.IsFree(range)) continue;
    Voters to = range.voters;
    for (NodeId& node : to) {
      const bool is_fit = allocation.Accepts(node) && !HasVoter(range.unfit, node);
      if (is_fit && counts[node] < counts[to[0]]) std::swap(node, to[0]);
    }
    const int64_t gap_min = std::max(kLeaseImbalanceMin, counts[to[0]] / 20);
    if (counts[range.voters[0]] - counts[to[0]] < gap_min || !allocation.MayPlace(range, to)) continue;
    --counts[range.voters[0]];
    ++counts[to[0]];
    allocation.Add({range.range, MoveReason::kLeaseCount, range.voters, to});
  }
}

}  // namespace

double RangeRates::TotalRequests() const {
  double total = 0;
  for (const auto& [gateway, rate] : requests) total += rate;
  return total;
}

void RangeRates::Add(const RangeRates& other, double factor) {
  for (const auto& [gateway, rate] : other.requests) requests[gateway] += rate * factor;
  for (const auto& [range, rate] : other.partners) partners[range] += rate * factor;
  writes += other.writes * factor;
}

std::string_view ReasonText(MoveReason reason) {
  switch (reason) {
    case MoveReason::kWrittenTogether: return "to join ranges that the same transactions write";
    case MoveReason::kNearClients: return "to be near its clients";
    case MoveReason::kLoad: return "to balance load";
    case MoveReason::kDisk: return "to balance disk usage";
    case MoveReason::kLeaseCount: return "to balance the number of leases";
    case MoveReason::kDiversity: return "to span more failure domains";
    case MoveReason::kSmallAndCold: return "both ranges are small and idle";
    case MoveReason::kOperator: break;
  }
  return "requested by a user";
}

bool RangeMove::CopiesData() const { return !std::ranges::is_permutation(from, to); }

bool Allocation::Accepts(NodeId node) const {
  const auto found = state_.nodes.find(node);
  return found != state_.nodes.end() && found->second.accepts;
}

size_t Allocation::CountDomains(const Voters& voters) const {
  std::set<std::string_view> domains;
  for (const NodeId voter : voters) {
    if (const auto node = state_.nodes.find(voter); node != state_.nodes.end()) domains.insert(node->second.domain);
  }
  return domains.size();
}

bool Allocation::MayCopy(const AllocatorRange& range) const {
  return copies_left_ > 0 && range.unfit.empty() && range.voters.size() > 2 &&
         std::ranges::all_of(range.voters, [&](NodeId node) { return state_.nodes.contains(node); });
}

bool Allocation::KeepsRule(const AllocatorRange& range, const Voters& to) const {
  const PlacementRule& rule = state_.rules.Find(range.start);
  const auto locate = [&](const Voters& voters) {
    std::vector<const Locality*> found;
    for (const NodeId node : voters) {
      if (const auto it = localities_.find(node); it != localities_.end()) found.push_back(&it->second);
    }
    return found;
  };
  const auto before = locate(range.voters);
  const auto after = locate(to);
  if (before.empty() || after.empty()) return true;
  const auto is_preferred = [&](const Locality* node) { return rule.Prefers(*node); };
  if (!is_preferred(after[0]) && std::ranges::any_of(after, is_preferred)) return false;
  return before.size() < after.size() || MisplacementOf(rule, after) <= MisplacementOf(rule, before);
}

bool Allocation::MayPlace(const AllocatorRange& range, const Voters& to) const {
  if (!KeepsRule(range, to) || std::ranges::find_first_of(to, range.non_voters) != to.end()) return false;
  if (to[0] != range.voters[0] && (!Accepts(to[0]) || HasVoter(range.unfit, to[0]))) return false;
  if (std::ranges::is_permutation(range.voters, to)) return transfers_left_ > 0;
  return to.size() == range.voters.size() && MayCopy(range) &&
         std::ranges::all_of(to, [&](NodeId node) { return HasVoter(range.voters, node) || Accepts(node); });
}

bool Allocation::IsInFlux() const {
  constexpr double kMovingShareMax = 0.1;
  double all = 0;
  double moving = 0;
  for (const AllocatorRange& range : state_.ranges) {
    if (range.temperature < Temperature::kWarm) continue;
    all += range.rates.TotalRequests();
    if (!IsFree(range)) moving += range.rates.TotalRequests();
  }
  return moving > kMovingShareMax * all;
}

void Allocation::Add(RangeMove move) {
  --(move.CopiesData() ? copies_left_ : transfers_left_);
  taken_.insert({move.range, move.merge_into});
  moves_.push_back(std::move(move));
}

std::vector<RangeMove> Allocate(const ClusterState& state) {
  if (state.nodes.empty()) return {};
  Allocation allocation(state);
  if (state.nodes.size() > 1) BalanceLoad(allocation);
  if (state.has_all_ranges) {
    if (state.may_reshape) MergeDormantRanges(allocation);
    if (!allocation.IsInFlux()) BalanceDisks(allocation);
    BalanceLeaseCounts(allocation);
  }
  return allocation.TakeMoves();
}

std::vector<RangeMove> Scatter(const ClusterState& state) {
  Allocation allocation(state);
  std::map<NodeId, double> replicas;
  Voters leaders;
  for (const auto& [id, node] : state.nodes) {
    if (node.accepts) replicas[leaders.emplace_back(id)] = 0;
  }
  for (size_t i = 0; i < state.ranges.size() && !leaders.empty(); ++i) {
    const AllocatorRange& range = state.ranges[i];
    Voters to{leaders[(state.ranges[0].range.value() + i) % leaders.size()]};
    while (to.size() < std::min(range.voters.size(), leaders.size())) {
      const NodeId next = ChooseReplacement(allocation, replicas, range, to, to.size());
      if (!next) break;  // the rule allows too few nodes
      ++replicas[to.emplace_back(next)];
    }
    if (!allocation.MayPlace(range, to)) {  // then at least its lease
      const NodeId leader = to[0];
      to = range.voters;
      if (HasVoter(to, leader)) std::swap(to[0], *std::ranges::find(to, leader));
    }
    if (IsSamePlacement(range.voters, to) || !allocation.MayPlace(range, to)) continue;
    allocation.Add({range.range, MoveReason::kOperator, range.voters, to});
  }
  return allocation.TakeMoves();
}

}  // namespace orrery::kv
