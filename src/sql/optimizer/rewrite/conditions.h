// Conditions in the forms that indexes and joins can use.
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// An equivalent condition, in three-valued logic too:
//   * NOT sinks to comparisons and disappears: `NOT (a < 1)` is `a >= 1`. Counter-example: `NOT (r IS NULL)` for a row.
//   * `x IN (a, b)` over columns is `x = a OR x = b`, so that indexes on a and b apply. Not for a volatile x.
//   * What all arms of an OR have in common is factored out, which exposes join keys. Not if it is volatile.
//   * An equality between a date and a timestamp becomes a range, which an index on either type can serve.
ExprPtr Canonical(const FunctionCatalog& functions, const ExprPtr& condition);

// What an OR over several inputs of a join implies for the input with these columns; null if nothing. `(a.x = 1 AND
// b.y = 2) OR (a.x = 3 AND b.y = 4)` implies `a.x = 1 OR a.x = 3`. Counter-example: in `(b.y = 2 AND 1 / a.x > 0)` the
// division might fail for rows that the join rejects, so only comparisons are taken.
ExprPtr ImpliedFor(const Expr& condition, const ColumnSet& columns);

}  // namespace orrery::sql::optimizer
