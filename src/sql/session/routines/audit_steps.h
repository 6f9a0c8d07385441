// Runs orrery.audit_step() (sql/session/audit_step.h). It needs a session because indexes may call routines.
#pragma once

#include <string>
#include <string_view>

#include "sql/session/routines/routine_sql.h"

namespace orrery::sql {

// The argument and the result are encoded AuditSteps. The caller has checked for a superuser.
StatusOr<std::string> RunAuditStep(const SessionParts& parts, std::string_view encoded);

}  // namespace orrery::sql
