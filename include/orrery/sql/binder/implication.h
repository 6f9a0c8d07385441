// What follows from a condition. Decides whether a partial index can serve a scan or an ON CONFLICT clause. The proofs
// are incomplete: false means "not proved".
#pragma once

#include <set>
#include <vector>

#include "orrery/sql/binder/expr.h"

namespace orrery::sql {

// Whether `predicate` is true wherever all of the conjuncts are.
bool Implies(const std::vector<ExprPtr>& conjuncts, const ExprPtr& predicate);

// Whether the condition rejects the rows in which all of the columns are NULL.
bool RejectsNulls(const Expr& condition, const std::set<ColumnId>& columns);

}  // namespace orrery::sql
