// Conditions with correlated subqueries cost much more for each row than a join does, so it can pay to test them last.
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// Returns the normalized tree of joins without such conditions, and adds them to `late`, to be tested on its rows.
// Those of the right side of a semi or anti join become conditions of that join. If there are none, it returns `joins`.
// Counter-examples: a condition on the nullable side of an outer join decides which rows are padded, a policy must stay
// below the conditions that it guards, and a volatile condition must be evaluated once for each row of its table.
// A condition also stays below any other that could fail on the rows that it removes.
RelationPtr WithoutCorrelatedFilters(const RelationPtr& joins, Conjuncts& late);

}  // namespace orrery::sql::optimizer
