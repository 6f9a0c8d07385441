// Measures what the teams with a storage quota have stored.
#pragma once

#include "orrery/sql/session/session_manager.h"

namespace orrery::sql {

// Runs until the context ends. It does nothing while there is no such quota.
Status SurveyStorage(const runtime::Context& context, const SqlServices& services, Teams& teams);

}  // namespace orrery::sql
