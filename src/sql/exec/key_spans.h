// Key spans: where the entries lie that a scan or a look-up reads. Pure but for the expressions.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

// The spans of the index's keys that the scan reads, in key order, none twice. `prefix` is the index's, followed by the
// first column for a skip scan.
StatusOr<std::vector<kv::Span>> SpansOf(const PhysicalScan& scan, ExecState& state, const std::string& prefix);

// Appends the values of the next key parts, of which `first` is the first. A null pointer stands for NULL itself.
// False: a value to compare with is NULL, and nothing equals it.
StatusOr<bool> AppendKeyValues(const Table::Index& index, size_t first, std::span<const ExprPtr> values,
                               ExecState& state, std::span<const Datum> row, std::string& key);

// Whether the index is hash-sharded and its first column is not fixed. SpansOf then returns a span for each bucket.
inline bool ReadsAllBuckets(const PhysicalScan& scan) {
  return BucketsOf(scan.table->indexes[scan.index]) > 0 && scan.columns_before() + scan.bounds.equal.size() == 0;
}

// Compares keys by their columns, whatever their buckets.
inline bool IsBeforeInIndex(const Table::Index& index, std::string_view a, std::string_view b) {
  if (BucketsOf(index) == 0) return a < b;
  return std::pair(a.substr(ColumnsOffset(index)), a) < std::pair(b.substr(ColumnsOffset(index)), b);
}

}  // namespace orrery::sql
