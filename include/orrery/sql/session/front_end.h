// For the front ends that connect clients to sessions. These functions have no effect on a session that is not one of
// NewSessionManager.
#pragma once

#include "orrery/base/status.h"
#include "orrery/base/time.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class TerminableSession : public ClientSession {
 public:
  virtual runtime::Context OutputContext() const = 0;
};

// From now on, the functions, operators and types of a prepared statement are the built-in ones, whatever a role has
// put on the search path. Triggers still use that path. While `is_removing` is true, the statements insert or update
// only to lock or count what they delete, so storage quotas do not apply. It must outlive the session's requests.
Status UseForCommands(ClientSession& session, const bool& is_removing);
// Replaces `context` in a wait for the client to read. It ends when the session is terminated or its transaction times
// out, so that such a client cannot keep its locks.
inline runtime::Context OutputContextOf(const ClientSession* session, const runtime::Context& context) {
  const auto* const terminable = dynamic_cast<const TerminableSession*>(session);
  return terminable != nullptr ? terminable->OutputContext() : context;
}
// Zero if there is none.
Duration StatementTimeoutOf(const ClientSession& session);

}  // namespace orrery::sql
