// The condition `lost_changes`: consumers that lack changes which they will never receive. It is derived from cluster
// records, so it lasts until an operator has dealt with each of them (docs/guide/troubleshooting.md).
#pragma once

#include <string>

#include "orrery/services/data_sources.h"

namespace orrery::server {

// Written before a feed's job ends against the operator's will. The job's own record does not last.
inline constexpr std::string_view kFailedFeeds = "failed_feed/";
struct FailedFeed {
  uint64_t job = 0;
  std::string name() const { return std::string(kFailedFeeds) + std::to_string(job); }
  template <class V>
  void Visit(V& v) {
    v(1, job);
  }
};

// Empty if there are none. It names no tables, because conditions are visible without a login.
StatusOr<std::string> DescribeLostChanges(const runtime::Context& context, const services::DataSources& sources);

}  // namespace orrery::server
