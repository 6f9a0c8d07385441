// StatementRunner executes a plan once, in a new StatementFrame, and then enforces foreign keys. It is re-entrant. It
// never retries and never ends the session's transaction: StatementDispatcher and TransactionController do that, for
// the outermost statement only. It belongs to one session; the objects passed to the constructor must outlive it. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class CurrentTransaction;
class PortalSet;
class PrivilegeChecker;
class SessionAudit;
class SessionCatalog;
class SessionNotifications;
class SessionRoles;
struct SessionState;
class StatementCompiler;

class ForeignKeyEnforcer;

// A query or data-modifying statement that runs as a part of another statement.
struct NestedStatement {
  std::string_view text;
  std::span<const Oid> parameter_types;
  std::span<const Datum> parameters;
};

// PostgreSQL fetches the rows of a FOR loop in portions of these sizes.
inline constexpr uint64_t kFirstLoopRows = 10, kLoopRows = 50;

// How a routine wants its statement to run.
struct RunLimits {
  uint64_t rows = 0;              // a query stops after that many; 0: never
  uint32_t own_writes_up_to = 0;  // as in ExecEnv
  bool feeds_loop = false;        // it may be left early, so few rows are computed ahead
};

class StatementRunner {
 public:
  StatementRunner(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog,
                  PrivilegeChecker& privileges, SessionNotifications& notifications, PortalSet& portal_set,
                  StatementCompiler& compiler, SessionAudit& audit)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        catalog_(catalog),
        privileges_(privileges),
        notifications_(notifications),
        portal_set_(portal_set),
        compiler_(compiler),
        audit_(audit) {}

  // `txn` may be null for a read. With Commit::kWithStatement, a write by key may carry the KV commit, which `result`
  // reports.
  Status RunPlanOnce(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit, kv::Txn* txn,
                     RowSink& sink, RunResult& result, const RunLimits& limits = {});
  // Calls `plan`, which creates and runs an Execution with `env`, between the triggers of the statement, and enforces
  // foreign keys.
  Status RunWithTriggers(const CompiledStatement& compiled, ExecEnv& env, absl::FunctionRef<Status()> plan);
  // Compiles and runs the statement in the open KV transaction, as a new KV statement. The caller checks privileges, if
  // they apply, and enforces the key changes that `options.foreign_keys` receives.
  Status RunNested(const NestedStatement& statement, const FrameOptions& options, RowSink& sink);
  // Starts a statement in the current frame, for callers that drive an Execution themselves.
  ExecEnv MakeEnv(std::span<const Datum> parameters, kv::Txn* txn, MemoryAccount& memory);
  // The session's data for system views; null if `uses` has none.
  std::unique_ptr<VirtualContext> NewVirtualContext(const std::vector<TableUse>& uses);
  ForeignKeyEnforcer foreign_keys();
  // Reports changed rows, which may trigger an automatic ANALYZE.
  void NoteChanges(const PhysicalPlan& plan, uint64_t rows) const;
  ExecutablePlanPtr PlanFor(const CompiledStatement& compiled, std::span<const Datum> parameters);

 private:
  Status RunRules(std::span<const CompiledStatementPtr> commands, const ExecEnv& env);
  ExecEnv MakeFrameEnv(std::span<const Datum> parameters, kv::Txn* txn);
  StatusOr<std::vector<IndexFaultRow>> FindFaultsOfIndexes();
  StatusOr<std::vector<PreparedTransactionRow>> ListPreparedTransactions();

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
  PrivilegeChecker& privileges_;
  SessionNotifications& notifications_;
  PortalSet& portal_set_;
  StatementCompiler& compiler_;
  SessionAudit& audit_;
};

}  // namespace orrery::sql
