// Under orrery.execution_seed, small tests take the paths that otherwise need large data. The seed decides each
// threshold and each shortcut independently. Seed 0 changes nothing. Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>

#include "orrery/sql/exec/workspace.h"

namespace orrery::sql {

enum class SeededChoice : uint8_t {
  kInRowBytes,      // the size above which the values of a new table are stored apart
  kChangedRows,     // the rows that a data change requests from its input at a time
  kWriteBlocks,     // the writes from which a change is large, and those of each block
  kLockedFirst,     // the rows that a change locks before it leaves locking to its writes
  kFirstPage,       // the rows of the first page of a scan or a lookup
  kAdaptiveRows,    // the rows after which an operator changes its method
  kNoDirectPath,    // statements by key use operators
  kLateSubqueries,  // correlated filters follow the joins, whatever that costs
  kRereadCatalog,   // a migration reads all relations again for each catalog query
  kUnhashedArrays,  // = ANY searches the array of a subquery for each row
  kSingleActions,   // the foreign key actions of a small change run row by row, even if their order cannot matter
  kColdColumns,     // the planner takes no column to be cached, and orders files
  kFlatCentroids,   // a new vector index has its centroids in the descriptor, as before they were stored as rows
  kGatewayBounds,   // a vector search computes the bounds of remote entries on the gateway
  kAllVectorLists,  // a vector search also reads the lists beyond the target's cluster
  kQueriedParents,  // a foreign key to a partitioned table is checked by a query for each key
  kRerunSubquery,   // a correlated subquery runs again although its variables have not changed
};

// True for about two seeds in three.
constexpr bool SeedChooses(uint32_t seed, SeededChoice choice) {
  if (seed == 0) return false;
  constexpr uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  const uint64_t mixed = (uint64_t{seed} << 8U | uint64_t(choice)) * kMultiplier;
  return ((mixed ^ mixed >> 32U) * kMultiplier >> 32U) % 3 != 0;
}

// Returns `usual`, or 2 if the seed says so. The small limit grows with `work`, the rows of the statement so far, so
// that large tests stay fast. `workspace` may be null.
inline uint64_t SeededLimit(const Workspace* workspace, SeededChoice choice, uint64_t usual, uint64_t work = 0) {
  return workspace != nullptr && SeedChooses(workspace->settings.seed, choice) ? std::min(usual, 2 + work / 8) : usual;
}

}  // namespace orrery::sql
