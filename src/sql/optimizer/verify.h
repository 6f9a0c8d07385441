// VerifyPlan: whether a physical plan is one that sql/exec can run. The executor trusts plans: it reads slots,
// subplans and expressions without looking. A fault of the binder or the optimizer therefore ends here, as an error
// of its statement. Pure and thread-safe.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql::optimizer {

// XX000 with the broken rule, if
//   * an expression or input that the executor needs is missing, or a list has the wrong length,
//   * a slot, parameter, variable, subplan or column is outside of what there is at its place,
//   * a value's type is represented otherwise than its reader takes it (Datum::Kind).
// As it visits every expression, it also finds PhysicalPlan::row_by_row, unless that argument is null.
using NodeSet = std::unordered_set<const PhysicalNode*>;
Status VerifyPlan(const PhysicalPlan& plan, NodeSet* row_by_row = nullptr);

}  // namespace orrery::sql::optimizer
