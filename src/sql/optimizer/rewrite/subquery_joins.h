// Subqueries as joins. A join compares rows by hash or looks them up by key in batches, where the subquery would run
// for one row after another.
#pragma once

#include <optional>
#include <vector>

#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {

using Conjuncts = std::vector<ExprPtr>;

// Takes EXISTS, NOT EXISTS and `= ANY` (IN) over subqueries out of `conjuncts`, as semi and anti joins of `r`, where an
// equality connects the two sides. What cannot be a join stays.
RelationPtr AttachSemiJoins(RelationPtr r, std::vector<ExprPtr>& conjuncts);

// Scalar subqueries in `exprs`, which are over `r`, that look up one row by its full key: their tables become left
// joins of the relation returned, and the subqueries expressions over its columns.
RelationPtr AttachScalarJoins(RelationPtr r, std::vector<ExprPtr>& exprs);

// `a = b` that a hash join can use, with one side over `left` and the other over `right`.
struct EquiPair {
  ExprPtr left, right;
  const Function* equal;
};
std::optional<EquiPair> AsEquiPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right);
// `b = (SELECT …)` about the left row alone: it is asked once for each.
std::optional<EquiPair> AsAskedPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right);

}  // namespace orrery::sql::optimizer
