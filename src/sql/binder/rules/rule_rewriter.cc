#include "sql/binder/rules/rule_rewriter.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/parser/cursor_words.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/routines/bind_routine_statements.h"
#include "sql/binder/rules/rule_rows.h"

namespace orrery::sql {
namespace {

constexpr size_t kRuleCommandsMax = 1000;
constexpr int kRuleDepthMax = 50;

// For its lifetime, the binder reads stored text with the privileges of the relation's owner.
class InRule {
 public:
  InRule(BindContext& context, const Table& relation)
      : context_(context),
        owner_(context.required(), OwnerOf(relation.descriptor)),
        mode_(context.mode()),
        ctes_(std::exchange(context.nesting().ctes, nullptr)) {
    context.mode().places = false;
    context.nesting().views.emplace_back();  // for relations by id
  }
  ~InRule() {
    context_.nesting().views.pop_back();
    context_.nesting().ctes = ctes_;
    context_.mode() = mode_;
  }
  InRule(const InRule&) = delete;
  InRule& operator=(const InRule&) = delete;

 private:
  BindContext& context_;
  const Requirements::InView owner_;
  const BindMode mode_;
  CteFrame* const ctes_;
};

Privileges PrivilegeOfChange(const ParsedNode& change) {
  if (std::holds_alternative<ParsedInsert>(change)) return privilege::kInsert;
  return std::holds_alternative<ParsedUpdate>(change) ? privilege::kUpdate : privilege::kDelete;
}

// Arranges the values of a command's RETURNING by the relation's present ordinals. A column that has since been added
// or changed its type gets none.
std::vector<ExprPtr> ReturnedByOrdinal(const Table& relation, const RuleCommand& command,
                                       const std::vector<ExprPtr>& values) {
  // Older releases did not store the IDs. If a column was dropped, the list is taken to be of the original columns.
  std::vector<uint32_t> ids = command.returned_columns.empty() ? VisibleColumnIds(relation) : command.returned_columns;
  if (ids.size() < values.size()) {
    ids.resize(values.size());
    std::iota(ids.begin(), ids.end(), 1);
  }
  std::vector<ExprPtr> row(relation.columns().size());
  for (size_t i = 0; i < values.size(); ++i) {
    const int ordinal = relation.OrdinalOfId(ids[i]);
    if (ordinal >= 0 && relation.columns()[ordinal].type == values[i]->type.oid) row[ordinal] = values[i];
  }
  return row;
}

// A command's RETURNING computes a row of the rule's relation, over which that of its cause is evaluated.
Status PassReturning(BoundNode& cause, const RuleCommand& stored, BoundNode& command) {
  const std::vector<ExprPtr> values = std::exchange(ReturningOfChange(command), {});
  ResultOfChange(command).clear();
  if (values.empty()) return OkStatus();
  const std::vector<ExprPtr> row = ReturnedByOrdinal(*TargetOfChange(cause), stored, values);
  const auto* const insert = std::get_if<BoundInsert>(&cause);
  const auto* const update = std::get_if<BoundUpdate>(&cause);
  const std::vector<ColumnId>& ids = insert   ? insert->new_row
                                     : update ? update->new_row
                                              : std::get<BoundDelete>(cause).old_row;
  Status status;
  const std::function<ExprPtr(const ExprPtr&)> replace = [&](const ExprPtr& expr) {
    if (expr->query && !OuterColumns(*expr->query).empty())
      status = UnsupportedError("a correlated subquery in RETURNING with an INSTEAD rule");
    if (expr->kind != Expr::Kind::kColumn) return MapChildren(expr, replace);
    const auto ordinal = size_t(std::ranges::find(ids, expr->column) - ids.begin());
    if (ordinal < row.size() && row[ordinal]) return row[ordinal];
    if (ordinal < ids.size() || std::holds_alternative<BoundInsert>(command))
      status = UnsupportedError("RETURNING a column that the rule does not return");
    return expr;
  };
  for (const ExprPtr& expr : ReturningOfChange(cause)) ReturningOfChange(command).push_back(replace(expr));
  ResultOfChange(command) = ResultOfChange(cause);
  return status;
}

bool HasChangeInWith(const ParsedNode& statement) {
  return std::ranges::any_of(*TopCtes(statement), [](const ParsedCte& cte) { return cte.change != nullptr; });
}

Status CheckRulesReturn(const std::vector<const RuleDescriptor*>& rules, const Table& relation) {
  if (std::ranges::none_of(rules, &RuleDescriptor::is_instead)) return OkStatus();
  ptrdiff_t lists = 0;
  for (const RuleDescriptor* const rule : rules)
    lists += std::ranges::count_if(rule->commands, &RuleCommand::has_returning);
  if (lists == 1) return OkStatus();
  if (lists > 1) return {Code::kUnimplemented, "0A000", "cannot have RETURNING lists in multiple rules"};
  const std::string event = rules[0]->event_name();
  return Status(Code::kUnimplemented, "0A000",
                "cannot perform " + event + " RETURNING on relation \"" + relation.name() + "\"")
      .WithHint("You need an unconditional ON " + event + " DO INSTEAD rule with a RETURNING clause.");
}

}  // namespace

StatusOr<ExprPtr> RuleRewriter::Condition(const RuleDescriptor& rule, const Table& relation, Scope rows) {
  const InRule in_rule(context_, relation);
  const RelationLookup lookup = LookupIn(context_.runtime_context(), context_.options().catalog);
  ASSIGN_OR_RETURN(const ParsedStatement stored, ReadStoredStatement(rule.condition_sql, lookup, relation.id()));
  rows.Enter("WHERE");
  ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.Bind(*std::get<ParsedSelectPtr>(stored.node)->where, rows));
  return expressions_.coercer().CoerceBool(condition, "WHERE");
}

StatusOr<bool> RuleRewriter::UsesRows(const Change& command) {
  if (command.command->reads_rows || command.rule->condition_sql.empty()) return command.command->reads_rows;
  std::vector<ExprPtr> values;
  for (const ColumnDescriptor& column : command.relation->columns())
    values.push_back(MakeColumn(context_.NewColumn(), column.full_type(), column.name));
  Scope rows;
  for (const char* const alias : {"old", "new"}) AddRuleRow(*command.relation, alias, values, rows);
  ASSIGN_OR_RETURN(const ExprPtr condition, Condition(*command.rule, *command.relation, rows));
  return !OuterColumns(*RuleFilter(OneEmptyRow(), condition)).empty();
}

StatusOr<BoundNode> RuleRewriter::BindOne(const Change& change, ChangeUse use) {
  const auto bind = [&](const RuleRows* rows) -> StatusOr<BoundNode> {
    BindNesting& nesting = context_.nesting();
    const absl::Cleanup restore = [&, rule = nesting.rule, ctes = nesting.ctes] {
      nesting.rule = rule;
      nesting.ctes = ctes;
    };
    nesting.rule = {&change.applied, use, rows, rows != nullptr ? FromOfCommand(change.node) : nullptr};
    if (place_ != ChangePlace::kInWith) queries_.set_top_ctes(TopCtes(change.node));
    const auto* const query = std::get_if<ParsedSelectPtr>(&change.node);
    if (query == nullptr) return dml_.WithoutRules(change.node);
    ASSIGN_OR_RETURN(Output output, queries_.Select(**query, nullptr, Unknowns::kToText));
    return BoundNode(BoundQuery{std::move(output.root), std::move(output.result)});
  };
  if (change.cause == nullptr) return bind(nullptr);
  ASSIGN_OR_RETURN(const bool uses_rows, UsesRows(change));
  ASSIGN_OR_RETURN(BoundNode cause,
                   BindOne(*change.cause, uses_rows ? ChangeUse::kProvidesRows : ChangeUse::kCountsRows));
  RuleRows rows = TakeRowsOfChange(cause);
  if (!change.rule->condition_sql.empty()) {
    ASSIGN_OR_RETURN(const ExprPtr condition, Condition(*change.rule, *change.relation, rows.scope));
    rows.relation = RuleFilter(rows.relation, condition);
  }
  const InRule in_rule(context_, *change.relation);
  ASSIGN_OR_RETURN(BoundNode bound, bind(&rows));
  if (!std::holds_alternative<BoundQuery>(bound)) RETURN_IF_ERROR(PassReturning(cause, *change.command, bound));
  return bound;
}

RuleRewriter::Rules RuleRewriter::RulesFor(const Change& change, const BoundNode& bound) {
  if (std::holds_alternative<BoundQuery>(bound)) return {};
  const auto* const outer = std::exchange(context_.nesting().rule.applied, &change.applied);
  Rules rules = PendingRules(context_, *TargetOfChange(bound), PrivilegeOfChange(change.node));
  context_.nesting().rule.applied = outer;
  return rules;
}

Status RuleRewriter::AddCommands(const Change& change, const TablePtr& relation, const RuleDescriptor& rule,
                                 Products& out) {
  int depth = 0;
  for (const Change* above = &change; above->cause != nullptr && !rule.commands.empty();
       above = above->cause, ++depth) {
    if (above->relation->id() == relation->id() && above->rule->event == rule.event)
      return context_.Error("42P17", "infinite recursion detected in rules for relation \"" + relation->name() + "\"");
  }
  const RelationLookup lookup = LookupIn(context_.runtime_context(), context_.options().catalog);
  for (const RuleCommand& command : rule.commands) {
    if (++commands_ > kRuleCommandsMax || depth > kRuleDepthMax)
      return context_.Error("54001", "the statement fires too many rules");
    if (command.sql.empty()) {
      const auto text = [](const std::string& value) { return MakeConstant({oid::kText}, Datum::Bytes(value)); };
      const RelationPtr call = OneEmptyRow();
      ASSIGN_OR_RETURN(
          call->rows[0].emplace_back(),
          expressions_.functions().CallFunction("pg_notify", {text(command.channel), text(command.payload)}, -1));
      call->columns = {{context_.NewColumn(), "pg_notify", {oid::kVoid}}};
      out.push_back({BoundQuery{call, {{"pg_notify", {oid::kVoid}}}}, "SELECT"});
      continue;
    }
    ASSIGN_OR_RETURN(const ParsedStatement stored, ReadStoredStatement(command.sql, lookup, relation->id()));
    Change next{stored.node, &change, relation, &rule, &command};
    ASSIGN_OR_RETURN(BoundNode bound, BindOne(next, ChangeUse::kRuns));
    RETURN_IF_ERROR(Rewrite(next, std::move(bound), out));
  }
  return OkStatus();
}

// The change itself, for the rows that no INSTEAD rule takes.
Status RuleRewriter::AddRemainder(Change& change, BoundNode bound, const Rules& rules, Products& out) {
  if (std::ranges::any_of(rules, &RuleDescriptor::replaces_statement)) return OkStatus();
  const TablePtr relation = TargetOfChange(bound);
  change.applied.push_back(relation->id());
  if (const Privileges needed = PrivilegeOfChange(change.node);
      relation->is_view() && !HasInsteadTrigger(*relation, needed)) {
    if (std::ranges::any_of(rules, &RuleDescriptor::is_instead))
      return dml_.target().NotChangeable(*relation, needed,
                                         "Views with conditional DO INSTEAD rules are not automatically updatable.");
    ASSIGN_OR_RETURN(bound, BindOne(change, ChangeUse::kRuns));
  }
  std::vector<ExprPtr> tests;
  for (const RuleDescriptor* const rule : rules) {
    if (!rule->is_instead) continue;
    const auto is_not_true = New(Expr::Kind::kBooleanTest, {oid::kBool}, -1);
    is_not_true->test = ParsedExpr::Test::kNotTrue;
    ASSIGN_OR_RETURN(is_not_true->args.emplace_back(), Condition(*rule, *relation, RowsOfChange(bound).scope));
    tests.push_back(is_not_true);
  }
  if (!tests.empty()) InputOfChange(bound) = RuleFilter(InputOfChange(bound), MakeAnd(std::move(tests)));
  return Rewrite(change, std::move(bound), out);
}

Status RuleRewriter::Rewrite(Change& change, BoundNode bound, Products& out) {
  const Rules rules = RulesFor(change, bound);
  if (rules.empty()) {
    out.push_back({std::move(bound), CommandName(change.node), !change.cause, change.rule && change.rule->is_instead});
    return OkStatus();
  }
  if (change.cause != nullptr && HasChangeInWith(change.node))  // each further command would repeat that change
    return UnsupportedError("a data-modifying WITH query in a command of a rule that fires other rules");
  const TablePtr relation = TargetOfChange(bound);  // owns the rules
  if (!ResultOfChange(bound).empty()) RETURN_IF_ERROR(CheckRulesReturn(rules, *relation));
  has_instead_ |= change.cause == nullptr && std::ranges::any_of(rules, &RuleDescriptor::replaces_statement);
  // Commands see inserted rows, and rows that have yet to be updated or deleted.
  Products later;
  for (const RuleDescriptor* const rule : rules)
    RETURN_IF_ERROR(AddCommands(change, relation, *rule, rule->event == TriggerEvent::kInsert ? later : out));
  RETURN_IF_ERROR(AddRemainder(change, std::move(bound), rules, out));
  std::ranges::move(later, std::back_inserter(out));
  return OkStatus();
}

// The command tag counts the rows of the original statement, or else of the last INSTEAD command of the same kind.
StatusOr<BoundNode> RuleRewriter::Finish(const ParsedNode& statement, Products products) {
  const auto rank = [&](Product& product) {
    if (std::holds_alternative<BoundQuery>(product.node)) return 0;
    if (product.is_original || !ResultOfChange(product.node).empty()) return 2;
    return product.is_instead && product.command == CommandName(statement) ? 1 : 0;
  };
  if (products.empty()) {
    context_.required() = {};  // nothing runs, so PostgreSQL checks no privilege
    products.push_back({BoundQuery{OneEmptyRow(), {}}, "SELECT"});
  }
  Product& main = *std::ranges::max_element(products.rbegin(), products.rend(), {}, rank);
  RoutineUses* const uses = context_.options().routine_uses;
  if (uses == nullptr) return std::move(main.node);  // the statement is only being checked
  uses->rules.has_instead = has_instead_;
  uses->rules.counts_rows = rank(main) > 0 && main.command == CommandName(statement);
  for (Product& product : products) {
    if (&product == &main && !std::holds_alternative<BoundQuery>(main.node)) continue;
    uses->calls = uses->calls_volatile = true;  // the commands run as a routine's statements would
    NoteTriggers(context_, product.node);
    const auto command = std::make_shared<BoundStatement>();
    command->node = std::move(product.node);
    command->command = product.command;
    (&product < &main ? uses->rules.before : uses->rules.after).push_back({command, std::exchange(uses->changes, {})});
  }
  if (main.command != "SELECT") return std::move(main.node);
  return BoundNode(BoundQuery{RuleFilter(OneEmptyRow(), MakeConstant({oid::kBool}, Datum::Bool(false))), {}});
}

StatusOr<BoundNode> RuleRewriter::Bind(const ParsedNode& statement, ChangePlace place) {
  Change change{statement};
  place_ = place;
  ASSIGN_OR_RETURN(BoundNode bound, BindOne(change, ChangeUse::kRuns));
  if (context_.mode().keeps || RulesFor(change, bound).empty()) return bound;
  const ChangeClauses clauses = ClausesOfChange(statement);
  if (clauses.condition != nullptr && *clauses.condition && IsWord(**clauses.condition, kCurrentOf))
    return UnsupportedError("WHERE CURRENT OF on a table with rules");
  Products products;
  RETURN_IF_ERROR(Rewrite(change, std::move(bound), products));
  const bool is_one_change = products.size() == 1 && products[0].command != "SELECT";
  if (place != ChangePlace::kTop) {
    if (is_one_change) return std::move(products[0].node);
    return UnsupportedError(std::string("a data-modifying statement in ") +
                            (place == ChangePlace::kInWith ? "WITH" : "COPY") +
                            " that rules do not rewrite into one statement");
  }
  if ((products.size() > 1 && !clauses.ctes->empty()) || (!is_one_change && HasChangeInWith(statement)))
    return context_.Error("0A000", "WITH cannot be used in a query that is rewritten by rules into multiple queries");
  return Finish(statement, std::move(products));
}

}  // namespace orrery::sql
