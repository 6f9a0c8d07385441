// BETWEEN, CASE and the like refer to one operand several times. Nesting them doubles the work of all code that walks
// the expression, which cannot be interrupted. These functions measure the expression as such code sees it.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/binder/expr.h"

namespace orrery::sql {

// Whether the operand should be evaluated once, in a kLet, although that hides it from the optimizer.
bool IsTooLargeToRepeat(const Expr& operand);

// Fails with 54001 if `bound`, the result of `written`, is large mostly because of repetition.
Status CheckRepetition(const ParsedExpr& written, const Expr& bound);

}  // namespace orrery::sql
