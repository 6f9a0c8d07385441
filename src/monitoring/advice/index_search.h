// Chooses the indexes that a workload lacks (docs/design/monitoring.md#advice).
#pragma once

#include <memory>
#include <vector>

#include "monitoring/advice/hypothetical_planner.h"

namespace orrery::monitoring {

using RecordedWorkload = std::vector<std::unique_ptr<HypotheticalPlanner>>;

struct MissingIndex {
  HypotheticalIndex index;
  double saved_ms = 0;  // of the time that the statements' current plans have taken, given the other missing indexes
  double best_factor = 1;
  std::vector<const sql::StatementRecord*> statements = {};
};

StatusOr<std::vector<MissingIndex>> FindMissingIndexes(const RecordedWorkload& workload);

}  // namespace orrery::monitoring
