// The scan of a vector index (PhysicalScan::nearest, docs/design/vector_search.md).
#pragma once

#include "sql/exec/operator.h"

namespace orrery::sql {

OperatorPtr MakeNearestScan(const PhysicalScan& node, const IndexAccess& access);

}  // namespace orrery::sql
