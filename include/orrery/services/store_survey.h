// Asks all stores for the changes of an interval (docs/design/changes.md).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/resolved_changes.h"
#include "orrery/runtime/runtime.h"

namespace orrery::services {

using ResolveHere = std::function<kv::ResolvedChanges(const runtime::Context&, const kv::ResolveChangesRequest&)>;

StatusOr<std::string> HandleResolveChanges(const runtime::Context& context, const ResolveHere& store,
                                           std::string_view bytes);

// A node that does not respond within a second reports nothing, and an earlier release only its unchanged spans.
std::vector<kv::ResolvedChanges> SurveyStores(const runtime::Context& context, const ResolveHere& store,
                                              const std::vector<NodeId>& others,
                                              const kv::ResolveChangesRequest& request);

}  // namespace orrery::services
