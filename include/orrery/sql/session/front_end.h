// For front ends that translate their clients' commands into statements. These functions have no effect on a session
// that is not one of NewSessionManager.
#pragma once

#include "orrery/base/status.h"
#include "orrery/base/time.h"

namespace orrery::sql {

class ClientSession;

// From now on, the functions, operators and types of a prepared statement are the built-in ones, whatever a role has
// put on the search path. Triggers still use that path. While `is_removing` is true, the statements insert or update
// only to lock or count what they delete, so storage quotas do not apply. It must outlive the session's requests.
Status UseForCommands(ClientSession& session, const bool& is_removing);
// Zero if there is none.
Duration StatementTimeoutOf(const ClientSession& session);

}  // namespace orrery::sql
