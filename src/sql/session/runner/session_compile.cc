// From text to something that runs: parse, bind, optimize, with the plan cache in front.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/past_catalog.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "sql/session/portals/session_current_row.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/session_rights.h"
#include "sql/session/session_past.h"
#include "sql/session/stats/session_statistics.h"

namespace orrery::sql {

PlanKey Session::KeyOf(std::string_view text, std::span<const Oid> declared) {
  (void)names_.Refresh().ok();  // or else no plan is found, and compiling one fails as well
  PlanKey key{std::string(text), {declared.begin(), declared.end()}, names_.plan_settings()};
  if (const uint32_t extensions = ExtensionBits(); extensions != 0) key.settings += std::to_string(extensions);
  return key;
}

CatalogTxn& Session::Catalog() {
  if (!transaction_.catalog) {
    catalog_info_.reset();
    transaction_.catalog = shared_.services.catalog.BeginTxn();
    if (const Timestamp at = transaction_.read_at; !at.IsZero()) {
      auto then = shared_.services.database.Begin({.read_at = at});
      transaction_.catalog = NewPastCatalog(std::move(transaction_.catalog), std::move(then), shared_.services.database);
    }
    transaction_.catalog->SetDatabase(names_.database());
    transaction_.catalog->SetTemporary(&names_.temporary());
    if (transaction_.txn) transaction_.catalog->SetTxn(transaction_.txn.get());
  }
  if (first_schema_.empty()) {
    transaction_.catalog->SetSearchPath(settings_.hot().search_path);
  } else {
    std::vector<std::string> path = settings_.hot().search_path;
    path.insert(path.begin(), first_schema_);
    transaction_.catalog->SetSearchPath(path);
  }
  transaction_.catalog->SetAccess(roles_.known());
  transaction_.catalog->SetRole(roles_.acting());
  transaction_.catalog->SetLockTimeout(settings_.hot().lock_timeout);
  return *transaction_.catalog;
}

// 25P02 for anything but the end of the failed block.
Status Session::CheckNotFailed(const ParsedNode& node) const {
  if (transaction_.state() != SessionTransaction::State::kFailed) return OkStatus();
  if (const auto* t = std::get_if<ParsedTransaction>(&node)) {
    switch (t->kind) {
      case ParsedTransaction::Kind::kCommit:
      case ParsedTransaction::Kind::kRollback:
      case ParsedTransaction::Kind::kRollbackTo:
      case ParsedTransaction::Kind::kPrepare:
        return OkStatus();
      default:
        break;
    }
  }
  return TransactionFailed();
}

Status Session::TransactionFailed() {
  return {Code::kFailedPrecondition, "25P02",
          "current transaction is aborted, commands ignored until end of transaction block"};
}

StatusOr<CompiledStatementPtr> Session::CompileText(std::string_view text, std::span<const Oid> declared) {
  PlanKey key = KeyOf(text, declared);
  if (CompiledStatementPtr cached = Rights(*this).FindPlan(key)) {
    if (cached->parsed) RETURN_IF_ERROR(CheckNotFailed(cached->parsed->node));
    if (Rights(*this).KnowsTypes(*cached) && Analysis(*this).IsPlannedByLatest(*cached) &&
        (cached->uses.empty() || (Rights(*this).Fits(*cached) && Catalog().Use(cached->uses)))) {
      return cached;
    }
    return CompileParsed(cached->parsed, text, declared);
  }
  auto parse = sql::Parse(text);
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

namespace {

// The statement whose plan is wanted, inside COPY and EXPLAIN too; null for DDL.
const BoundStatement* Plannable(const BoundStatement& bound) {
  if (const auto* copy = std::get_if<BoundCopy>(&bound.node)) return copy->statement.get();
  if (const auto* explain = std::get_if<BoundExplain>(&bound.node)) return Plannable(*explain->statement);
  if (std::holds_alternative<BoundDdl>(bound.node) || std::holds_alternative<BoundUtility>(bound.node)) return nullptr;
  return &bound;
}

// One row without columns.
StatusOr<PhysicalPlanPtr> PlanNothing(const FunctionCatalog& functions) {
  BoundStatement nothing;
  const auto row = std::make_shared<Relation>();
  row->rows.emplace_back();
  nothing.node = BoundQuery{.root = row, .result = {}};
  return Optimize(nothing, {.functions = functions});
}

// What CompiledStatement::declared_result is about; nothing where the plan says no more.
std::vector<ResultColumn> Declared(std::vector<ResultColumn> columns) {
  const auto is_planned = [](const ResultColumn& column) { return column.declared_modifier.has_value(); };
  if (std::none_of(columns.begin(), columns.end(), is_planned)) return {};
  for (ResultColumn& column : columns) column.type.typmod = column.declared_modifier.value_or(column.type.typmod);
  return columns;
}

ResultColumn TextColumn(std::string name) { return {.name = std::move(name), .type = {oid::kText, -1}}; }

}  // namespace

// A function or an operator was missed: another session may have created its extension.
bool Session::HasNewExtensions(const Status& error) {
  constexpr std::string_view kOfMissing[] = {"42883", "42704", "42725", "3F000"};
  if (std::ranges::find(kOfMissing, error.sqlstate()) == std::end(kOfMissing)) return false;
  const uint32_t before = ExtensionBits();
  return access().ok() && ExtensionBits() != before;
}

StatusOr<CompiledStatementPtr> Session::CompileParsed(std::shared_ptr<const ParsedStatement> parsed,
                                                      std::string_view text, std::span<const Oid> declared) {
  RETURN_IF_ERROR(CheckNotFailed(parsed->node));
  ASSIGN_OR_RETURN(std::string as_of, Past::TimeOf(*parsed));
  if (as_of.empty()) return CompileHere(std::move(parsed), text, declared);
  ASSIGN_OR_RETURN(const Timestamp at, Past::Read(*this, as_of));
  const Past past(*this, at);
  ASSIGN_OR_RETURN(const CompiledStatementPtr compiled, CompileHere(std::move(parsed), text, declared));
  auto then = std::make_shared<CompiledStatement>(*compiled);
  then->as_of = std::move(as_of);
  return CompiledStatementPtr(std::move(then));
}

StatusOr<CompiledStatementPtr> Session::CompileHere(std::shared_ptr<const ParsedStatement> parsed,
                                                    std::string_view text, std::span<const Oid> declared) {
  auto compiled = std::make_shared<CompiledStatement>();
  compiled->parsed = parsed;
  compiled->text = text;
  compiled->command = CommandName(parsed->node);
  if (const auto* unsupported = std::get_if<ParsedUnsupported>(&parsed->node)) return unsupported->status;
  if (IsSchemaChange(parsed->node)) return CompiledStatementPtr(compiled);  // bound when it runs
  if (IsUtility(parsed->node)) {
    const CompiledStatement* const inner = RowsOf(parsed->node);
    compiled->passes_rows_on = inner && inner->returns_rows();
    // A portal has a plan, a prepared statement has none yet.
    const bool has_plan = std::holds_alternative<ParsedFetch>(parsed->node);
    compiled->result = !inner ? UtilityColumns(parsed->node) : has_plan ? inner->result : inner->declared_result();
    return CompiledStatementPtr(compiled);
  }
  const MonoTime start = runtime_.clock().MonoNow();
  RETURN_IF_ERROR(names_.Refresh());
  compiled->names = names_.KeyOfPlan();
  compiled->statistics = Analysis(*this).version();
  Binder binder({.functions = Functions(),
                 .catalog = Catalog(),
                 .format = eval_.format,
                 .role = Rights(*this).planning_role(),
                 .row_security = Rights(*this).HasRowSecurityOn(),
                 .collation = names_.collation(),
                 .statistics = shared_.services.statistics});
  auto bound = binder.Bind(context_, *parsed, declared);
  if (!bound.ok() && HasNewExtensions(bound.status())) return CompileHere(std::move(parsed), text, declared);
  RETURN_IF_ERROR(bound.status());
  auto shared_bound = std::make_shared<const BoundStatement>(std::move(*bound));
  compiled->parameter_types = shared_bound->parameter_types;
  RETURN_IF_ERROR(CurrentRow::Bound(*parsed, *shared_bound, declared.size(), *compiled));
  compiled->uses = shared_bound->uses;
  compiled->privileges = shared_bound->privileges;
  compiled->functions = shared_bound->functions;
  compiled->made_for = shared_bound->made_for;
  compiled->names_types = shared_bound->names_types;
  if (compiled->made_for || compiled->names_types) {
    ASSIGN_OR_RETURN(const Access* const known, access());
    // Another transaction may get the same number for other changes.
    const bool is_own = transaction_.catalog && transaction_.catalog->has_changes();
    const bool has_own_types = compiled->names_types && (is_own || !transaction_.read_at.IsZero());
    compiled->made_with = has_own_types ? 0 : known->version();
  }
  compiled->result = shared_bound->result();
  compiled->declared = Declared(compiled->result);
  if (const BoundStatement* plannable = Plannable(*shared_bound)) {
    auto plan = Optimize(*plannable, {.functions = Functions()});
    compiled->constant_errors = plannable->constant_errors;
    // PostgreSQL plans a statement when it is run, and says only then that there is no plan for it.
    if (plan.status().code() == Code::kUnimplemented && plannable == shared_bound.get()) {
      if (compiled->constant_errors.first.ok()) compiled->constant_errors.first = plan.status();
      plan = PlanNothing(Functions());
    }
    RETURN_IF_ERROR(plan.status());
    compiled->cacheable = shared_bound->cacheable && (*plan)->cacheable;
    compiled->plan = CompilePlan(std::move(*plan));
  }
  compiled->planning = runtime_.clock().MonoNow() - start;
  bool is_plan = Plannable(*shared_bound) == shared_bound.get();
  if (!is_plan) {
    compiled->bound = shared_bound;
    if (std::holds_alternative<BoundExplain>(shared_bound->node)) compiled->result = {TextColumn("QUERY PLAN")};
    if (std::holds_alternative<BoundCopy>(shared_bound->node)) compiled->result.clear();
  }
  bool own_changes = transaction_.catalog && transaction_.catalog->has_changes();
  const bool is_of_now = !own_changes && transaction_.read_at.IsZero();
  if (is_plan && compiled->cacheable && is_of_now) Rights(*this).KeepPlan(KeyOf(text, declared), compiled);
  return CompiledStatementPtr(compiled);
}

Status Session::CheckStart(const CompiledStatement& compiled, std::span<const Datum> parameters) {
  RETURN_IF_ERROR(ErrorOfConstants(compiled.constant_errors, eval_.format, parameters));
  return Rights(*this).Check(compiled);
}

Status Session::Revalidate(CompiledStatementPtr& compiled) {
  if (compiled->parsed == nullptr) return OkStatus();
  // What a FETCH gives was settled as it was prepared, whatever its cursor has become.
  if (std::holds_alternative<ParsedFetch>(compiled->parsed->node)) return OkStatus();
  if (std::holds_alternative<ParsedTransaction>(compiled->parsed->node)) return OkStatus();  // it rests on nothing
  RETURN_IF_ERROR(names_.Refresh());
  const bool is_of_now = compiled->as_of.empty();
  if (is_of_now && names_.IsCurrent(compiled->names) && Rights(*this).KnowsTypes(*compiled) &&
      Analysis(*this).IsPlannedByLatest(*compiled) &&
      (compiled->uses.empty() || (Rights(*this).Fits(*compiled) && Catalog().Use(compiled->uses)))) {
    return OkStatus();
  }
  std::vector<Oid> types;  // of the parameters: they are what they were found to be when the statement was prepared
  for (const Type& type : compiled->parameter_types) types.push_back(type.oid);
  ASSIGN_OR_RETURN(CompiledStatementPtr fresh, CompileParsed(compiled->parsed, compiled->text, types));
  const auto same_column = [](const ResultColumn& a, const ResultColumn& b) {
    return a.type == b.type && a.name == b.name;
  };
  // What EXECUTE gives may have been prepared since.
  const bool same = compiled->command == "EXECUTE" ||
                    std::ranges::equal(compiled->declared_result(), fresh->declared_result(), same_column);
  if (!same) {
    // Drivers prepare the statement anew when they find this routine named.
    return Status(Code::kUnimplemented, "0A000", "cached plan must not change result type")
        .WithPayload(std::make_shared<ReportedAt>("plancache.c", 730, "RevalidateCachedQuery"));
  }
  compiled = std::move(fresh);
  return OkStatus();
}

std::vector<ResultColumn> Session::UtilityColumns(const ParsedNode& node) const {
  if (const auto* show = std::get_if<ParsedShow>(&node)) {
    if (show->name == "all") return {TextColumn("name"), TextColumn("setting"), TextColumn("description")};
    return {TextColumn(Settings::DisplayName(show->name))};
  }
  return {};
}

// The statement whose rows EXECUTE or FETCH gives; null for others.
const CompiledStatement* Session::RowsOf(const ParsedNode& node) const {
  if (const auto* execute = std::get_if<ParsedExecute>(&node)) {
    const auto it = statements_.find(execute->name);
    return it != statements_.end() ? it->second.compiled.get() : nullptr;
  }
  if (const auto* fetch = std::get_if<ParsedFetch>(&node); fetch && !fetch->move) {
    const auto it = portals_.find(fetch->cursor);
    return it != portals_.end() ? it->second.compiled.get() : nullptr;
  }
  return nullptr;
}

}  // namespace orrery::sql
