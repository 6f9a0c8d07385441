// The condition `lost_changes`: consumers that lack changes which they will never receive. It is derived from cluster
// records, so it lasts until an operator has dealt with each of them (docs/guide/troubleshooting.md).
#pragma once

#include <string>

#include "orrery/services/data_sources.h"

namespace orrery::server {

// Empty if there are none. It names no tables, because conditions are visible without a login.
StatusOr<std::string> DescribeLostChanges(const runtime::Context& context, const services::DataSources& sources);

}  // namespace orrery::server
