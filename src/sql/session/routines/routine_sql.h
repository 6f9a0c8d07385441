// RoutineSql compiles and runs the SQL inside routines, with the session's components. Not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "sql/session/portals/current_row.h"
#include "sql/session/portals/cursor_runner.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/retained_memory.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_dispatcher.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

// They must outlive whatever holds the references.
struct SessionParts {
  SessionState& state;
  CurrentTransaction& transaction;
  SessionRoles& roles;
  SessionNames& names;
  SessionCatalog& catalog;
  PrivilegeChecker& privileges;
  PortalSet& portals;
  CurrentRow& current_row;
  StatementCompiler& compiler;
  StatementRunner& runner;
  CursorRunner& cursors;
  TransactionController& controller;
  StatementDispatcher& dispatcher;
  SessionAudit& audit;
};

// The plan of one statement in a routine's body, and when it was last found to be valid.
struct RoutinePlan {
  CompiledStatementPtr compiled;
  RetainedMemory::Charge charge;
  uint64_t epoch = 0;
  uint64_t settings = 0;  // Settings::Hot::changes
  RoleId role = 0;
  bool has_built_in_names = false;  // see FrameOptions
};

// A statement that is ready to run.
struct RoutineQuery {
  CompiledStatementPtr compiled;
  absl::InlinedVector<Datum, 4> parameters = {};
  const VariableSource* variables = nullptr;  // for CREATE TABLE AS
  bool is_volatile = true;                    // the routine: the statement has a snapshot of its own, and may write
  uint64_t rows_max = 0;                      // a query may stop after that many rows; 0: never
  bool runs_loop = false;                     // the receiver of its rows runs other statements
};

class RoutineSql {
 public:
  using TakeRow = absl::FunctionRef<Status(std::span<const Datum>)>;
  explicit RoutineSql(const SessionParts& parts) : parts_(parts) {}
  const SessionParts& parts() const { return parts_; }

  // Plans stay valid while the epoch and the settings are unchanged. Enter precedes each outermost routine, and
  // Invalidate follows whatever may have changed the catalog.
  Status Enter();
  void Invalidate();
  uint64_t epoch() const { return epoch_; }
  bool IsChecked(const RoutinePlan& plan) const {
    return plan.epoch == epoch_ && plan.settings == parts_.state.settings.hot().changes;
  }
  // Compiles the statement unless the plan is still valid, and checks privileges.
  Status Prepare(const std::shared_ptr<const ParsedStatement>& parsed, const VariableSource* variables,
                 std::span<const Oid> types, RoutinePlan& plan);
  // True once after many plans could not be charged. The caller then drops the plans that it has cached.
  bool TakeExcessOfPlans();

  // Returns the number of rows returned or changed.
  StatusOr<uint64_t> Run(const RoutineQuery& query, TakeRow take);
  Status OpenCursor(const ParsedDeclareCursor& cursor, const RoutineQuery& query);
  // For a statement other than SELECT, which cannot be suspended: runs it, and stores its rows.
  Status OpenStoredCursor(const ParsedDeclareCursor& cursor, const RoutineQuery& query);
  StatusOr<uint64_t> Fetch(const ParsedFetch& fetch, TakeRow take);
  std::string NewCursorName();
  // As a PL/pgSQL assignment does. The result owns its bytes.
  Status Convert(Datum& value, Type from, Type to);

  // Returns the savepoint's position.
  StatusOr<size_t> BeginBlock();
  Status RollBackBlock(size_t position);
  Status EndTransaction(const ParsedTransaction& how);
  Status Notify(const ClientNotice& notice);

  // Counts the statements so far that may have changed data. A routine reports its end with the count at its start.
  uint64_t changes_run() const { return changes_run_; }
  void NoteOutcome(const Status& outcome, uint64_t changes_before);

 private:
  // Calls `step` with the enclosing statement suspended. A null `statement` may read and write anything.
  Status Nested(const CompiledStatement* statement, absl::FunctionRef<Status()> step);
  // The own writes that a stable routine sees, as in ExecEnv.
  uint32_t CallersOwnWrites() const;
  Status Evaluate(const RoutineQuery& query, TakeRow take);
  StatusOr<uint64_t> RunPlan(const RoutineQuery& query, TakeRow take);
  StatusOr<uint64_t> RunUtility(const RoutineQuery& query, TakeRow take);

  const SessionParts parts_;
  const StatementHooks* suspended_ = nullptr;  // the statement around the innermost call of Nested
  uint64_t changes_run_ = 0;
  uint64_t epoch_ = 1;
  std::tuple<uint64_t, uint64_t, size_t, TimestampUs> entered_;  // identifies the statement of the last Enter
  AccessPtr access_;                                             // for which the conversions were bound
  std::map<std::tuple<Oid, Oid, int32_t>, ExprPtr> conversions_;
  uint64_t uncharged_plan_bytes_ = 0;
  uint64_t cursor_count_ = 0;
  TimestampUs notified_statement_ = 0;  // the start of the last statement that had notices
  size_t undelivered_bytes_ = 0;
};

// The error with one more line of context. Its position, which is not one in the client's query, is removed.
Status WithContext(const Status& error, const std::string& line);

}  // namespace orrery::sql
