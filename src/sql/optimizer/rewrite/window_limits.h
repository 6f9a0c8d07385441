// An upper bound on row_number() or rank() is a LIMIT, so the window can stop early.
//
// Counter-examples: with PARTITION BY the numbers start again, and any number of rows can have a small dense_rank().
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// The window, or a limit above it that keeps all rows that can pass the conjuncts. These must still be tested.
RelationPtr WithWindowLimit(const RelationPtr& window, const Conjuncts& conjuncts);

}  // namespace orrery::sql::optimizer
