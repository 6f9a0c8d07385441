// The parts of CREATE and ALTER TEXT SEARCH CONFIGURATION that routines do not share.
#pragma once

#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

Status DefineSearchConfiguration(const DdlContext& ddl, const Access& access, const CreateRoutine& create,
                                 RoutineDescriptor& configuration);
Status ChangeSearchMappings(const DdlContext& ddl, const Access& access, const ParsedMappingChange& change,
                            RoutineDescriptor& configuration);

}  // namespace orrery::sql
