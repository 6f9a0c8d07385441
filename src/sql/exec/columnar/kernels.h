// Typed kernels for the most common operators, casts and functions. A kernel never reports an error: where a result
// would overflow or an argument has another form, it declines, and the function's own code decides. Pure.
#pragma once

#include <span>

#include "orrery/sql/binder/expr.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

bool IsIntegerType(Oid type);
bool IsOrderedLikeWords(Oid type);
// An integer with the order of the float: NaN is the largest, and the zeros are equal.
int64_t OrderOfFloat(int64_t bits);
// If `e` compares two values that are ordered like their integers, the orders for which it is true (loops.h). Else 0.
unsigned IntegerComparison(const Expr& e);

// The value of `e` from those of its arguments, of which there is at least one. IN needs only the first. Null if no
// kernel applies.
VectorPtr TryKernel(const Expr& e, std::span<const VectorPtr> args);
// The rows whose value is true.
Selection SelectTrue(const Vector& truth);

}  // namespace orrery::sql::columnar
