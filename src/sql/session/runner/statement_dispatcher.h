// StatementDispatcher runs a client's compiled statement as the outermost statement. It passes utility statements, DDL
// and COPY to their runners. For a plan, it decides whether a transaction is needed, retries, and commits a
// single-statement transaction. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <span>

#include "orrery/base/status_or.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/portals/portal.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class CopyRunner;
class CurrentRow;
class CurrentTransaction;
class CursorRunner;
class PortalSet;
class SchemaChangeRunner;
class SessionCatalog;
class SessionLocks;
class SessionSequences;
struct SessionState;
class StatementCompiler;
class StatementRunner;
class TransactionController;
class UtilityRunner;

class StatementDispatcher {
 public:
  StatementDispatcher(SessionState& state, CurrentTransaction& transaction, SessionCatalog& catalog,
                      SessionSequences& sequences, SessionLocks& locks, PortalSet& portal_set, CurrentRow& current_row,
                      StatementCompiler& compiler, StatementRunner& runner, CursorRunner& cursors,
                      TransactionController& controller, UtilityRunner& utility, SchemaChangeRunner& schema_changes,
                      CopyRunner& copy)
      : state_(state),
        transaction_(transaction),
        catalog_(catalog),

        sequences_(sequences),
        locks_(locks),
        portal_set_(portal_set),
        current_row_(current_row),
        compiler_(compiler),
        runner_(runner),
        cursors_(cursors),
        controller_(controller),
        utility_(utility),
        schema_changes_(schema_changes),
        copy_(copy) {}

  // Sends the rows and the command tag, unless it starts a COPY FROM.
  StatusOr<Progress> RunCompiled(const CompiledStatementPtr& compiled, std::span<const Datum> parameters,
                                 const FormatCodes& formats, Commit commit, ResultSink& sink);
  // Runs a statement that cannot be suspended to completion, stores its rows, and sends the first `row_limit`.
  StatusOr<Progress> RunInPortions(Portal& started, uint64_t row_limit, Commit commit, ResultSink& sink);

 private:
  Status RunAttempt(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                    ResultSink& sink, RunResult& result);
  Status RunPlan(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit, ResultSink& sink,
                 RunResult& result);
  bool NeedsNoTransaction(const PhysicalPlan& plan, bool alone) const;
  Status RunWithoutTransaction(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                               ResultSink& sink, RunResult& result);
  // Plans the query again, because its tables may have been different at that time.
  Status RunAsOf(const CompiledStatement& compiled, std::span<const Datum> parameters, ResultSink& sink,
                 RunResult& result);
  Status RunExplain(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                    ResultSink& sink);
  StatusOr<Progress> RunExecute(const CompiledStatement& execute, const FormatCodes& formats, Commit commit,
                                ResultSink& sink);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionCatalog& catalog_;
  SessionSequences& sequences_;
  SessionLocks& locks_;
  PortalSet& portal_set_;
  CurrentRow& current_row_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
  CursorRunner& cursors_;
  TransactionController& controller_;
  UtilityRunner& utility_;
  SchemaChangeRunner& schema_changes_;
  CopyRunner& copy_;
  const CompiledStatement* last_large_ = nullptr;  // its result could not be held; only compared, as a hint
};

}  // namespace orrery::sql
