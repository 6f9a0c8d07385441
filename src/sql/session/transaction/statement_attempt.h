// StatementAttempt marks the session's state before a statement that may run again, and restores it for the next run
// (T24). The caller rolls back in KV and rewinds the output. Attempts nest. Not thread-safe.
#pragma once

#include <cstddef>
#include <vector>

#include "orrery/base/status.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"

namespace orrery::sql {

class TransactionController;

class StatementAttempt {
 public:
  explicit StatementAttempt(TransactionController& controller);

  // False once the run has moved or closed an older cursor.
  bool MayUndo() const { return portals_.may_restore(); }
  // `cause` is the error of the run, if it had one. Precondition: MayUndo().
  void Undo(const Status& cause);

 private:
  TransactionController& controller_;
  const size_t catalog_changes_;
  const DeferredKeys::Savepoint deferred_;
  const SessionNotifications::Savepoint notifications_;
  const size_t key_moves_;
  const std::vector<OpenLargeObject> large_objects_;
  const bool read_only_;
  const size_t notes_;
  PortalSet::Mark portals_;
  const SessionLocks::Statement locks_;
  SessionSequences::Mark sequences_;
  Settings::Attempt settings_;
};

}  // namespace orrery::sql
