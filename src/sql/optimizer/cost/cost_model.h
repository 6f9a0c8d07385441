// The cost model, on which every choice of the planner rests. The unit is roughly a microsecond with warm caches.
#pragma once

#include <algorithm>
#include <cmath>

#include "orrery/sql/optimizer/cached_part.h"

namespace orrery::sql::optimizer {

struct Cost {
  double startup = 0;  // until the first row
  double total = 0;
  // The cost of the given fraction of the rows.
  double At(double fraction) const { return startup + (total - startup) * std::min(1.0, fraction); }
  Cost PlusStartup(double cost) const { return {startup + cost, total + cost}; }
  Cost PlusRun(double cost) const { return {startup, total + cost}; }
};

namespace cost {

// CPU
inline constexpr double kCall = 0.03;     // a function or an operator
inline constexpr double kRow = 0.03;      // passing a row to the next operator
inline constexpr double kCompare = 0.02;  // two rows in a sort
inline constexpr double kInsert = 0.15;   // a row into a hash table or a buffer
inline constexpr double kProbe = 0.06;    // a hash table
inline constexpr double kRestart = 1;     // a subplan
inline constexpr double kCatalogRow = 2;

// Reads and writes
inline constexpr double kTableRow = kUncachedRowCost;  // the next one in a scan
inline constexpr double kIndexEntry = 0.22;
inline constexpr double kGet = 1.8;    // a row by its key
inline constexpr double kSeek = 3;     // the start of a span
inline constexpr double kRequest = 3;  // a batch, on the local node
inline constexpr double kWrite = 5;
inline constexpr double kVectorRow = 1;  // reading a vector and computing its distance

// Column batches
inline constexpr double kColumnarRowsMin = 10'000;  // a smaller scan does not repay a fragment
inline constexpr double kCachedValueBytes = 12;
// A large input as so many rows at the prices above.
inline double Columnar(double rows, double speedup) {
  return std::min(rows, kUndiscountedRows + (rows - kUndiscountedRows) / speedup);
}
// The cost of reads by key that would cost `cached` with warm caches. A short statement probably reads hot rows, but a
// report that reads thousands does not, and it reads a block of the store for each.
inline double Scattered(double cached) {
  constexpr double kHotCostMax = 4'000;
  constexpr double kMissFactor = 5;
  return cached + std::max(0.0, cached - kHotCostMax) * (kMissFactor - 1);
}
inline constexpr double kScanSpeedup = 40;
inline constexpr double kProbeSpeedup = 15;
inline constexpr double kBuildSpeedup = 8;

// Network
inline constexpr double kRoundTrip = 100;
inline constexpr double kRowsPerPage = 4096;
inline constexpr double kKeysPerBatch = 256;

// Added to a method that a setting or a hint has disabled.
inline constexpr double kDisabled = 1e10;
// Estimates are capped, so that products of them stay finite.
inline constexpr double kRowsMax = 1e15;

inline double Rows(double estimate) { return std::clamp(estimate, 1.0, kRowsMax); }

// Sorting `rows` rows, of which `kept` are held at a time.
inline double Sort(double rows, double kept) {
  kept = std::clamp(kept, 1.0, Rows(rows));
  return rows * kCompare * (1 + std::log2(kept)) + kept * kInsert;
}

// Operators pass rows in batches, so the first of `rows` rows costs as much as the first `batch`.
inline Cost InBatches(const Cost& cost, double rows, double batch) { return {cost.At(batch / Rows(rows)), cost.total}; }

}  // namespace cost

}  // namespace orrery::sql::optimizer
