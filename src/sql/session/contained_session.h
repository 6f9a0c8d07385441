// Runs each request of a session inside Contain(). After a failure, the session has rolled back its transaction and has
// an end_reason(), which it also returns for all further requests.
#pragma once

#include <memory>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class Session;

// Fails if a login trigger does.
StatusOr<std::unique_ptr<ClientSession>> NewContainedSession(std::unique_ptr<Session> session);

}  // namespace orrery::sql
