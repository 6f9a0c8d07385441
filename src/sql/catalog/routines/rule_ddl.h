// Rules are changed with the descriptor of their relation, which the caller has locked.
#pragma once

#include <string>

#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// CREATE, ALTER, COMMENT ON and DROP RULE.
Status RunRuleCommand(const DdlContext& ddl, const RoutineCommand& command, const TablePtr& relation);

// Returns 42704 if there is none.
StatusOr<RuleDescriptor*> FindRuleOf(TableDescriptor& relation, const std::string& name);

}  // namespace orrery::sql
