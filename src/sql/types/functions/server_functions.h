// pg_postmaster_start_time, inet_client_addr, pg_blocking_pids and their kind.
#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

void RegisterServerFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
