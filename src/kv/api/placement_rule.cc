#include "orrery/kv/api/placement_rule.h"

#include <algorithm>

namespace orrery::kv {

bool PlacementRule::Allows(const Locality& voter) const {
  return regions.empty() || std::ranges::any_of(regions, [&](const std::string& region) { return voter.IsIn(region); });
}

Misplacement MisplacementOf(const PlacementRule& rule, std::span<const Locality* const> voters) {
  Misplacement result{.lacks_lease_region = true};
  for (size_t i = 0; i < voters.size(); ++i) {
    result.outside_regions += !rule.Allows(*voters[i]);
    if (rule.Prefers(*voters[i])) result.lacks_lease_region = false;
    for (size_t j = 0; j < i; ++j) result.crowding += voters[i]->Closeness(*voters[j]);
  }
  return result;
}

}  // namespace orrery::kv
