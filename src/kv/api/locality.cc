#include "orrery/kv/api/locality.h"

#include <algorithm>
#include <array>

namespace orrery::kv {
namespace {

constexpr size_t kWeightedTiersMax = 8;
constexpr size_t kBitsPerTier = 6;  // nine replicas are 36 pairs
constexpr std::array<std::string_view, 8> kKnownTiers = {"cloud",      "region", "zone", "az",
                                                         "datacenter", "dc",     "rack", "host"};

size_t RankOfTier(std::string_view tier) {
  return std::ranges::find(kKnownTiers, tier.substr(0, tier.find('='))) - kKnownTiers.begin();
}

}  // namespace

std::vector<std::string> SplitLocations(std::string_view list) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    std::string_view part = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), part.size() + 1));
    while (part.starts_with(' ')) part.remove_prefix(1);
    while (part.ends_with(' ')) part.remove_suffix(1);
    if (!part.empty()) parts.emplace_back(part);
  }
  return parts;
}

Locality::Locality(std::string_view text) : tiers_(SplitLocations(text)) {
  if (tiers_.empty()) tiers_.emplace_back();
  const auto is_known = [](const std::string& tier) { return RankOfTier(tier) < kKnownTiers.size(); };
  if (tiers_.size() > 1 && std::ranges::all_of(tiers_, is_known)) std::ranges::stable_sort(tiers_, {}, RankOfTier);
}

bool Locality::IsIn(std::string_view location) const {
  return std::ranges::any_of(
      tiers_, [&](std::string_view tier) { return tier == location || tier.substr(tier.find('=') + 1) == location; });
}

int64_t Locality::Closeness(const Locality& other) const {
  int64_t closeness = 0;
  for (size_t i = 0; i < std::min({depth(), other.depth(), kWeightedTiersMax}) && tiers_[i] == other.tiers_[i]; ++i)
    closeness += int64_t{1} << (kBitsPerTier * (kWeightedTiersMax - 1 - i));
  return closeness;
}

std::string_view Locality::Region() const {
  constexpr std::string_view kKey = "region=";
  const auto tier = std::ranges::find_if(tiers_, [&](const std::string& one) { return one.starts_with(kKey); });
  return tier == tiers_.end() ? std::string_view() : std::string_view(*tier).substr(kKey.size());
}

bool Locality::IsDistantFrom(const Locality& other) const {
  return !Region().empty() && !other.Region().empty() && Region() != other.Region();
}

std::string Locality::Domain(size_t depth) const {
  std::string text;
  for (size_t i = 0; i < std::min(depth, tiers_.size()); ++i) text += (i == 0 ? "" : ",") + tiers_[i];
  return text;
}

}  // namespace orrery::kv
