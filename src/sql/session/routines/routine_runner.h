// Runs a session's functions, procedures, DO blocks and triggers (docs/design/routines.md).
#pragma once

#include <memory>

#include "sql/session/routines/routine_host.h"
#include "sql/session/routines/routine_sql.h"

namespace orrery::sql {

std::unique_ptr<RoutineHost> NewRoutineRunner(const SessionParts& parts);

}  // namespace orrery::sql
