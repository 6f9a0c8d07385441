#include "sql/binder/rules/rule_definition.h"

#include <algorithm>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/rules/rule_rows.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {
namespace {

Status InvalidRule(const std::string& message) { return {Code::kInvalidArgument, "42P17", message}; }

Status CheckReturnedRow(const std::vector<ResultColumn>& row, const CreateRule& create, const Table& relation) {
  if (create.condition || !create.is_instead) {
    return {Code::kUnimplemented, "0A000",
            std::string("RETURNING lists are not supported in ") + (create.condition ? "conditional" : "non-INSTEAD") +
                " rules"};
  }
  size_t count = 0;
  for (const ColumnDescriptor& column : relation.columns()) {
    if (column.hidden) continue;
    if (count == row.size()) return InvalidRule("RETURNING list has too few entries");
    if (row[count++].type.oid != column.type)
      return InvalidRule("RETURNING list's entry " + std::to_string(count) + " has different type from column \"" +
                         column.name + "\"");
  }
  return count < row.size() ? InvalidRule("RETURNING list has too many entries") : OkStatus();
}

// Adds OLD or NEW, and returns the mention that records its use.
uint32_t AddDeclaredRow(BindContext& context, const Table& relation, const std::string& alias, RuleRows& rows) {
  std::vector<ExprPtr> values;
  for (const ColumnDescriptor& column : relation.columns()) {
    rows.relation->columns.push_back({context.NewColumn(), column.name, column.full_type()});
    values.push_back(MakeColumn(rows.relation->columns.back().id, column.full_type(), column.name));
  }
  AddRuleRow(relation, alias, values, rows.scope);
  const uint32_t mention = context.required().Probe(relation);
  for (ScopeColumn& column : rows.scope.columns)
    if (column.table == alias) column.mention = mention;
  return mention;
}

// Consumes `statement`, which is the rule's condition or one of its commands.
StatusOr<RuleCommand> StoreRuleStatement(BindContext& outer, const CreateRule& create, const Table& relation,
                                         const ParsedStatement& statement) {
  auto& node = const_cast<ParsedNode&>(statement.node);
  const bool is_condition = &statement == create.condition.get();
  QueryNotes notes;
  StatementBinder binder(outer.options(), outer.runtime_context(), "", {}, 0);
  BindContext& context = binder.context();
  context.mode() = {.places = false, .folds = false, .keeps = true, .notes = &notes};
  RuleRows rows{std::make_shared<Relation>(), {}};
  const bool has_old = create.event != TriggerEvent::kInsert, has_new = create.event != TriggerEvent::kDelete;
  const uint32_t old_row = has_old || !is_condition ? AddDeclaredRow(context, relation, "old", rows) : 0;
  const uint32_t new_row = has_new || !is_condition ? AddDeclaredRow(context, relation, "new", rows) : 0;
  for (ScopeColumn& column : rows.scope.columns) column.merged = !is_condition;
  const std::vector<DescriptorId> none;
  context.nesting().rule = {&none, ChangeUse::kRuns, &rows, FromOfCommand(node)};
  RuleCommand out;
  binder.queries().set_top_ctes(TopCtes(node));
  if (const auto* const ctes = TopCtes(node);
      ctes != nullptr && std::ranges::any_of(*ctes, [](const ParsedCte& cte) { return cte.change != nullptr; }))
    outer.NeedVersion26();
  const auto* const insert = std::get_if<ParsedInsert>(&node);
  const ParsedSelect* query = insert != nullptr ? insert->source.get() : nullptr;
  if (const auto* const select = std::get_if<ParsedSelectPtr>(&node)) {
    query = select->get();
    RETURN_IF_ERROR(binder.queries().Select(*query, nullptr, Unknowns::kToText).status());
  } else {
    ASSIGN_OR_RETURN(BoundNode bound, binder.dml().WithoutRules(node));
    out.has_returning = !ResultOfChange(bound).empty();
    if (out.has_returning) RETURN_IF_ERROR(CheckReturnedRow(ResultOfChange(bound), create, relation));
    if (out.has_returning) out.returned_columns = VisibleColumnIds(relation);
  }
  if (query != nullptr && query->left)
    return UnsupportedError("UNION, INTERSECT or EXCEPT as the command of a rule").WithHint("Put it in a subquery.");
  if (!context.parameters().empty()) return UnsupportedError("WHERE CURRENT OF in a rule");
  const auto reads = [&](uint32_t mention) { return mention != 0 && !context.required().ColumnsRead(mention).empty(); };
  if (!has_old && reads(old_row)) return InvalidRule("ON INSERT rule cannot use OLD");
  if (!has_new && reads(new_row)) return InvalidRule("ON DELETE rule cannot use NEW");
  out.reads_rows = reads(old_row) || reads(new_row);
  for (const TableUse& use : context.uses()) {
    if (use.table->descriptor.temporary && !relation.descriptor.temporary)
      return UnsupportedError("a temporary table in a rule of a permanent relation");
  }
  RETURN_IF_ERROR(notes.WriteInto(node));
  ASSIGN_OR_RETURN(
      out.sql, WriteStoredStatement(node, LookupIn(outer.runtime_context(), outer.options().catalog), relation.id()));
  return out;
}

}  // namespace

StatusOr<RuleDescriptor> DefineRule(BindContext& context, CatalogResolver& catalog, const ParsedStatement& statement) {
  ASSIGN_OR_RETURN(const std::vector<ParsedStatement> own,  // a tree that may be consumed
                   Parse(statement.text(), {}, statement.dialect));
  const CreateRule* const create = own.size() == 1 ? RoutineActionOf<CreateRule>(own[0].node) : nullptr;
  if (create == nullptr) return InternalError("the text of CREATE RULE is another statement");
  ASSIGN_OR_RETURN(const TablePtr relation, catalog.FindTable(create->table));
  if (relation->descriptor.kind == RelationKind::kMaterializedView)
    return context.Error("0A000", "rules on materialized views are not supported");
  if (relation->is_sequence()) return context.Error("42809", "relation \"" + relation->name() + "\" cannot have rules");
  if (relation->virtual_table)
    return context.Error("42501", "permission denied: \"" + relation->name() + "\" is a system catalog");
  RuleDescriptor rule{.name = create->name, .event = create->event, .is_instead = create->is_instead};
  if (create->condition) {
    ASSIGN_OR_RETURN(const RuleCommand condition, StoreRuleStatement(context, *create, *relation, *create->condition));
    rule.condition_sql = condition.sql;
  }
  for (const auto& command : create->commands) {
    if (const auto* const unsupported = std::get_if<ParsedUnsupported>(&command->node)) return unsupported->status;
    if (const auto* const session = std::get_if<SessionStatementPtr>(&command->node)) {
      if (create->condition)
        return InvalidRule("rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions");
      const auto& notify = std::get<Notify>((*session)->action);
      rule.commands.push_back({.channel = notify.channel, .payload = notify.payload});
      continue;
    }
    if (IsSchemaChange(command->node)) return context.Error("42601", "SELECT ... INTO is not allowed here");
    ASSIGN_OR_RETURN(rule.commands.emplace_back(), StoreRuleStatement(context, *create, *relation, *command));
  }
  if (std::ranges::count_if(rule.commands, &RuleCommand::has_returning) > 1)
    return context.Error("0A000", "cannot have multiple RETURNING lists in a rule");
  return rule;
}

}  // namespace orrery::sql
