#include <algorithm>

#include "kv/store/offline_meta.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/store/salvage.h"

namespace orrery::kv {
namespace {

struct SalvageSource {
  const StoreSurvey* store;
  const SurvivingReplica* replica;
  RangeLoss loss = RangeLoss::kRecentWrites;
};

// The best log of each range comes first, as in an election, and newer descriptors before older ones. The other
// replicas follow, because one that missed a split may be the only copy of its right half.
std::vector<SalvageSource> RankSources(const std::vector<StoreSurvey>& survivors) {
  std::map<RangeId, std::vector<SalvageSource>> by_range;
  for (const StoreSurvey& store : survivors) {
    for (const SurvivingReplica& replica : store.replicas)
      by_range[replica.descriptor.range].push_back({&store, &replica});
  }
  const auto generation = [](const SalvageSource& source) { return source.replica->descriptor.generation; };
  std::vector<SalvageSource> best;
  std::vector<SalvageSource> others;
  for (auto& [id, sources] : by_range) {
    std::ranges::stable_sort(sources, std::greater(), [&](const SalvageSource& source) {
      return std::tuple(!source.replica->is_corrupt, source.replica->last_term, source.replica->last_index,
                        generation(source));
    });
    const RangeDescriptor& newest = std::ranges::max(sources, {}, generation).replica->descriptor;
    const size_t voters = std::ranges::count_if(sources, [&](const SalvageSource& source) {
      const ReplicaDescriptor* const member = newest.FindNode(source.store->node);
      return member && member->votes() && !source.replica->is_corrupt;
    });
    if (voters * 2 > newest.VoterCount() && newest.end == sources[0].replica->descriptor.end)
      sources[0].loss = RangeLoss::kNone;
    best.push_back(sources[0]);
    others.insert(others.end(), sources.begin() + 1, sources.end());
  }
  std::ranges::stable_sort(best, std::greater(), generation);
  std::ranges::stable_sort(others, std::greater(), generation);
  best.insert(best.end(), others.begin(), others.end());
  return best;
}

void FillGaps(const SalvageSource& source, std::map<std::string, SalvagedRange>& by_end) {
  const RangeDescriptor& range = source.replica->descriptor;
  for (std::string start = range.start; start < range.end;) {
    const auto next = by_end.upper_bound(start);
    if (next != by_end.end() && next->second.descriptor.start <= start) {
      start = next->first;
      continue;
    }
    std::string end = next == by_end.end() ? range.end : std::min(range.end, next->second.descriptor.start);
    // The borders of a residence decide where its meta records are, so a lost part is divided at them.
    if (LocatorOf(end) || ResidenceOfData(start))
      end = MissingBorder(start, end, ResidenceOfData(start) ? start : end).value_or(end);
    const ReplicaDescriptor only{source.store->node, source.store->store, ReplicaId(1)};
    by_end[end] = {{RangeId(), start, end, {only}, ReplicaId(2), RangeGeneration(1)}, *source.replica, source.loss};
  }
}

// R17: the bounds and meta records of lost ranges contain values, so they go to a node that has some of the residence.
void KeepLostRangesResident(std::map<std::string, SalvagedRange>& by_end) {
  std::map<ResidenceId, std::vector<ReplicaDescriptor>> holders;
  for (const auto& [end, range] : by_end) {
    const RangeDescriptor& source = range.source.descriptor;
    if (const ResidenceId residence = ResidenceOfRange(source.start, source.end))
      holders[residence] = range.descriptor.replicas;
  }
  for (auto& [end, range] : by_end) {
    const auto holder = holders.find(ResidenceOfRange(range.descriptor.start, end));
    if (range.loss == RangeLoss::kEverything && holder != holders.end()) range.descriptor.replicas = holder->second;
  }
}

}  // namespace

std::vector<SalvagedRange> PlanSalvage(const std::vector<StoreSurvey>& survivors) {
  std::map<std::string, SalvagedRange> by_end;
  for (const SalvageSource& source : RankSources(survivors)) FillGaps(source, by_end);
  const SurvivingReplica nothing{{.end = std::string(kMaxKey)}};
  FillGaps({survivors.data(), &nothing, RangeLoss::kEverything}, by_end);
  KeepLostRangesResident(by_end);
  uint64_t id = std::ranges::max_element(survivors, {}, &StoreSurvey::last_range_id)->last_range_id + kSkippedRangeIds;
  std::vector<SalvagedRange> plan;
  for (auto& [end, range] : by_end) {
    range.descriptor.range = RangeId(plan.empty() ? 1 : ++id);
    plan.push_back(std::move(range));
  }
  return plan;
}

Status CheckSalvageable(const std::vector<SalvagedRange>& plan) {
  const auto is_fatal = [](const SalvagedRange& range) {
    return range.loss == RangeLoss::kEverything && range.descriptor.start < UserDataStart();
  };
  if (!plan.empty() && std::ranges::none_of(plan, is_fatal)) return OkStatus();
  return FailedPreconditionError("no survivor has a replica of the system ranges");
}

}  // namespace orrery::kv
