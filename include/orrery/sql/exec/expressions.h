// Evaluation of a bound expression that needs no plan.
#pragma once

#include <span>

#include "orrery/sql/binder/expr.h"

namespace orrery::sql {

// Precondition: it has neither columns nor subqueries. The result may borrow from the parameters.
Status EvaluateExpression(const Expr& expr, EvalContext& context, std::span<const Datum> parameters, Datum* out);

}  // namespace orrery::sql
