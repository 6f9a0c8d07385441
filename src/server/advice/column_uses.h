// Finds the columns of a bound statement that an index might serve. Pure.
#pragma once

#include <map>

#include "orrery/sql/binder/bound_statement.h"
#include "server/advice/hypothetical_planner.h"

namespace orrery::server {

// Precondition: the statement can be planned, which limits its depth.
std::map<DescriptorId, ColumnUses> FindColumnUses(const sql::BoundStatement& statement);

}  // namespace orrery::server
