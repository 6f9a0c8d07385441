// The entry point for schema changes.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// Runs the command with the class of its family. Precondition: the scope has a KV transaction.
Status DispatchDdl(const DdlContext& ddl, const DdlCommand& command);

}  // namespace orrery::sql
