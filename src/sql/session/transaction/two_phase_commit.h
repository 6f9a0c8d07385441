// TwoPhaseCommit runs PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED for one session. Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class CurrentTransaction;
class PortalSet;
class SessionCatalog;
class SessionLocks;
class SessionNotifications;
class SessionRoles;
struct SessionState;
class StatementRunner;
class TransactionController;

class TwoPhaseCommit {
 public:
  TwoPhaseCommit(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog,
                 SessionLocks& locks, SessionNotifications& notifications, PortalSet& portal_set,
                 StatementRunner& runner, TransactionController& controller)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        catalog_(catalog),
        locks_(locks),
        notifications_(notifications),
        portal_set_(portal_set),
        runner_(runner),
        controller_(controller) {}

  // The session's transaction is over, whatever this returns.
  Status Prepare(const std::string& identifier, ResultSink& sink);
  // COMMIT PREPARED, ROLLBACK PREPARED.
  Status End(const ParsedTransaction& node, ResultSink& sink);

 private:
  PreparedTransactions Records() const;
  Status CheckMayPrepare(const std::string& identifier);
  Status TryPrepare(const std::string& identifier);
  Status Note(std::string_view state, std::string& part, PreparedTransaction& record);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
  SessionLocks& locks_;
  SessionNotifications& notifications_;
  PortalSet& portal_set_;
  StatementRunner& runner_;
  TransactionController& controller_;
};

}  // namespace orrery::sql
