// Kernels for strings and jsonb, with constants for all arguments but the first. They decline like the others
// (kernels.h). Pure.
#pragma once

#include "orrery/sql/binder/expr.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

// The value of `e` from that of its first argument: =, <> and IN, LIKE, starts_with, left, substr and length.
VectorPtr TryTextKernel(const Expr& e, const VectorPtr& texts);

// Whether it is -> or ->> on jsonb with a constant key.
bool IsJsonbField(const Expr& e);
// The value of a chain of these from the documents at its start. The parts in between are not copied.
VectorPtr JsonbFields(const Expr& e, const Vector& documents);

}  // namespace orrery::sql::columnar
