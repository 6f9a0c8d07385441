// Operators that rely on the order of their inputs to return rows early and to hold few of them.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "sql/exec/operator.h"

namespace orrery::sql {

// Cuts `input` into segments, never between rows with equal `keys`, and runs a blocking operator on each segment. This
// makes a sort incremental and lets aggregates and windows stream. `make` creates that operator from its input.
// Without keys, the whole input is one segment. `keys` must outlive the operator.
OperatorPtr MakeSegmented(std::span<const SortKey> keys, OperatorPtr input,
                          const std::function<OperatorPtr(OperatorPtr)>& make);
OperatorPtr MakeMergeAppend(const PhysicalSetOperation& node, std::vector<OperatorPtr> inputs);
OperatorPtr MakeMergeJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right);

}  // namespace orrery::sql
