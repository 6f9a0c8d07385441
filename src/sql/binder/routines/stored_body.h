// Converts a RETURN or BEGIN ATOMIC body to its stored form (catalog/stored_statements.h).
#pragma once

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/catalog/routines.h"

namespace orrery::sql {

// Sets the routine's `statements` and its dependencies. A body with a construct that has no stored form is left as it
// is. Precondition: the body binds with `options`, whose variables are kParameter expressions with their indexes.
Status StoreBodyByIds(const BinderOptions& options, const runtime::Context& context, RoutineDescriptor& routine);

}  // namespace orrery::sql
