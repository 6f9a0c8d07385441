// Locality interprets the text of --locality as a hierarchy of failure domains. Any text is valid. Immutable.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::kv {

// The non-empty parts between commas, without surrounding spaces.
std::vector<std::string> SplitLocations(std::string_view list);

class Locality {
 public:
  // Tiers are separated by commas, the largest first. Well-known keys such as region and zone may be in any order.
  explicit Locality(std::string_view text = {});

  // Whether `location` is one of the tiers ("region=eu") or the value of one ("eu").
  bool IsIn(std::string_view location) const;
  // Zero if no tier is shared. A shared tier outweighs all smaller ones, even when summed over the replicas of a range.
  int64_t Closeness(const Locality& other) const;
  // The value of the tier "region"; empty if there is none.
  std::string_view Region() const;
  // Whether both have a region, and these differ.
  bool IsDistantFrom(const Locality& other) const;
  // The first `depth` tiers, as text.
  std::string Domain(size_t depth) const;
  size_t depth() const { return tiers_.size(); }

 private:
  std::vector<std::string> tiers_;  // at least one
};

}  // namespace orrery::kv
