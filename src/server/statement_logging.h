// The lines of the node's log that log_statement and log_duration ask for.
#pragma once

#include "orrery/observability/log.h"
#include "orrery/sql/session/session_manager.h"

namespace orrery::server {

void LogStatement(observability::Logger& log, const sql::LoggedStatement& logged);

}  // namespace orrery::server
