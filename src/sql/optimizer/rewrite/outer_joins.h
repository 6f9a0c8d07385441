// Outer joins below conditions that rows of NULLs do not pass: they need not make such rows.
#pragma once

#include "sql/optimizer/relations.h"
#include "sql/optimizer/rewrite/subquery_joins.h"

namespace orrery::sql::optimizer {

// What is left of a join below these conditions: an outer join may keep the rows of one side only, or be an inner join.
JoinType ReducedJoin(const Relation& join, const Conjuncts& conjuncts);

// All joins so, by the conditions above them, those of other joins included. Conditions stay where they are. Parts that
// do not change are shared with the result.
RelationPtr ReduceOuterJoins(const RelationPtr& root);

}  // namespace orrery::sql::optimizer
