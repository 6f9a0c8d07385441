// The cluster record that says whether stale index entries have been corrected (docs/design/verification.md).
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/kv/api/cluster_version.h"

namespace orrery::backup {

// The latest cluster version that has changed the result of an immutable expression.
inline constexpr kv::Feature kLatestResults = kv::Feature::kOrderedCounters;
inline constexpr std::string_view kCorrectedEntries = "corrected_entries";

struct CorrectedEntries {
  uint32_t version = 0;  // kLatestResults when all tables were last visited
  template <class V>
  void Visit(V& v) {
    v(1, version);
  }
};

}  // namespace orrery::backup
