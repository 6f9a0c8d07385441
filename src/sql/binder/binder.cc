#include "orrery/sql/binder/binder.h"

#include <algorithm>
#include <cctype>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/parser/statement_traits.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/bind_publication.h"
#include "sql/binder/ddl/bind_statistics.h"
#include "sql/binder/ddl/ddl_binder.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/row_addresses.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/row_version_uses.h"
#include "sql/binder/query/unread_subqueries.h"
#include "sql/binder/routines/bind_routine_statements.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

const std::vector<ResultColumn>& NoColumns() {
  static const std::vector<ResultColumn> kNone;
  return kNone;
}

}  // namespace

const std::vector<ResultColumn>& BoundStatement::result() const {
  if (const auto* query = std::get_if<BoundQuery>(&node)) return query->result;
  if (const auto* insert = std::get_if<BoundInsert>(&node)) return insert->result;
  if (const auto* update = std::get_if<BoundUpdate>(&node)) return update->result;
  if (const auto* deletion = std::get_if<BoundDelete>(&node)) return deletion->result;
  if (const auto* merge = std::get_if<BoundMerge>(&node)) return merge->result;
  return NoColumns();
}

bool IsUtility(const ParsedNode& node) { return TraitsOf(node).statement_class == StatementClass::kUtility; }

bool IsSchemaChange(const ParsedNode& node) { return TraitsOf(node).statement_class == StatementClass::kSchemaChange; }

StatementBinder::StatementBinder(const BinderOptions& options, const runtime::Context& context, std::string_view query,
                                 std::span<const Oid> parameter_types, int parameter_count)
    : context_(options, context, query, parameter_types, parameter_count),
      expressions_(context_, *this),
      queries_(context_, expressions_, *this),
      dml_(context_, expressions_, queries_) {}

StatusOr<Output> StatementBinder::Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns) {
  return queries_.Select(select, parent, unknowns);
}

StatusOr<BoundNode> StatementBinder::Change(const ParsedNode& node, ChangePlace place) {
  StatusOr<BoundNode> change = dml_.Node(node, place);
  if (change.ok()) NoteTriggers(context_, *change);
  return change;
}

StatusOr<std::optional<BoundDdl>> StatementBinder::NextStep(const ParsedStatement& statement, SchemaSteps& steps) {
  if (std::holds_alternative<RoutineStatementPtr>(statement.node))
    return BindRoutineStep(context_, expressions_, statement, steps);
  if (const auto* const statistics = std::get_if<StatisticsStatementPtr>(&statement.node))
    return BindStatisticsStep(context_, expressions_, *statistics, steps);
  if (const auto* const replication = std::get_if<ReplicationStatementPtr>(&statement.node))
    return BindReplicationStep(context_, expressions_, **replication, steps);
  return DdlBinder(context_, expressions_, queries_, dml_.rows()).NextStep(statement, steps);
}

StatusOr<BoundStatement> StatementBinder::JobInsert(const TableJob& job) { return dml_.rows().JobInsert(job); }

StatusOr<BoundNode> StatementBinder::Node(const ParsedStatement& statement) {
  const ParsedNode& node = statement.node;
  if (const auto* call = RoutineActionOf<CallProcedure>(node)) return BindProcedureCall(context_, expressions_, *call);
  if (const auto* update = std::get_if<ParsedUpdate>(&node);
      update && context_.variables() && !context_.variables()->assigned().empty())
    return BindPartAssignment(context_, expressions_, *update);
  const auto* const view = std::get_if<ViewStatementPtr>(&node);
  if (const auto* const table = view ? std::get_if<CreateTableAs>(&(*view)->what) : nullptr; table && table->query) {
    // Only the types of the parameters are wanted. NextStep binds the statement to run it.
    queries_.set_top_ctes(&table->query->ctes);
    RETURN_IF_ERROR(queries_.Select(*table->query, nullptr, Unknowns::kToText).status());
    return BoundNode(BoundUtility{});
  }
  if (IsSchemaChange(node)) return DdlBinder(context_, expressions_, queries_, dml_.rows()).Node(statement);
  queries_.set_top_ctes(TopCtes(node));
  if (const auto* select = std::get_if<ParsedSelectPtr>(&node)) {
    ASSIGN_OR_RETURN(Output output, queries_.Select(**select, nullptr, Unknowns::kToText));
    PlanModifiers(*output.root, context_.options().format, output.result);
    if (statement.source) NarrowAddresses(context_, *statement.source, output);
    RemoveUnreadSubqueries(*output.root, context_.required());
    return BoundNode(BoundQuery{std::move(output.root), std::move(output.result)});
  }
  if (const auto* explain = std::get_if<ParsedExplain>(&node)) return Explain(*explain);
  if (const auto* vacuum = std::get_if<ParsedVacuum>(&node)) {
    for (const ParsedTableName& name : vacuum->tables) RETURN_IF_ERROR(expressions_.catalog().FindTable(name).status());
    return BoundNode(BoundUtility{});
  }
  if (IsUtility(node)) return BoundNode(BoundUtility{});
  return Change(node, ChangePlace::kTop);
}

StatusOr<BoundStatement> StatementBinder::Statement(const ParsedStatement& statement) {
  if (statement.by_ids) {
    ASSIGN_OR_RETURN(
        const ParsedStatement stored,
        ReadStoredStatement(*statement.by_ids, LookupIn(context_.runtime_context(), context_.options().catalog)));
    context_.nesting().views.emplace_back();  // for relations by id
    context_.mode().places = false;
    return Statement(stored);
  }
  BoundStatement out;
  out.command = CommandName(statement.node);
  ASSIGN_OR_RETURN(out.node, Node(statement));
  RETURN_IF_ERROR(CheckRowVersionUses(context_, out.node));
  out.constant_errors = FindConstantErrors(out.node, context_.options().format);
  RETURN_IF_ERROR(context_.FinishParameters(out));
  out.uses = std::move(context_.uses());
  out.privileges = context_.required().Take();
  out.functions = context_.required().Calls();
  out.made_for = context_.policies().made_for;
  out.cacheable = context_.cacheable();
  out.names_types = context_.names_types();
  out.calls_volatile = context_.options().routine_uses != nullptr && context_.options().routine_uses->calls_volatile;
  out.resolved = std::move(context_.resolved());
  const auto inherit = [&](const std::shared_ptr<const BoundStatement>& inner) {
    auto& target = const_cast<BoundStatement&>(*inner);  // not yet published
    target.parameter_types = out.parameter_types;
    target.uses = out.uses;
    target.calls_volatile = out.calls_volatile;
    target.cacheable = out.cacheable;
    target.names_types = out.names_types;
    target.constant_errors = FindConstantErrors(target.node, context_.options().format);
  };
  if (auto* copy = std::get_if<BoundCopy>(&out.node)) inherit(copy->statement);
  if (auto* explain = std::get_if<BoundExplain>(&out.node)) inherit(explain->statement);
  if (const RoutineUses* const uses = context_.options().routine_uses) {
    for (const auto* const commands : {&uses->rules.before, &uses->rules.after})
      for (const BoundRules::Command& command : *commands) {
        inherit(command.statement);
        RETURN_IF_ERROR(CheckRowVersionUses(context_, command.statement->node));
      }
  }
  return out;
}

StatusOr<ExprPtr> StatementBinder::AssignedExpression(const ParsedExpr& expr, Type target) {
  Scope nothing;
  nothing.clause = "EXECUTE parameters";
  ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(expr, nothing));
  if (HasSubquery(*bound)) return context_.Error("0A000", "cannot use subquery in EXECUTE parameter");
  return expressions_.coercer().Coerce(bound, target, CastContext::kAssignment);
}

namespace {

// Whether the statement may fire a trigger that reads OLD.xmin. Bodies are bound only when they run, so the word
// decides: reading the versions in vain changes no result.
StatusOr<bool> TriggersMayReadVersions(BindContext& context) {
  const BinderOptions& options = context.options();
  if (!options.has_row_versions || options.routine_uses == nullptr) return false;
  const auto lower = [](char c) { return char(std::tolower(uint8_t(c))); };
  for (const TriggeredChange& change : options.routine_uses->changes) {
    if (change.event == TriggerEvent::kInsert) continue;
    for (const TriggerDescriptor& trigger : change.table->descriptor.triggers) {
      if (!trigger.for_each_row) continue;
      if (trigger.when_sql.find(".xmin") != std::string::npos) return true;
      ASSIGN_OR_RETURN(const AccessPtr access, options.catalog.FindAccess(context.runtime_context()));
      const RoutinePtr function = FindRoutine(*access, trigger.function);
      if (function && !std::ranges::search(function->body, std::string_view("xmin"), {}, lower).empty()) return true;
    }
  }
  return false;
}

}  // namespace

StatusOr<BoundStatement> Binder::Bind(const runtime::Context& context, const ParsedStatement& statement,
                                      std::span<const Oid> parameter_types) {
  const std::string_view source = statement.source ? std::string_view(*statement.source) : std::string_view();
  const RoutineUses uses = options_.routine_uses != nullptr ? *options_.routine_uses : RoutineUses();
  for (auto versions = RowVersions::kOmitted;; versions = RowVersions::kIncluded) {
    StatementBinder binder(options_, context, source, parameter_types, statement.parameter_count);
    binder.context().row_versions() = versions;
    StatusOr<BoundStatement> bound = binder.Statement(statement);
    bool lacks_versions = !bound.ok() && binder.context().row_versions() == RowVersions::kWanted;
    if (bound.ok() && versions == RowVersions::kOmitted) {
      ASSIGN_OR_RETURN(lacks_versions, TriggersMayReadVersions(binder.context()));
    }
    if (!lacks_versions) return bound;
    if (options_.routine_uses != nullptr) *options_.routine_uses = uses;
  }
}

StatusOr<std::optional<BoundDdl>> Binder::BindNextStep(const runtime::Context& context,
                                                       const ParsedStatement& statement, SchemaSteps& steps) {
  if (size_t(statement.parameter_count) > steps.parameter_types.size())
    return Status(Code::kNotFound, "42P02", "there is no parameter $1");
  const SchemaSteps before = steps;
  for (auto versions = RowVersions::kOmitted;; versions = RowVersions::kIncluded) {
    StatementBinder binder(options_, context, *statement.source, steps.parameter_types, statement.parameter_count);
    binder.context().row_versions() = versions;
    auto step = binder.NextStep(statement, steps);
    if (step.ok() && *step && (*step)->rows)
      RETURN_IF_ERROR(CheckRowVersionUses(binder.context(), (*step)->rows->node));
    if (step.ok() || binder.context().row_versions() != RowVersions::kWanted) return step;
    steps = before;
  }
}

StatusOr<ExprPtr> Binder::BindExpression(const runtime::Context& context, const ParsedExpr& expr, Type target) {
  StatementBinder binder(options_, context, "", {}, 0);
  ASSIGN_OR_RETURN(ExprPtr bound, binder.AssignedExpression(expr, target));
  RETURN_IF_ERROR(binder.context().CheckCalls());
  return bound;
}

StatusOr<ExprPtr> BindDomainCheck(BindContext& statement, const ParsedExpr& check, Type base, std::vector<Oid>* calls) {
  StatementBinder binder(statement.options(), statement.runtime_context(), "", {}, 0);
  ASSIGN_OR_RETURN(ExprPtr condition, binder.expressions().DomainCondition(check, base));
  calls->append_range(binder.context().required().Calls());
  return condition;
}

StatusOr<BoundStatement> Binder::BindJob(const runtime::Context& context, const TableJob& job) {
  StatementBinder binder(options_, context, "", {}, 0);
  return binder.JobInsert(job);
}

}  // namespace orrery::sql
