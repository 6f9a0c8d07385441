// The conditions of row security and security barriers (Expr::guards) are tested before all that might reveal a row
// they hide: by an error with its value in it, or by whether there is one.
#pragma once

#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/binder/relation.h"

namespace orrery::sql::optimizer {

bool HasGuard(const std::vector<ExprPtr>& conjuncts);
// Whether testing it can only give true, false or NULL: comparisons of columns, constants and parameters.
bool IsLeakproof(const Expr& expr);
// The same wherever in the relation it is moved: the columns that it reads are stored, not computed.
bool IsLeakproofIn(const Relation& relation, const ExprPtr& expr);

}  // namespace orrery::sql::optimizer
