// The search for join orders and methods. A greedy pass finds a first plan. Dynamic programming over connected sets of
// leaves then improves on it, for as long as that plan's cost justifies.
#pragma once

#include "sql/optimizer/search/join_graph.h"
#include "sql/optimizer/search/path.h"

namespace orrery::sql::optimizer {

// Precondition: StartsJoins(*root).
Candidates PlanJoins(Planner& planner, const RelationPtr& root, const Goal& goal);

}  // namespace orrery::sql::optimizer
