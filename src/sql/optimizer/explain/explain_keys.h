// What EXPLAIN says of indexes: their names, and the conditions that their keys answer, as PostgreSQL words them.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql::optimizer {

// " using t_pkey": a table without primary key is read by its hidden row id.
std::string UsingIndex(const Table& table, uint32_t index);

// "((a = 1) AND (b > 2))"; empty: no condition.
std::string IndexCondition(const PhysicalScan& scan);
std::string IndexCondition(const PhysicalKeyLookup& lookup);
// Of values for the first parts.
std::string IndexCondition(const Table& table, uint32_t index, const std::vector<ExprPtr>& values);

// "a, b"
std::string LeadingColumns(const Table& table, uint32_t index, size_t parts);

}  // namespace orrery::sql::optimizer
