// Planning for tables whose columns are not all in the column cache or in column files (docs/design/column_files.md).
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "orrery/sql/optimizer/optimizer.h"

namespace orrery::sql {

// The rows of a scan that get no discount for being cached, so that a short statement does not depend on the cache.
inline constexpr double kUndiscountedRows = 30'000;

// The cost of the next row of a table that is not cached.
inline constexpr double kUncachedRowCost = 0.3;

struct ScannedColumns {
  TablePtr table;
  uint32_t index = 0;  // in Table::indexes
  std::vector<uint32_t> ordinals = {};
};

// Returns the part of the table's rows, from 0 to 1, that have these columns in the cache or in files.
using CachedPart = std::function<double(const ScannedColumns&)>;

// Optimize assumes that all columns are cached if they fit. This prices each scan by its cached part instead.
StatusOr<PhysicalPlanPtr> OptimizeForCache(const BoundStatement& statement, const OptimizerOptions& options,
                                           const CachedPart& cached_part);

}  // namespace orrery::sql
