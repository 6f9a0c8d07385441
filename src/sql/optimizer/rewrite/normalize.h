// Normalize: the logical rewriting of a bound relation. It changes no result, only where work is done:
//   * filters sink to the lowest node that has their columns,
//   * `x IN (SELECT …)` and EXISTS over equalities become semi joins,
//   * inner joins are put in an order that starts from what the keys narrow most,
//   * right joins become left joins, and left joins inner ones where a filter above rejects the rows without a match.
#pragma once

#include "orrery/sql/binder/relation.h"

namespace orrery::sql::optimizer {

// The input tree is not changed; unchanged parts are shared with the result.
RelationPtr Normalize(const RelationPtr& root);

// How many rows a relation gives, roughly; there are no statistics, so keys and shapes decide.
double EstimateRows(const Relation& relation);
// The same for a join whose sides give so many.
double JoinedRows(const Relation& join, double left, double right);

}  // namespace orrery::sql::optimizer
