// StatementCompiler turns text into a CompiledStatement. It looks up and fills the node's plan cache, revalidates plans
// against the catalog, and creates every Binder of the session. It belongs to one session; the objects passed to the
// constructor must outlive it. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/session_prepared_call.h"

namespace orrery::sql {

class CurrentTransaction;
class PortalSet;
class PrivilegeChecker;
class SessionCatalog;
class SessionNames;
class SessionRoles;
struct Prepared;
struct SessionState;

enum class BindAs : uint8_t {
  kServer,              // stored definitions and internal queries: no row security
  kUser,                // a query inside DDL, for the effective role
  kUserWithStatistics,  // a statement to be planned, for the effective role
};

// What an EXECUTE may run. A routine or an outer command has not checked the statement, which may end its transaction.
enum class Callable : uint8_t {
  kPreparable,  // the kinds of statements that PREPARE accepts
  kAny,         // also those that only a Parse message can prepare
};

class StatementCompiler {
 public:
  StatementCompiler(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                    SessionCatalog& catalog, PrivilegeChecker& privileges, PortalSet& portal_set)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        names_(names),
        catalog_(catalog),
        privileges_(privileges),
        portal_set_(portal_set) {}

  // One statement, from the plan cache if possible. `declared` has the declared parameter types.
  StatusOr<CompiledStatementPtr> CompileText(std::string_view text, std::span<const Oid> declared);
  // Always compiles, and caches the plan under `text`. Honours the statement's AS OF SYSTEM TIME clause.
  StatusOr<CompiledStatementPtr> CompileParsed(std::shared_ptr<const ParsedStatement> parsed, std::string_view text,
                                               std::span<const Oid> declared, const ResolvedNames* resolved = nullptr);
  using Binding = StatusOr<BoundStatement>;
  // As CompileParsed, but at the transaction's current read timestamp. `earlier` is an outdated binding of `parsed`.
  StatusOr<CompiledStatementPtr> CompileHere(std::shared_ptr<const ParsedStatement> parsed, std::string_view text,
                                             std::span<const Oid> declared, const ResolvedNames* resolved = nullptr,
                                             const Binding* earlier = nullptr);
  // Recompiles the statement if anything it depends on has changed. 0A000 if its result type changes.
  Status Revalidate(CompiledStatementPtr& compiled);
  // The same, and charges the session for the new plan.
  Status Revalidate(Prepared& prepared);
  // Reports the errors that need no row: those of constants, and missing privileges.
  Status CheckStart(const CompiledStatement& compiled, std::span<const Datum> parameters);
  // Applies the constraints of domains to the values of a Bind message, even if no row will use them.
  Status CheckParameters(const CompiledStatement& compiled, std::span<const Datum> parameters);
  // The plan to run for these values: the generic one, or a custom one as plan_cache_mode allows.
  ExecutablePlanPtr PlanFor(const CompiledStatement& compiled, std::span<const Datum> parameters);
  PlanKey KeyOf(std::string_view text, std::span<const Oid> declared);
  // Null if no plan is cached. The caller must check the result with IsStillValid.
  CompiledStatementPtr FindPlan(const PlanKey& key);
  // Whether a cached plan is valid for the effective role and the current catalog.
  bool IsStillValid(const CompiledStatement& compiled);
  // Changes whenever table statistics do; 0 if there are none.
  uint64_t StatisticsVersion() const;
  // Revalidates the prepared statement and evaluates the arguments. 26000 if there is no such statement.
  StatusOr<PreparedCall> BindCall(const ParsedExecute& execute, Callable callable = Callable::kPreparable);
  // Decodes a Bind parameter or a binary COPY field into a value that owns its bytes. If a text is invalid, `shown`
  // receives its rendering for the error context.
  StatusOr<Datum> ReadParameter(Type type, std::string_view bytes, bool is_text, std::string* shown = nullptr) const;
  BinderOptions OptionsFor(BindAs as);
  Binder NewBinder(BindAs as);

 private:
  Status PlanRules(CompiledStatement& compiled);
  // Of DECLARE, CREATE TABLE AS and SELECT INTO, which are bound again when they run. Empty for other statements.
  StatusOr<std::vector<Type>> ParametersOfInnerQuery(const ParsedStatement& parsed, std::span<const Oid> declared);
  StatusOr<PhysicalPlanPtr> Plan(const BoundStatement& bound, std::string_view text, std::span<const Datum> parameters);
  bool IsUsable(const CompiledStatement& compiled);
  bool IsPlannedByLatest(const CompiledStatement& compiled) const;
  StatusOr<bool> IsOutdated(const Access& before, const Binding& bound, const Binding* earlier);
  bool HasNewExtensions(const Status& error);
  std::vector<ResultColumn> UtilityColumns(const ParsedNode& node) const;
  void KeepIfCurrent(std::string_view text, std::span<const Oid> declared, const CompiledStatementPtr& compiled);
  PlanKey KeyOfRole(PlanKey key) const;
  void KeepPlan(const PlanKey& key, const CompiledStatementPtr& compiled);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionCatalog& catalog_;
  PrivilegeChecker& privileges_;
  PortalSet& portal_set_;
};

}  // namespace orrery::sql
