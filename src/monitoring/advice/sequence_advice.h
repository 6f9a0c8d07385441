// Advice on ordered sequences. Pure functions.
#pragma once

#include <optional>
#include <span>

#include "orrery/monitoring/monitor_views.h"

namespace orrery::monitoring {

// Suggests CACHE if many of the statements that use the sequence or its table draw from it.
// Each of them may cost a round trip in a cluster of several nodes.
std::optional<Advice> AdviseOnSequence(const sql::Table& sequence,
                                       std::span<const sql::StatementRecord* const> statements);

}  // namespace orrery::monitoring
