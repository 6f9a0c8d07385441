// The xmin of a row is a hash. A statement that orders it, or compares it with a transaction ID, would silently return
// other rows than in PostgreSQL, and is therefore refused.
#pragma once

#include "sql/binder/bind_context.h"

namespace orrery::sql {

// Follows the xmin columns of `context` through casts, arithmetic, subqueries and set operations. Returns 0A000 for the
// first such use.
Status CheckRowVersionUses(const BindContext& context, const BoundNode& statement);

}  // namespace orrery::sql
