// Places the ranges that have load. It minimises the sum of the squares of the nodes' estimated CPU times, which falls
// both when work is saved and when it is spread.
#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "kv/placement/allocation.h"

namespace orrery::kv {
namespace {

// Rough CPU times in microseconds. Only their ratios matter.
constexpr double kGatewayCost = 60;     // the SQL around a request
constexpr double kServeCost = 15;       // a request at the leaseholder
constexpr double kRemoteCallCost = 40;  // at each end
constexpr double kLeaderCost = 35;      // of a write
constexpr double kFollowerCost = 35;
constexpr double kSpareFollowerCost = 10;  // it receives entries in batches

// A move must gain this share of the load that it shifts, and more for each replica that it copies.
constexpr double kMarginMin = 0.1;
constexpr double kMarginPerCopy = 0.03;
constexpr double kGainMin = 0.002;  // of a node's mean load
// What a move would have saved while the load has been steady, in microseconds. Heavy load thus moves a lease within
// a second, and light load only if it lasts.
constexpr double kSavingMin = 40'000;

constexpr double kPartnerShareMin = 0.25;  // of a range's writes
constexpr size_t kGroupRangesMax = 32;
constexpr double kHalvedRequestsMin = 100;
constexpr size_t kCandidatesOfAKind = 2;

using Loads = std::map<NodeId, double>;

// The part of the load that depends on placement. Gateways pay for remote calls, and the leaseholder gets that back.
void AddPlacedLoad(const RangeRates& rates, double total, const Voters& voters, double factor, Loads& loads) {
  const auto own = rates.requests.find(voters[0]);
  const double local = own == rates.requests.end() ? 0 : own->second;
  loads[voters[0]] +=
      factor * (total * kServeCost + (total - 2 * local) * kRemoteCallCost + rates.writes * kLeaderCost);
  // The follower that completes a majority is the next by node id, in a circle (SpareAppends).
  const auto needed = std::ranges::min_element(voters.begin() + 1, voters.end(), {},
                                               [&](NodeId node) { return std::pair(node < voters[0], node); });
  for (auto follower = voters.begin() + 1; follower != voters.end(); ++follower) {
    loads[*follower] += factor * rates.writes * (follower == needed ? kFollowerCost : kSpareFollowerCost);
  }
}

// Ranges that the same transactions write. They commit in one phase only with the same voters and leaseholder.
struct RangeGroup {
  std::vector<const AllocatorRange*> ranges;
  RangeRates rates;
  double requests = 0;
};

// By falling load. The strongest ties are joined first.
std::vector<RangeGroup> FindGroups(const ClusterState& state) {
  std::vector<RangeGroup> groups;
  std::map<RangeId, size_t> group_of;
  std::vector<std::tuple<double, RangeId, RangeId>> ties;
  for (const AllocatorRange& range : state.ranges) {
    if (range.temperature < Temperature::kWarm) continue;
    group_of[range.range] = groups.size();
    groups.push_back({{&range}});
    for (const auto& [other, shared] : range.rates.partners) {
      if (shared >= kPartnerShareMin * range.rates.writes) ties.emplace_back(-shared, range.range, other);
    }
  }
  std::ranges::sort(ties);
  for (const auto& [strength, one, other] : ties) {
    if (!group_of.contains(other) || group_of[one] == group_of[other]) continue;
    auto& into = groups[group_of[one]].ranges;
    auto& from = groups[group_of[other]].ranges;
    if (into.size() + from.size() > kGroupRangesMax) continue;
    if (state.rules.Find(into[0]->start) != state.rules.Find(from[0]->start)) continue;
    for (const AllocatorRange* range : std::exchange(from, {}))
      group_of[into.emplace_back(range)->range] = group_of[one];
  }
  std::erase_if(groups, [](const RangeGroup& group) { return group.ranges.empty(); });
  for (RangeGroup& group : groups) {
    for (const AllocatorRange* range : group.ranges) group.rates.Add(range->rates, 1);
    group.requests = group.rates.TotalRequests();
  }
  std::ranges::stable_sort(groups, std::greater(), &RangeGroup::requests);
  return groups;
}

class LoadPass {
 public:
  explicit LoadPass(Allocation& allocation) : allocation_(allocation), loads_(EstimateLoad(allocation.state())) {
    for (const auto& [node, load] : loads_) mean_ += load / double(loads_.size());
  }

  enum class Goal : uint8_t { kLocality, kBalance };

  void Place(const RangeGroup& group, Goal goal) {
    const auto any = [&](const auto& test) { return std::ranges::any_of(group.ranges, test); };
    if (SplitByGateway(group) || any([&](const auto* range) { return !allocation_.IsFree(*range); })) return;
    if (!any([](const auto* range) { return range->temperature >= Temperature::kHot; })) return;
    const Voters& current = group.ranges[0]->voters;
    const bool is_apart = any([&](const auto* range) { return !IsSamePlacement(range->voters, current); });
    const std::optional<Choice> best = Choose(group, 1);
    if (!best) return;
    const bool diversifies = best->domains > allocation_.CountDomains(current);
    const double steady = std::ranges::max(group.ranges, {}, &AllocatorRange::steady_seconds)->steady_seconds;
    if (!is_apart && !diversifies && (best->worth <= kGainMin * mean_ || best->worth * steady < kSavingMin)) {
      if (goal == Goal::kBalance) MaybeHalve(group);
      return;
    }
    const auto local = group.rates.requests.find(best->voters[0]);
    const bool is_near = local != group.rates.requests.end() && local->second * 2 > group.requests;
    const MoveReason reason = is_apart                                   ? MoveReason::kWrittenTogether
                              : diversifies                              ? MoveReason::kDiversity
                              : is_near && best->voters[0] != current[0] ? MoveReason::kNearClients
                                                                         : MoveReason::kLoad;
    if (reason == MoveReason::kLoad && goal != Goal::kBalance) return;
    for (const AllocatorRange* range : group.ranges) {
      if (!IsSamePlacement(range->voters, best->voters))
        allocation_.Add({range->range, reason, range->voters, best->voters});
    }
    for (const auto& [node, change] : best->changes) loads_[node] += change;
  }

 private:
  struct Choice {
    Voters voters;
    Loads changes;
    size_t domains = 0;
    double worth = 0;  // the gain beyond the margin
  };

  bool MaySplit(const AllocatorRange& range) const {
    return allocation_.state().may_reshape && range.temperature == Temperature::kSustained && allocation_.IsFree(range);
  }

  bool SplitByGateway(const RangeGroup& group) {
    bool splits = false;
    for (const AllocatorRange* range : group.ranges) {
      if (range->gateway_boundaries.empty() || !MaySplit(*range)) continue;
      allocation_.Add(
          {range->range, MoveReason::kNearClients, range->voters, range->voters, range->gateway_boundaries});
      splits = true;
    }
    return splits;
  }

  // Splits a range only if one half would then be worth moving. The others of its group must have no steady middle, as
  // stripes of appends, which follow the halves. If they do not follow, the group has two middles and stays as it is.
  void MaybeHalve(const RangeGroup& group) {
    const auto requests_of = [](const AllocatorRange* one) { return one->rates.TotalRequests(); };
    const AllocatorRange& range = *std::ranges::max(group.ranges, {}, requests_of);
    const auto has_middle = [](const AllocatorRange* one) { return !one->middle.empty(); };
    if (std::ranges::count_if(group.ranges, has_middle) > 1 || 2 * requests_of(&range) < group.requests) return;
    if (range.middle.empty() || group.requests < kHalvedRequestsMin || !MaySplit(range)) return;
    const std::optional<Choice> half = Choose(group, 0.5);
    if (!half || half->worth <= 4 * kGainMin * mean_ || half->voters[0] == range.voters[0]) return;
    allocation_.Add({range.range, MoveReason::kLoad, range.voters, range.voters, {range.middle}});
    for (const auto& [node, change] : half->changes) loads_[node] += change;
  }

  // Nodes that might take a replica: the main gateways, the least loaded nodes, and the least loaded of each domain.
  std::set<NodeId> FindNewcomers(const RangeGroup& group) const {
    std::vector<std::pair<double, NodeId>> gateways;
    std::vector<std::pair<double, NodeId>> idle;
    for (const auto& [node, rate] : group.rates.requests) gateways.emplace_back(-rate, node);
    for (const auto& [id, node] : allocation_.state().nodes) {
      if (node.accepts && !HasVoter(group.ranges[0]->voters, id)) idle.emplace_back(loads_.at(id), id);
    }
    std::ranges::sort(gateways);
    std::ranges::sort(idle);
    std::set<NodeId> found;
    for (size_t i = 0; i < std::min(gateways.size(), kCandidatesOfAKind); ++i) found.insert(gateways[i].second);
    std::set<std::string_view> domains;
    for (size_t i = 0; i < idle.size() && domains.size() < group.ranges[0]->voters.size(); ++i) {
      const bool is_new = domains.insert(allocation_.state().nodes.at(idle[i].second).domain).second;
      if (is_new || i < kCandidatesOfAKind) found.insert(idle[i].second);
    }
    return found;
  }

  // Sets of voters, each sorted: those that the ranges have, and those with newcomers in place of some.
  std::set<Voters> FindVoterSets(const RangeGroup& group, bool may_copy) const {
    std::set<Voters> sets;
    const auto add = [&](Voters voters) {
      std::ranges::sort(voters);
      sets.insert(std::move(voters));
    };
    for (const AllocatorRange* range : group.ranges) add(range->voters);
    if (!may_copy) return sets;
    for (const NodeId node : FindNewcomers(group)) {
      for (const Voters& voters : std::set<Voters>(sets)) {
        for (size_t slot = 0; slot < voters.size() && !HasVoter(voters, node); ++slot) {
          Voters changed = voters;
          changed[slot] = node;
          add(std::move(changed));
        }
      }
    }
    return sets;
  }

  // The best placement for this share of the group's load, which may be the current one.
  std::optional<Choice> Choose(const RangeGroup& group, double share) const {
    Loads removed;
    bool may_copy = true;
    double unproven = 0;
    for (const AllocatorRange* range : group.ranges) {
      AddPlacedLoad(range->rates, range->rates.TotalRequests(), range->voters, -share, removed);
      may_copy = may_copy && allocation_.MayCopy(*range);
      if (range->temperature != Temperature::kSustained) unproven += range->rates.TotalRequests();
    }
    may_copy = may_copy && unproven * 20 < group.requests;
    std::optional<Choice> best;
    for (Voters voters : FindVoterSets(group, may_copy)) {
      double copies = 0;
      for (const AllocatorRange* range : group.ranges) {
        copies += double(std::ranges::count_if(voters, [&](NodeId node) { return !HasVoter(range->voters, node); }));
      }
      if (copies > 0 && !may_copy) continue;
      const double margin = kMarginMin + kMarginPerCopy * copies / double(group.ranges.size());
      const size_t domains = allocation_.CountDomains(voters);
      for (size_t leader = 0; leader < voters.size(); ++leader) {
        std::swap(voters[0], voters[leader]);
        Choice choice{voters, removed, domains};
        AddPlacedLoad(group.rates, group.requests, voters, share, choice.changes);
        choice.worth = WorthOf(choice.changes, margin);
        if (best && std::pair(domains, choice.worth) <= std::pair(best->domains, best->worth)) continue;
        const auto is_allowed = [&](const AllocatorRange* range) { return allocation_.MayPlace(*range, voters); };
        if (std::ranges::all_of(group.ranges, is_allowed)) best = std::move(choice);
      }
    }
    return best;
  }

  // The fall of the sum of squares, scaled so that saving a microsecond on a node of mean load counts as one. The
  // margin grows with the load of a node, as the noise of its measurement does.
  double WorthOf(const Loads& changes, double margin) const {
    double worth = 0;
    for (const auto& [node, change] : changes) {
      const double level = (loads_.at(node) + change / 2) / mean_;
      worth -= change * level;
      if (change < 0) worth += change * margin * std::max(level, 1.0);
    }
    return worth;
  }

  Allocation& allocation_;
  Loads loads_;
  double mean_ = 1;
};

}  // namespace

std::map<NodeId, double> EstimateLoad(const ClusterState& state) {
  Loads loads;
  for (const auto& [id, node] : state.nodes) loads[id] = 0;
  for (const AllocatorRange& range : state.ranges) {
    for (const auto& [gateway, rate] : range.rates.requests) loads[gateway] += rate * (kGatewayCost + kRemoteCallCost);
    AddPlacedLoad(range.rates, range.rates.TotalRequests(), range.voters, 1, loads);
  }
  return loads;
}

void BalanceLoad(Allocation& allocation) {
  LoadPass pass(allocation);
  const std::vector<RangeGroup> groups = FindGroups(allocation.state());
  for (const RangeGroup& group : groups) pass.Place(group, LoadPass::Goal::kLocality);
  if (allocation.IsInFlux()) return;
  for (const RangeGroup& group : groups) pass.Place(group, LoadPass::Goal::kBalance);
}

}  // namespace orrery::kv
