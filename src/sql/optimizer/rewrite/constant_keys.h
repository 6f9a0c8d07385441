// Sorting and DISTINCT ignore columns that are the same in all rows, so that an index can provide the rest of the
// order.
//
// Counter-example: random() reads no column, but varies.
#pragma once

#include <vector>

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

std::vector<SortKey> VaryingSortKeys(const Relation& sort);
// DISTINCT over a projection, by the columns that vary; the others are added above. Null if all vary.
RelationPtr DistinctByVarying(const Relation& distinct);

}  // namespace orrery::sql::optimizer
