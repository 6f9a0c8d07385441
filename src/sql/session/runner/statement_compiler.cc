#include "sql/session/runner/statement_compiler.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <ranges>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/status_or.h"
#include "orrery/base/task_state.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/optimizer/cached_part.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/fingerprint.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/online/online_change.h"
#include "sql/session/portals/current_row.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/cached_scans.h"
#include "sql/session/runner/custom_plans.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/session_prepared_call.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/stats/session_statement_log.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

// The statement whose plan is wanted, inside COPY and EXPLAIN too; null for DDL.
const BoundStatement* Plannable(const BoundStatement& bound) {
  if (const auto* copy = std::get_if<BoundCopy>(&bound.node)) return copy->statement.get();
  if (const auto* explain = std::get_if<BoundExplain>(&bound.node)) return Plannable(*explain->statement);
  if (std::holds_alternative<BoundDdl>(bound.node) || std::holds_alternative<BoundUtility>(bound.node)) return nullptr;
  return &bound;
}

std::shared_ptr<CustomPlans> NewCustomPlans(const PhysicalPlan& generic, std::shared_ptr<const BoundStatement> bound) {
  const bool varies = !generic.probes.empty() || generic.has_columnar_scans;
  return generic.direct || !varies ? nullptr : std::make_shared<CustomPlans>(std::move(bound));
}

struct PlanRequest {
  const BoundStatement& bound;
  std::string_view text;
  std::span<const Datum> parameters;
  CachedPart cached_part = nullptr;
};

StatusOr<PhysicalPlanPtr> PlanInSession(SessionState& state, const CurrentTransaction& transaction,
                                        const FunctionCatalog& functions, const PlanRequest& request) {
  FormatContext format = state.eval.format;
  format.session = nullptr;  // probes keep a copy, which other sessions use
  format.transaction_time = state.WallNow();
  const auto& count_nodes = state.shared.services.node_count;
  const size_t nodes = count_nodes ? std::max<size_t>(1, count_nodes()) : 1;
  const QueryEngine* const engine = state.workspace.engine;
  PlannerControls controls = state.settings.hot().planner;
  if (transaction.is_cut_off()) controls.columnar = PlannerControls::Columnar::kNever;  // fragments need leaseholders
  const auto check = [&state] {
    RETURN_IF_ERROR(CheckWork());
    return state.context.Check();
  };
  return OptimizeForCache(request.bound,
                          {.functions = functions,
                           .controls = controls,
                           .text = request.text,
                           .parameters = request.parameters,
                           .format = &format,
                           .remote_part = 1 - 1 / double(nodes),
                           .column_cache_bytes = engine != nullptr ? nodes * engine->column_bytes_max() : 0,
                           .check = check},
                          request.cached_part);
}

// One row without columns.
StatusOr<PhysicalPlanPtr> PlanNothing(const FunctionCatalog& functions) {
  BoundStatement nothing;
  const auto row = std::make_shared<Relation>();
  row->rows.emplace_back();
  nothing.node = BoundQuery{.root = row, .result = {}};
  return Optimize(nothing, {.functions = functions});
}

// The value of CompiledStatement::declared; empty if planning added no type modifiers.
std::vector<ResultColumn> Declared(std::vector<ResultColumn> columns) {
  const auto is_planned = [](const ResultColumn& column) { return column.declared_modifier.has_value(); };
  if (std::none_of(columns.begin(), columns.end(), is_planned)) return {};
  for (ResultColumn& column : columns) column.type.typmod = column.declared_modifier.value_or(column.type.typmod);
  return columns;
}

std::shared_ptr<CompiledStatement> NewCompiledStatement(const std::shared_ptr<const ParsedStatement>& parsed,
                                                        std::string_view text) {
  auto compiled = std::make_shared<CompiledStatement>();
  compiled->parsed = parsed;
  compiled->text = text;
  compiled->query_id = Fingerprint(text);
  compiled->command = CommandName(parsed->node);
  return compiled;
}

void CopyProperties(const BoundStatement& bound, CompiledStatement& out) {
  out.uses = bound.uses;
  for (const TableUse& use : bound.uses) {  // the same text may name the tables of another schema
    if (use.table) out.query_id += use.table->id().value() * 0x9e3779b97f4a7c15;
  }
  out.privileges = bound.privileges;
  out.functions = bound.functions;
  out.made_for = bound.made_for;
  out.names_types = bound.names_types;
  out.resolved = bound.resolved;
  out.result = bound.result();
  out.declared = Declared(out.result);
}

// Returns true if the statement needs no plan.
bool TakeExpressions(const BoundStatement& bound, const VariableSource* variables, CompiledStatement& out) {
  const RoutineCall* const procedure = out.routines.procedure;
  if (procedure == nullptr && (variables == nullptr || variables->needs_plan())) return false;
  out.expressions = PlainExpressionsOf(bound.node);
  if (procedure == nullptr) return out.expressions.has_value();
  out.result.clear();
  for (const RowColumn& column : procedure->outputs) out.result.push_back({column.name, column.type});
  return true;
}

// The binder wraps a parameter in a cast if its type has constraints.
Status SetParameters(const runtime::Context& context, BinderOptions options, const BoundStatement& statement,
                     CompiledStatement& out) {
  out.parameter_types = statement.parameter_types;
  if (options.variables != nullptr) return OkStatus();
  RoutineUses unused;
  options.routine_uses = &unused;
  for (const Type& type : out.parameter_types) {
    if (type.oid < kFirstUserOid || out.parameter_checks.contains(type.oid)) continue;
    ASSIGN_OR_RETURN(const std::vector<ParsedStatement> select, sql::Parse("SELECT $1"));
    ASSIGN_OR_RETURN(const BoundStatement bound, Binder(options).Bind(context, select[0], std::span(&type.oid, 1)));
    const auto values = PlainExpressionsOf(bound.node);
    // A constraint that calls a routine needs a running statement, and is checked when the value is used.
    out.parameter_checks[type.oid] = values && !unused.runs_routines() ? values->front()->cast : nullptr;
  }
  return OkStatus();
}

void PassOnRowsOf(const CompiledStatement& inner, CompiledStatement& out) {
  out.passes_rows_on = inner.returns_rows();
  // A portal has a plan, a prepared statement has none yet.
  out.result = std::holds_alternative<ParsedFetch>(out.parsed->node) ? inner.result : inner.declared_result();
}

// When a statement is compiled again, its parameters keep the types that were inferred first.
std::vector<Oid> ParameterOids(const CompiledStatement& compiled) {
  return compiled.parameter_types | std::views::transform(&Type::oid) | std::ranges::to<std::vector>();
}

// Whether PREPARE accepts the statement. A Parse message accepts any.
bool IsPreparable(const ParsedNode& node) {
  return std::holds_alternative<ParsedSelectPtr>(node) || std::holds_alternative<ParsedInsert>(node) ||
         std::holds_alternative<ParsedUpdate>(node) || std::holds_alternative<ParsedDelete>(node) ||
         std::holds_alternative<MergeStatementPtr>(node);
}

// Whether a binding has taken a table lock that the statement's earlier one, if any, had not. A failed binding does not
// tell its locks, so it counts if another catalog could avoid its error, and the error is new.
bool MayHaveWaited(const StatusOr<BoundStatement>& bound, const StatusOr<BoundStatement>* earlier) {
  if (!bound.ok()) {
    const std::string_view state = bound.status().sqlstate();
    const bool is_of_catalog = state.starts_with("42") || state == "3F000";
    return is_of_catalog && (earlier == nullptr || earlier->status().message() != bound.status().message());
  }
  std::set<std::pair<DescriptorId, TableLockMode>> held;
  if (earlier != nullptr && earlier->ok()) {
    for (const TableUse& use : (*earlier)->uses)
      if (use.table) held.emplace(use.table->id(), use.mode);
  }
  return std::ranges::any_of(bound->uses, [&](const TableUse& use) {
    return use.table && !held.contains({use.table->id(), use.mode});
  });
}

ResultColumn TextColumn(std::string name) { return {.name = std::move(name), .type = {oid::kText, -1}}; }

}  // namespace

StatusOr<CompiledStatementPtr> StatementCompiler::CompileText(std::string_view text, std::span<const Oid> declared) {
  PlanKey key = KeyOf(text, declared);
  if (CompiledStatementPtr cached = FindPlan(key)) {
    if (cached->parsed) RETURN_IF_ERROR(transaction_.CheckNotFailed(cached->parsed->node));
    if (privileges_.KnowsTypes(*cached) && IsPlannedByLatest(*cached) && IsUsable(*cached)) {
      return cached;
    }
    return CompileParsed(cached->parsed, text, declared);
  }
  // The server's own statements must not call operators and functions from the caller's search path.
  const bool is_own = state_.frames.top().is_server() || state_.IsTranslated();
  auto parse = sql::Parse(text, {.is_stored = is_own}, is_own ? Dialect::k15 : state_.eval.format.dialect);
  if (!parse.ok()) return WithoutPasswords(parse.status(), text);
  std::vector<ParsedStatement>& parsed = *parse;
  if (parsed.size() > 1) {
    return Status(Code::kInvalidArgument, "42601", "cannot insert multiple commands into a prepared statement");
  }
  if (parsed.empty()) {
    auto empty = std::make_shared<CompiledStatement>();
    empty->text = text;
    return CompiledStatementPtr(empty);
  }
  return CompileParsed(std::make_shared<ParsedStatement>(std::move(parsed[0])), text, declared);
}

StatusOr<CompiledStatementPtr> StatementCompiler::CompileParsed(std::shared_ptr<const ParsedStatement> parsed,
                                                                std::string_view text, std::span<const Oid> declared,
                                                                const ResolvedNames* resolved) {
  RETURN_IF_ERROR(transaction_.CheckNotFailed(parsed->node));
  ASSIGN_OR_RETURN(std::string as_of, AsOfClauseTime(*parsed));
  if (as_of.empty()) return CompileHere(std::move(parsed), text, declared, resolved);
  ASSIGN_OR_RETURN(const Timestamp at, ResolveAsOfTime(state_, transaction_, as_of));
  const AsOfScope past(state_, transaction_, at);
  ASSIGN_OR_RETURN(const CompiledStatementPtr compiled, CompileHere(std::move(parsed), text, declared, resolved));
  auto then = std::make_shared<CompiledStatement>(*compiled);
  then->as_of = std::move(as_of);
  return CompiledStatementPtr(std::move(then));
}

StatusOr<CompiledStatementPtr> StatementCompiler::CompileHere(std::shared_ptr<const ParsedStatement> parsed,
                                                              std::string_view text, std::span<const Oid> declared,
                                                              const ResolvedNames* resolved, const Binding* earlier) {
  auto compiled = NewCompiledStatement(parsed, text);
  if (state_.frames.top().depth() == 0 && state_.routine_depth == 0) CurrentTask().statement = compiled->query_id;
  if (const auto* unsupported = std::get_if<ParsedUnsupported>(&parsed->node)) return unsupported->status;
  if (parsed->parameter_count > 0 || !declared.empty()) {
    ASSIGN_OR_RETURN(compiled->parameter_types, ParametersOfInnerQuery(*parsed, declared));
  }
  if (ExplainedChange(parsed->node) != nullptr) compiled->result = {TextColumn("QUERY PLAN")};
  if (IsSchemaChange(parsed->node) || !compiled->result.empty()) return CompiledStatementPtr(compiled);  // bound later
  if (IsUtility(parsed->node)) {
    if (const CompiledStatement* const inner = portal_set_.RowsOf(parsed->node)) PassOnRowsOf(*inner, *compiled);
    else compiled->result = UtilityColumns(parsed->node);
    return CompiledStatementPtr(compiled);
  }
  const MonoTime start = state_.runtime.clock().MonoNow();
  RETURN_IF_ERROR(names_.Refresh());
  compiled->names = names_.KeyOfPlan();
  compiled->statistics = StatisticsVersion();
  compiled->controls = state_.settings.hot().planner;
  BinderOptions options = OptionsFor(BindAs::kUserWithStatistics);
  options.resolved = resolved;
  options.variables = state_.frames.top().variables();
  options.routine_uses = &compiled->routines;
  compiled->routines.routines = options.functions.additions().routines;
  const AccessPtr names = roles_.known();
  const HeapGrowth growth;
  auto bound = Binder(options).Bind(state_.context, *parsed, declared);
  ASSIGN_OR_RETURN(const bool is_outdated, IsOutdated(*names, bound, earlier));
  if (is_outdated || (!bound.ok() && HasNewExtensions(bound.status())))
    return CompileHere(std::move(parsed), text, declared, resolved, &bound);
  RETURN_IF_ERROR(bound.status());
  auto shared_bound = std::make_shared<const BoundStatement>(std::move(*bound));
  RETURN_IF_ERROR(SetParameters(state_.context, options, *shared_bound, *compiled));
  RETURN_IF_ERROR(
      CurrentRow::Bound(*parsed, *shared_bound, declared.size() + compiled->routines.variables.size(), *compiled));
  CopyProperties(*shared_bound, *compiled);
  if (compiled->made_for || compiled->names_types) {
    ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
    // Another transaction may get the same number for other changes.
    const bool is_own = transaction_.catalog && transaction_.catalog->has_changes();
    const bool has_own_types = compiled->names_types && (is_own || !transaction_.read_at.IsZero());
    compiled->made_with = has_own_types ? 0 : known->version();
  }
  compiled->heap_bytes = growth.bytes();
  if (TakeExpressions(*shared_bound, options.variables, *compiled)) return CompiledStatementPtr(compiled);
  if (const BoundStatement* plannable = Plannable(*shared_bound)) {
    auto plan = Plan(*plannable, text, {});
    compiled->constant_errors = plannable->constant_errors;
    // PostgreSQL plans a statement when it is run, and reports only then that it cannot be planned.
    if (plan.status().code() == Code::kUnimplemented && plannable == shared_bound.get()) {
      if (compiled->constant_errors.first.ok()) compiled->constant_errors.first = plan.status();
      plan = PlanNothing(catalog_.Functions());
    }
    RETURN_IF_ERROR(plan.status());
    compiled->cacheable = shared_bound->cacheable && (*plan)->cacheable;
    compiled->custom_plans = NewCustomPlans(**plan, {shared_bound, plannable});
    compiled->plan = CompilePlan(std::move(*plan));
    RETURN_IF_ERROR(PlanRules(*compiled));
  }
  compiled->planning = state_.runtime.clock().MonoNow() - start;
  compiled->heap_bytes = growth.bytes();
  bool is_plan = Plannable(*shared_bound) == shared_bound.get();
  if (!is_plan) {
    compiled->bound = shared_bound;
    if (std::holds_alternative<BoundExplain>(shared_bound->node)) compiled->result = {TextColumn("QUERY PLAN")};
    if (std::holds_alternative<BoundCopy>(shared_bound->node)) compiled->result.clear();
  }
  if (is_plan && compiled->cacheable && options.variables == nullptr) KeepIfCurrent(text, declared, compiled);
  return CompiledStatementPtr(compiled);
}

// Other sessions can use a plan only if it was bound with the names that are committed now.
void StatementCompiler::KeepIfCurrent(std::string_view text, std::span<const Oid> declared,
                                      const CompiledStatementPtr& compiled) {
  if ((transaction_.catalog && transaction_.catalog->has_changes()) || !transaction_.read_at.IsZero()) return;
  const PlanKey key = KeyOf(text, declared);  // which refreshes the names
  if (names_.IsCurrent(compiled->names)) KeepPlan(key, compiled);
}

Status StatementCompiler::PlanRules(CompiledStatement& compiled) {
  BoundRules& rules = compiled.routines.rules;
  for (const bool is_before : {true, false}) {
    for (BoundRules::Command& command : std::exchange(is_before ? rules.before : rules.after, {})) {
      const auto own = NewCompiledStatement(compiled.parsed, compiled.text);
      own->uses = compiled.uses;
      own->privileges = compiled.privileges;
      own->routines = compiled.routines;
      own->routines.rules = {};
      own->routines.changes = std::move(command.changes);
      ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Plan(*command.statement, "", {}));
      compiled.cacheable &= plan->cacheable;
      own->plan = CompilePlan(std::move(plan));
      (is_before ? compiled.before : compiled.after).push_back(own);
    }
  }
  return OkStatus();
}

StatusOr<std::vector<Type>> StatementCompiler::ParametersOfInnerQuery(const ParsedStatement& parsed,
                                                                      std::span<const Oid> declared) {
  const auto* const cursor = std::get_if<ParsedDeclareCursor>(&parsed.node);
  const auto* const view = std::get_if<ViewStatementPtr>(&parsed.node);
  const auto* const table = view != nullptr ? std::get_if<CreateTableAs>(&(*view)->what) : nullptr;
  std::vector<Type> types;
  if (cursor == nullptr && table == nullptr) return types;
  if (table != nullptr && table->materialized_view) {
    if (parsed.parameter_count == 0) return types;
    return Status(Code::kUnimplemented, "0A000", "materialized views may not be defined using bound parameters");
  }
  if (state_.routine_depth > 0 || (table != nullptr && table->execute)) {  // EXECUTE with USING knows the types
    for (const Oid type : declared) types.push_back({type});
    return types;
  }
  RETURN_IF_ERROR(names_.Refresh());
  ASSIGN_OR_RETURN(
      BoundStatement bound,
      NewBinder(BindAs::kUser).Bind(state_.context, cursor != nullptr ? *cursor->query : parsed, declared));
  return std::move(bound.parameter_types);
}

Status StatementCompiler::Revalidate(CompiledStatementPtr& compiled) {
  if (compiled->parsed == nullptr) return OkStatus();
  // As in PostgreSQL, a prepared FETCH keeps its description. Each of its portals gets that of the cursor.
  if (std::holds_alternative<ParsedFetch>(compiled->parsed->node)) return OkStatus();
  if (std::holds_alternative<ParsedExecute>(compiled->parsed->node)) return OkStatus();  // BindCall checks its target
  if (std::holds_alternative<ParsedTransaction>(compiled->parsed->node)) return OkStatus();  // no dependencies
  RETURN_IF_ERROR(names_.Refresh());
  const bool is_of_now = compiled->as_of.empty();
  if (is_of_now && names_.IsCurrent(compiled->names) && privileges_.KnowsTypes(*compiled) &&
      IsPlannedByLatest(*compiled) && IsUsable(*compiled)) {
    return OkStatus();
  }
  // As in PostgreSQL, a change of a table makes the names of types mean what they mean now: a migration may have
  // replaced a column's type with a new one of the same name.
  ResolvedNames resolved = compiled->resolved;
  if (!resolved.types.empty() && !IsUsable(*compiled)) resolved.types.clear();
  ASSIGN_OR_RETURN(CompiledStatementPtr fresh,
                   CompileParsed(compiled->parsed, compiled->text, ParameterOids(*compiled), &resolved));
  const auto same_column = [](const ResultColumn& a, const ResultColumn& b) {
    return a.type == b.type && a.name == b.name;
  };
  if (!std::ranges::equal(compiled->declared_result(), fresh->declared_result(), same_column)) {
    // Drivers prepare the statement again if the error names this routine.
    return Status(Code::kUnimplemented, "0A000", "cached plan must not change result type")
        .WithPayload(std::make_shared<ReportedAt>("plancache.c", 730, "RevalidateCachedQuery"));
  }
  compiled = std::move(fresh);
  return OkStatus();
}

Status StatementCompiler::Revalidate(Prepared& prepared) {
  CompiledStatementPtr compiled = prepared.compiled;
  if (compiled->parsed != nullptr && std::holds_alternative<ParsedExecute>(compiled->parsed->node)) {
    // Its target may have been prepared since. A portal keeps the columns with which it was bound.
    ASSIGN_OR_RETURN(compiled, CompileParsed(compiled->parsed, compiled->text, ParameterOids(*compiled)));
  } else {
    RETURN_IF_ERROR(Revalidate(compiled));
  }
  if (compiled == prepared.compiled) return OkStatus();
  if (prepared.charge) {  // the unnamed statement has none
    const uint64_t bytes = compiled->heap_bytes + sizeof(Prepared) + prepared.text.size() + compiled->text.size();
    ASSIGN_OR_RETURN(prepared.charge, state_.retained.Hold(bytes));
  }
  prepared.compiled = std::move(compiled);
  return OkStatus();
}

Status StatementCompiler::CheckParameters(const CompiledStatement& compiled, std::span<const Datum> parameters) {
  for (size_t i = 0; i < parameters.size() && !compiled.parameter_checks.empty(); ++i) {
    const auto check = compiled.parameter_checks.find(compiled.parameter_types[i].oid);
    if (check == compiled.parameter_checks.end() || !check->second) continue;
    Datum checked;
    RETURN_IF_ERROR(EvaluateCast(state_.eval, *check->second, parameters[i], &checked));
  }
  return OkStatus();
}

Status StatementCompiler::CheckStart(const CompiledStatement& compiled, std::span<const Datum> parameters) {
  RETURN_IF_ERROR(ErrorOfConstants(compiled.constant_errors, state_.eval.format, parameters));
  return privileges_.Check(compiled);
}

StatusOr<PhysicalPlanPtr> StatementCompiler::Plan(const BoundStatement& bound, std::string_view text,
                                                  std::span<const Datum> parameters) {
  return PlanInSession(state_, transaction_, catalog_.Functions(), {bound, text, parameters});
}

ExecutablePlanPtr StatementCompiler::PlanFor(const CompiledStatement& compiled, std::span<const Datum> parameters) {
  if (!compiled.custom_plans) return compiled.plan;
  const Settings::Hot& settings = state_.settings.hot();
  const PhysicalPlan& generic = PlanOf(*compiled.plan);
  const bool is_custom = !generic.probes.empty() && settings.shared_plans != Settings::SharedPlans::kAlways;
  const bool is_shared =
      settings.shared_plans != Settings::SharedPlans::kNever && compiled.controls == settings.planner;
  PlanRequest request{compiled.custom_plans->statement(), compiled.text, parameters.first(0)};
  CustomPlans::Signature signature;
  const auto find_or_plan = [&] {
    ExecutablePlanPtr plan = is_shared ? compiled.custom_plans->Find(signature) : nullptr;
    const auto holds = [&](const PhysicalPlan::ParameterProbe& assumption) { return assumption(parameters) != 0; };
    if (plan && std::ranges::all_of(PlanOf(*plan).assumptions, holds)) return plan;
    auto custom = PlanInSession(state_, transaction_, catalog_.Functions(), request);
    // The caller has relied on properties of the generic plan. A cancellation shows again when that runs.
    if (!custom.ok() || (*custom)->read_only != generic.read_only) return compiled.plan;
    const bool is_new = plan == nullptr;
    plan = CompilePlan(std::move(*custom));
    if (is_shared && is_new) compiled.custom_plans->Insert(signature, plan);
    return plan;
  };
  ExecutablePlanPtr plan = compiled.plan;
  if (is_custom) {
    request.parameters = parameters;
    for (const auto& probe : generic.probes) signature.push_back(probe(parameters));
    plan = find_or_plan();
  }
  if (!PlanOf(*plan).has_columnar_scans || transaction_.is_cut_off()) return plan;
  // That plan is the best if its scans are cached. Until they are, another one runs.
  CachedScans scans(state_);
  const std::vector<int> missing = scans.FindMissing(PlanOf(*plan));
  if (missing.empty()) return plan;
  signature.push_back(is_custom ? -1 : -2);  // no probe returns these
  signature.insert(signature.end(), missing.begin(), missing.end());
  request.cached_part = [&scans](const ScannedColumns& columns) { return scans.PartOf(columns); };
  ExecutablePlanPtr other = find_or_plan();
  if (!scans.IsCheaper(PlanOf(*other))) return plan;
  if (compiled.is_plan()) scans.OrderFiles(PlanOf(*other));  // not for EXPLAIN and COPY
  return other;
}

PlanKey StatementCompiler::KeyOf(std::string_view text, std::span<const Oid> declared) {
  IgnoreError(names_.Refresh(), "no plan is found then, and compilation reports it");
  PlanKey key{std::string(text), {declared.begin(), declared.end()}, names_.plan_settings()};
  if (const uint32_t extensions = catalog_.ExtensionBits(); extensions != 0) key.settings += std::to_string(extensions);
  if (state_.frames.top().is_server()) key.settings += '\0' + std::string("server");  // see CompileText
  else if (state_.IsTranslated()) key.settings += '\0' + std::string("translated");
  return key;
}

CompiledStatementPtr StatementCompiler::FindPlan(const PlanKey& key) {
  CompiledStatementPtr found = state_.shared.plans.Find(key);
  if (found == nullptr || !found->made_for || *found->made_for == privileges_.planning_role()) return found;
  CompiledStatementPtr own = state_.shared.plans.Find(KeyOfRole(key));
  return own != nullptr ? own : found;
}

bool StatementCompiler::IsStillValid(const CompiledStatement& compiled) {
  return privileges_.KnowsTypes(compiled) && IsPlannedByLatest(compiled) && IsUsable(compiled);
}

uint64_t StatementCompiler::StatisticsVersion() const {
  const StatisticsBook* const book = state_.shared.services.statistics;
  return book == nullptr ? 0 : book->version();
}

StatusOr<PreparedCall> StatementCompiler::BindCall(const ParsedExecute& execute, Callable callable) {
  const auto it = portal_set_.statements().find(execute.name);
  if (it == portal_set_.statements().end())
    return Status(Code::kNotFound, "26000", "prepared statement \"" + execute.name + "\" does not exist");
  const CompiledStatement& called = *it->second.compiled;
  if (called.parsed == nullptr) return UnsupportedError("EXECUTE of an empty statement");
  if (callable == Callable::kPreparable && !it->second.from_sql && !IsPreparable(called.parsed->node))
    return UnsupportedError("EXECUTE of a statement that PREPARE does not accept");
  RETURN_IF_ERROR(Revalidate(it->second));
  CompiledStatementPtr compiled = it->second.compiled;
  const std::vector<Type>& types = compiled->parameter_types;
  if (execute.arguments.size() != types.size()) {
    return Status(Code::kInvalidArgument, "42601",
                  "wrong number of parameters for prepared statement \"" + execute.name + "\"")
        .WithDetail("Expected " + std::to_string(types.size()) + " parameters but got " +
                    std::to_string(execute.arguments.size()) + ".");
  }
  Binder binder = NewBinder(BindAs::kServer);
  std::vector<Datum> parameters;
  RETURN_IF_ERROR(EvaluateArguments(state_, transaction_, [&]() -> Status {
    for (size_t i = 0; i < types.size(); ++i) {
      ASSIGN_OR_RETURN(const ExprPtr expr, binder.BindExpression(state_.context, *execute.arguments[i], types[i]));
      ASSIGN_OR_RETURN(const Datum value, EvaluateConstant(state_.eval, *expr));
      parameters.push_back(value.Owned());
    }
    return OkStatus();
  }));
  return PreparedCall(std::move(compiled), std::move(parameters));
}

StatusOr<Datum> StatementCompiler::ReadParameter(Type type, std::string_view bytes, bool is_text,
                                                 std::string* shown) const {
  const Encoding client = state_.settings.hot().client_encoding;
  std::string utf8;
  if (client != Encoding::kUtf8) {
    ASSIGN_OR_RETURN(
        utf8, is_text ? DecodeText(bytes, client) : RecodeBinary(type.oid, bytes, client, TextDirection::kFromClient));
    bytes = utf8;
  }
  if (!is_text) return InterruptibleValue(bytes.size(), [&] { return ReceiveBinary(type, bytes); });
  RETURN_IF_ERROR(CheckText(bytes));
  auto value = ParseBounded(type, bytes, state_.eval.format);
  if (!value.ok() && shown) {
    *shown =
        " = " + ShownParameter(
                    bytes, std::strtoll(state_.settings.Get("log_parameter_max_length_on_error").value_or("0").c_str(),
                                        nullptr, 10));
  }
  return value;
}

BinderOptions StatementCompiler::OptionsFor(BindAs as) {
  const bool is_user = as != BindAs::kServer;
  return {.functions = catalog_.Functions(),
          .catalog = catalog_.Get(),
          .format = state_.eval.format,
          .role = is_user ? privileges_.planning_role() : 0,
          .row_security = !is_user || privileges_.HasRowSecurityOn(),
          .collation = names_.collation(),
          .statistics = as == BindAs::kUserWithStatistics && !transaction_.is_cut_off()
                            ? state_.shared.services.statistics
                            : nullptr,
          .eval = &state_.eval,
          .has_row_versions = state_.IsActive(kv::Feature::kRowVersions),
          .is_replica = state_.settings.hot().is_replica,
          .names_tables_by_id = as == BindAs::kUserWithStatistics && state_.frames.top().is_server()};
}

Binder StatementCompiler::NewBinder(BindAs as) { return Binder(OptionsFor(as)); }

bool StatementCompiler::IsUsable(const CompiledStatement& compiled) {
  return compiled.uses.empty() || (privileges_.Fits(compiled) && catalog_.Get().Use(compiled.uses));
}

bool StatementCompiler::IsPlannedByLatest(const CompiledStatement& compiled) const {
  if (compiled.uses.empty()) return true;
  if (compiled.controls != state_.settings.hot().planner) return false;
  if (compiled.routines.rules.is_replica == !state_.settings.hot().is_replica) return false;
  const uint64_t latest = StatisticsVersion();
  if (compiled.statistics == latest) return true;
  const auto is_newer = [&](const TableUse& use) {
    return use.table && state_.shared.services.statistics->VersionOf(use.table->id()) > compiled.statistics;
  };
  for (auto use = compiled.uses.begin(); use < compiled.uses.end(); use += ptrdiff_t(use->group_size())) {
    if (use->group && use->group->statistics_valid_at == latest) continue;
    if (std::any_of(use, use + ptrdiff_t(use->group_size()), is_newer)) return false;
    if (use->group) use->group->statistics_valid_at = latest;
  }
  return true;
}

// T50: binding may have waited for the table lock of a transaction that also changed schemas, routines or privileges.
StatusOr<bool> StatementCompiler::IsOutdated(const Access& before, const Binding& bound, const Binding* earlier) {
  const bool is_of_now = transaction_.read_at.IsZero() && !transaction_.is_cut_off();
  if (!transaction_.catalog || !is_of_now || state_.shared.services.catalog.IsCurrent(before)) return false;
  if (state_.shared.limits.planted == kv::PlantedBug::kKeepsOutdatedBasis || !MayHaveWaited(bound, earlier))
    return false;
  ASSIGN_OR_RETURN(const AccessPtr now, transaction_.catalog->FindAccess(state_.context));
  return now->version() != before.version();
}

// A function or operator was not found: another session may have created its extension.
bool StatementCompiler::HasNewExtensions(const Status& error) {
  constexpr std::string_view kOfMissing[] = {"42883", "42704", "42725", "3F000"};
  if (std::ranges::find(kOfMissing, error.sqlstate()) == std::end(kOfMissing)) return false;
  const uint32_t before = catalog_.ExtensionBits();
  return roles_.Find().ok() && catalog_.ExtensionBits() != before;
}

std::vector<ResultColumn> StatementCompiler::UtilityColumns(const ParsedNode& node) const {
  if (const auto* show = std::get_if<ParsedShow>(&node)) {
    if (show->name == "all") return {TextColumn("name"), TextColumn("setting"), TextColumn("description")};
    return {TextColumn(Settings::DisplayName(show->name))};
  }
  return {};
}

// A role-specific plan is also cached under a key for that role. Otherwise two roles that alternate would plan every
// time.
PlanKey StatementCompiler::KeyOfRole(PlanKey key) const {
  key.settings += '\0' + std::to_string(privileges_.planning_role());
  return key;
}

void StatementCompiler::KeepPlan(const PlanKey& key, const CompiledStatementPtr& compiled) {
  state_.shared.plans.Insert(key, compiled);
  if (compiled->made_for) state_.shared.plans.Insert(KeyOfRole(key), compiled);
}

}  // namespace orrery::sql
