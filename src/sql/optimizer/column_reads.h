// Finds the stored columns whose values a statement does not need, so that their large values are not fetched.
#pragma once

#include <vector>

#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql::optimizer {

// Returns PhysicalPlan::unread_columns for a query or data change. Views, policies and rules are already part of it.
std::vector<StoredColumn> FindUnreadColumns(const BoundNode& statement);

}  // namespace orrery::sql::optimizer
