// Selectivity: how many rows pass a condition, by the statistics of their table (docs/design/statistics.md). Where
// there are none, keys.h and access.h guess by the condition's shape.
#pragma once

#include <optional>
#include <vector>

#include "orrery/sql/binder/relation.h"

namespace orrery::sql::optimizer {

// Of tables with fewer rows statistics say nothing that helps: no plan is slow, and they are old as soon as the table
// grows.
inline constexpr double kKnownRowsLeast = 100;

// The statistics of a kScan's table, if they are worth a look.
const TableStatistics* KnownStatistics(const Relation& scan);

// Whether all tables below have statistics.
bool IsKnown(const Relation& relation);

// Which part of the table's rows passes all of the conjuncts. Precondition: KnownStatistics(scan).
double PartThatPasses(const Relation& scan, const std::vector<ExprPtr>& conjuncts);

// How many values the expression has among the rows of the tables below; nullopt: nobody knows.
std::optional<double> DistinctValues(const Relation& relation, const Expr& e);

// Of all pairs of rows of the two sides, the part that a join's condition leaves; nullopt: nobody knows.
std::optional<double> PartOfPairs(const Relation& left, const Relation& right, const std::vector<ExprPtr>& conjuncts);

}  // namespace orrery::sql::optimizer
