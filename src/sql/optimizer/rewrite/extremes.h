// `min(x)` is `(SELECT x … WHERE x IS NOT NULL ORDER BY x LIMIT 1)`, which an index can answer with one entry. The
// planner compares the costs of both forms.
//
// Counter-example: an input with a volatile function or a lock must be read once, and completely.
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// A projection of one such subquery for each call of the aggregation; null if it has groups or other aggregates.
RelationPtr ExtremesAsSubqueries(const Relation& aggregation);

}  // namespace orrery::sql::optimizer
