// What the statistics need to know of a plan. Pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/session/statement_records.h"

namespace orrery::sql {

// Those among which the executor chooses. There may be thousands, of which an execution reads few.
enum class PrunablePartitions : uint8_t { kInclude, kSkip };

// Appends the plan's accesses to `scans` and returns its ID, which is not 0. The table of an INSERT has a count of 0.
uint64_t OutlinePlan(const PhysicalPlan& plan, std::vector<ScanCount>& scans,
                     PrunablePartitions partitions = PrunablePartitions::kInclude);
// Appends the accesses of one such partition.
void OutlinePartition(const PhysicalNode& input, std::vector<ScanCount>& scans);

// The first hundred nodes.
std::vector<PlanStep> StepsOf(const PhysicalPlan& plan, std::span<const Execution::NodeStatistics> measured);

}  // namespace orrery::sql
