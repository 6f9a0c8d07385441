// Whether two expressions compute the same, subqueries included. Pure. Private to the binder.
#pragma once

#include "orrery/sql/binder/relation.h"

namespace orrery::sql {

// As SameExpr, which takes no two subqueries for the same: their columns have ids of their own.
bool SameWithSubqueries(const Expr& a, const Expr& b);
// The same without the cost where there are none.
inline bool SameMeaning(const Expr& a, const Expr& b) {
  return SameExpr(a, b) || (HasSubquery(a) && SameWithSubqueries(a, b));
}

}  // namespace orrery::sql
