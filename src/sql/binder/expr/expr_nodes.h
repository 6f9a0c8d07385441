// Helpers for bound expressions that several parts of the binder share. They have no state and are thread-safe.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

ExprPtr CastExpr(ExprPtr arg, CastPath path);
// Returns the same value without a type modifier: varchar(5) as varchar.
ExprPtr WithoutModifier(const ExprPtr& expr);
// Relabels the value as another type with the same representation.
ExprPtr Represented(const ExprPtr& expr, Oid type);
// Returns a bytea that is equal for the strings or arrays that are equal under the value's collated type.
ExprPtr CollationKey(ExprPtr value);

// Errors about a whole expression point to where it begins: `a + b` begins at a, and `f(a)` at f.
int BeginningOf(const Expr& expr);
ExprPtr BeginningAt(ExprPtr expr, int position);

// The row type of a reference to the whole row of a table or view, which is bound as a record. 0 for other expressions.
Oid RowTypeOfWholeRow(const Expr& expr);

// unique_rowid(), which returns a new row id (int8) and is volatile. PostgreSQL has no such function.
const Function& UniqueRowIdFunction();

inline Status NoGroupingExpression() {
  return {Code::kInvalidArgument, "42803",
          "arguments to GROUPING must be grouping expressions of the associated query level"};
}

}  // namespace orrery::sql
