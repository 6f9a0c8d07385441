// Finds the columns of a bound statement that an index might serve. Pure.
#pragma once

#include <map>

#include "monitoring/advice/hypothetical_planner.h"
#include "orrery/sql/binder/bound_statement.h"

namespace orrery::monitoring {

// Precondition: the statement can be planned, which limits its depth.
std::map<DescriptorId, ColumnUses> FindColumnUses(const sql::BoundStatement& statement);

}  // namespace orrery::monitoring
