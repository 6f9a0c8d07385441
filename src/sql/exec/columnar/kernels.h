// Typed kernels for the most common operators, casts and functions. A kernel never reports an error: where a result
// would overflow or an argument has another form, it declines, and the function's own code decides. Pure.
#pragma once

#include <span>

#include "orrery/sql/binder/expr.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

bool IsIntegerType(Oid type);
// If `e` compares two values that are ordered like their integers, the orders for which it is true (loops.h). Else 0.
unsigned IntegerComparison(const Expr& e);

// The value of `e` from those of its arguments, of which there is at least one. Null if no kernel applies.
VectorPtr TryKernel(const Expr& e, std::span<const VectorPtr> args);
// The same for `text = constant` and `text IN (constants)`, from the first argument alone.
VectorPtr TryTextMatch(const Expr& e, const VectorPtr& texts);
// The rows whose value is true.
Selection SelectTrue(const Vector& truth);

}  // namespace orrery::sql::columnar
