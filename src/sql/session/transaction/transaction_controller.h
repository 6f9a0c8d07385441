// TransactionController commits, rolls back and retries a session's transaction and manages its savepoints. It applies
// each outcome to everything transactional: KV, the catalog, settings, portals, advisory locks, notifications and
// deferred constraints. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <functional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class CurrentTransaction;
class CursorRunner;
class PortalSet;
class SessionLocks;
class SessionNames;
class SessionNotifications;
class SessionRoles;
class SessionSequences;
struct SessionState;
class StatementRunner;

class TransactionController {
 public:
  TransactionController(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                        SessionSequences& sequences, SessionLocks& locks, SessionNotifications& notifications,
                        PortalSet& portal_set, StatementRunner& runner, CursorRunner& cursors)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        names_(names),
        sequences_(sequences),
        locks_(locks),
        notifications_(notifications),
        portal_set_(portal_set),
        runner_(runner),
        cursors_(cursors) {}

  // BEGIN, COMMIT, ROLLBACK and the savepoint commands, but not two-phase commit.
  Status RunTransaction(const ParsedTransaction& node, ResultSink& sink);
  // The modes of BEGIN and SET TRANSACTION.
  Status ApplyModes(const std::vector<ParsedOption>& modes);
  // Applies a new transaction_timeout to the open transaction. A timer that is already running continues.
  void AdoptTransactionTimeout();
  // Runs `body` in the transaction. After a retryable error, restarts a single-statement transaction or a READ
  // COMMITTED statement, provided that `sink` has sent none of its output. Only for the outermost frame.
  Status WithRetries(Commit commit, ResultSink* sink, const std::function<Status(kv::Txn&)>& body);
  // Runs a schema change in the open transaction, in any frame. Undoes and repeats it, with its locks kept, whenever it
  // has locked something that is newer than its ChangeBasis. `catalog` is the transaction's.
  Status WithCurrentCatalog(CatalogTxn& catalog, ResultSink* sink, absl::FunctionRef<Status()> change);
  // Runs deferred checks and commits. The transaction has ended on return, even after an error.
  Status CommitTransaction();
  void Rollback();
  // After an error. A block becomes failed and is rolled back to its last savepoint; any other transaction ends.
  void Abort();
  // Before a commit: 0A000 if ON COMMIT DELETE ROWS would delete rows that another table still references.
  Status CheckOnCommit();
  // Commits in KV only. The caller then notifies the catalog and calls EndTransaction.
  Status CommitKv(kv::Txn& txn);
  // Rolls back in KV and the catalog, which releases what others may be waiting for. No portal may be running.
  void LeaveTransaction();
  // Resets the session's transactional state once the outcome is known.
  void EndTransaction(bool committed);

  // Commits a single-statement transaction from within WithRetries, which repeats the statement if that is needed.
  Status CommitStatement();
  // Savepoints, also for the exception blocks of routines. Release ends the one at that position and all later ones.
  void PushSavepoint(std::string name);
  Status RollBackToSavepoint(size_t position);
  void ReleaseSavepoint(size_t position);

 private:
  friend class StatementAttempt;

  Status RunSavepoint(const ParsedTransaction& node);
  SessionSavepoint NewSavepoint(std::string name, kv::SavepointUse use);
  Status RollBackTo(const runtime::Context& context, const SessionSavepoint& savepoint,
                    kv::SavepointUse use = kv::SavepointUse::kClient);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionSequences& sequences_;
  SessionLocks& locks_;
  SessionNotifications& notifications_;
  PortalSet& portal_set_;
  StatementRunner& runner_;
  CursorRunner& cursors_;
};

}  // namespace orrery::sql
