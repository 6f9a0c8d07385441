#pragma once

#include "sql/exec/operator.h"

namespace orrery::sql {

// A hash join that makes no more of a virtual table than it looks for, where it can.
OperatorPtr MakeJoinOf(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right);

}  // namespace orrery::sql
