// The task that looks at tables again once many of their rows have changed, as PostgreSQL's autovacuum does.
#pragma once

#include "orrery/runtime/context.h"
#include "orrery/sql/session/session_manager.h"

namespace orrery::sql {

// Until the context ends. Precondition: services.statistics.
Status KeepStatistics(const runtime::Context& context, const SqlServices& services, SessionFactory& sessions,
                      Duration period);

}  // namespace orrery::sql
