// Creates, alters and drops routines and triggers.
#pragma once

#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

Status RunRoutineCommand(const DdlContext& ddl, const RoutineCommand& command);
// For RunRoutineCommand.
Status RunTriggerCommand(const DdlContext& ddl, const RoutineCommand& command);

}  // namespace orrery::sql
