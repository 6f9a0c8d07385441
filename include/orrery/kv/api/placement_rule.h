// Placement rules say where the replicas of a key span should be (docs/design/zones.md). Plain data.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/locality.h"

namespace orrery::kv {

// Locations are matched by Locality::IsIn.
struct PlacementRule {
  size_t voters = 3;
  std::vector<std::string> regions;     // of the voters; empty: anywhere
  std::string lease_region;             // empty: anywhere
  std::vector<std::string> non_voters;  // one replica in each
  bool is_global = false;               // every region has a replica, and all replicas hold standing leases

  bool Allows(const Locality& voter) const;
  bool Prefers(const Locality& leaseholder) const { return lease_region.empty() || leaseholder.IsIn(lease_region); }
  friend bool operator==(const PlacementRule&, const PlacementRule&) = default;
};

struct SpanRule {
  Span span;
  PlacementRule rule;
  friend bool operator==(const SpanRule&, const SpanRule&) = default;
};
// Ascending and disjoint. Other keys have the default rule.
using SpanRules = std::vector<SpanRule>;

// How badly a set of voters is placed; less is better. Every component that moves replicas uses this order, so that
// none undoes the work of another.
struct Misplacement {
  size_t outside_regions = 0;
  bool lacks_lease_region = false;
  int64_t crowding = 0;  // Locality::Closeness of all pairs
  friend auto operator<=>(const Misplacement&, const Misplacement&) = default;
};
Misplacement MisplacementOf(const PlacementRule& rule, std::span<const Locality* const> voters);

struct PlacementViolation {
  std::string problem;
  std::string obstacle;  // why it cannot be repaired now; empty: it is being repaired
};

}  // namespace orrery::kv
