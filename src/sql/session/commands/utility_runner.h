// UtilityRunner runs the statements that have no plan and are not schema changes, such as transaction control, SET,
// PREPARE, cursor commands, LOCK TABLE and DISCARD. It belongs to one session; the objects passed to the constructor
// must outlive it. Not thread-safe.
#pragma once

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class AbsentObjects;
class CurrentTransaction;
class CursorRunner;
class ExtensionCommands;
class PortalSet;
class SessionCatalog;
class SessionLocks;
class SessionNames;
class SessionNotifications;
class SessionRoles;
class SessionSequences;
struct SessionState;
class SettingCommands;
class StatementCompiler;
class StatementRunner;
class TableAnalyzer;
class TransactionController;
class TriggerCommands;
class TwoPhaseCommit;

class UtilityRunner {
 public:
  UtilityRunner(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                SessionCatalog& catalog, SessionSequences& sequences, SessionLocks& locks,
                SessionNotifications& notifications, PortalSet& portal_set, StatementCompiler& compiler,
                StatementRunner& runner, CursorRunner& cursors, TransactionController& controller,
                TwoPhaseCommit& two_phase, TableAnalyzer& analyzer, ExtensionCommands& extensions,
                TriggerCommands& triggers, AbsentObjects& absent_objects, SettingCommands& setting_commands)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        names_(names),
        catalog_(catalog),
        sequences_(sequences),
        locks_(locks),
        notifications_(notifications),
        portal_set_(portal_set),
        compiler_(compiler),
        runner_(runner),
        cursors_(cursors),
        controller_(controller),
        two_phase_(two_phase),
        analyzer_(analyzer),
        extensions_(extensions),
        triggers_(triggers),
        absent_objects_(absent_objects),
        setting_commands_(setting_commands) {}

  // Any such statement except EXECUTE. Sends the command tag.
  StatusOr<Progress> RunUtility(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                                ResultSink& sink);

 private:
  Status RunTransactionCommand(const ParsedTransaction& node, ResultSink& sink);
  Status RunPrepare(const ParsedPrepare& node);
  Status RunDiscard(const ParsedDiscard& node, ResultSink& sink);
  Status DiscardTemporary(ResultSink& sink);
  Status DropTemporaryRelations();
  Status RunSessionStatement(const SessionStatement& statement, ResultSink& sink);
  // Locks the tables and views that a view reads, recursively.
  Status LockRelationsOf(const TablePtr& view, TableLockMode mode);
  Status RunLockTables(const LockTables& node, ResultSink& sink);
  Status SetConstraints(const ParsedSetConstraints& node, ResultSink& sink);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionCatalog& catalog_;
  SessionSequences& sequences_;
  SessionLocks& locks_;
  SessionNotifications& notifications_;
  PortalSet& portal_set_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
  CursorRunner& cursors_;
  TransactionController& controller_;
  TwoPhaseCommit& two_phase_;
  TableAnalyzer& analyzer_;
  ExtensionCommands& extensions_;
  TriggerCommands& triggers_;
  AbsentObjects& absent_objects_;
  SettingCommands& setting_commands_;
};

}  // namespace orrery::sql
