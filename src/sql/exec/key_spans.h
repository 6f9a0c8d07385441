// Key spans: where the entries lie that a scan or a look-up reads. Pure but for the expressions.
#pragma once

#include <span>
#include <string>
#include <vector>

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

}  // namespace orrery::sql
