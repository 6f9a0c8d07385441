// Chooses the parts of a plan that run in column batches: a columnar scan, and the filters, projections, hash joins,
// aggregates, sorts and windows above it. Row operators do the rest, and the two kinds can alternate.
#pragma once

#include "sql/exec/operator.h"

namespace orrery::sql::columnar {

// Null if the node needs its row operator.
OperatorPtr TryBuild(const PhysicalNode& node, OperatorBuilder& builder);

// If only the first rows of the sort are needed, its input drops most others where it is computed.
OperatorPtr BuildSortInput(const PhysicalSort& sort, OperatorBuilder& builder);

}  // namespace orrery::sql::columnar
