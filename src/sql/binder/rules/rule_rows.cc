#include "sql/binder/rules/rule_rows.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {
namespace {

std::vector<ExprPtr> ColumnsAsValues(const Relation& relation) {
  std::vector<ExprPtr> values;
  values.reserve(relation.columns.size());
  for (const RelationColumn& column : relation.columns)
    values.push_back(MakeColumn(column.id, column.type, column.name));
  return values;
}

ExprPtr WithCollationOf(const ColumnDescriptor& column, const ExprPtr& value) {
  if (value->type.collation == column.collation) return value;
  const auto out = std::make_shared<Expr>(*CastExpr(value, {.source = value->type.oid, .target = {value->type.oid}}));
  out->type = column.full_type();
  return out;
}

// Adds NEW, in which generated columns are computed from the other values. `ids` are those that `rules` refer to.
void AddNewRow(const Table& table, const BoundRowRules& rules, const std::vector<ColumnId>& ids,
               std::vector<ExprPtr> values, Scope& scope) {
  const std::function<ExprPtr(const ExprPtr&)> over_values = [&](const ExprPtr& expr) {
    if (expr->kind != Expr::Kind::kColumn) return MapChildren(expr, over_values);
    const ExprPtr& value = values[size_t(std::ranges::find(ids, expr->column) - ids.begin())];
    return value->type.oid == expr->type.oid ? value : Represented(value, expr->type.oid);
  };
  for (const BoundAssignment& generated : (rules.family ? rules.members[0] : rules).generated)
    values[generated.ordinal] = over_values(generated.expr);
  AddRuleRow(table, "new", values, scope);
}

}  // namespace

std::vector<const RuleDescriptor*> PendingRules(BindContext& context, const Table& relation, Privileges change) {
  std::vector<const RuleDescriptor*> rules;
  const std::vector<DescriptorId>* const applied = context.nesting().rule.applied;
  if (applied == nullptr || std::ranges::count(*applied, relation.id()) > 0) return rules;
  const TriggerEvent event = change == privilege::kInsert   ? TriggerEvent::kInsert
                             : change == privilege::kUpdate ? TriggerEvent::kUpdate
                                                            : TriggerEvent::kDelete;
  const BinderOptions& options = context.options();
  const TriggerFiring role = options.is_replica ? TriggerFiring::kReplica : TriggerFiring::kOrigin;
  for (const RuleDescriptor& rule : relation.descriptor.rules) {
    if (options.routine_uses != nullptr) options.routine_uses->rules.is_replica = options.is_replica;
    if (rule.event == event && (rule.firing == role || rule.firing == TriggerFiring::kAlways)) rules.push_back(&rule);
  }
  return rules;
}

const TablePtr& TargetOfChange(const BoundNode& change) {
  if (const auto* const insert = std::get_if<BoundInsert>(&change)) return insert->table;
  if (const auto* const update = std::get_if<BoundUpdate>(&change)) return update->table;
  return std::get<BoundDelete>(change).table;
}

RelationPtr& InputOfChange(BoundNode& change) {
  if (auto* const insert = std::get_if<BoundInsert>(&change)) return insert->input;
  if (auto* const update = std::get_if<BoundUpdate>(&change)) return update->input;
  return std::get<BoundDelete>(change).input;
}

std::vector<ExprPtr>& ReturningOfChange(BoundNode& change) {
  if (auto* const insert = std::get_if<BoundInsert>(&change)) return insert->returning;
  if (auto* const update = std::get_if<BoundUpdate>(&change)) return update->returning;
  return std::get<BoundDelete>(change).returning;
}

std::vector<ResultColumn>& ResultOfChange(BoundNode& change) {
  if (auto* const insert = std::get_if<BoundInsert>(&change)) return insert->result;
  if (auto* const update = std::get_if<BoundUpdate>(&change)) return update->result;
  return std::get<BoundDelete>(change).result;
}

std::vector<uint32_t> VisibleColumnIds(const Table& relation) {
  std::vector<uint32_t> ids;
  for (const ColumnDescriptor& column : relation.columns())
    if (!column.hidden) ids.push_back(column.id);
  return ids;
}

void AddRuleRow(const Table& relation, const std::string& alias, const std::vector<ExprPtr>& values, Scope& scope) {
  scope.tables.push_back({.alias = alias, .schema = relation.schema_name, .table_name = relation.name()});
  for (size_t i = 0; i < relation.columns().size(); ++i) {
    const ColumnDescriptor& column = relation.columns()[i];
    if (column.hidden) continue;
    const bool is_plain = values[i]->kind == Expr::Kind::kColumn;
    scope.columns.push_back({.table = alias,
                             .name = column.name,
                             .id = is_plain ? values[i]->column : 0,
                             .type = column.full_type(),
                             .table_oid = Oid(relation.id().value()),
                             .number = uint16_t(column.id),
                             .merged = true,
                             .value = is_plain ? nullptr : WithCollationOf(column, values[i])});
  }
}

RuleRows RowsOfChange(BoundNode& change) {
  const Table& table = *TargetOfChange(change);
  RuleRows rows{InputOfChange(change), {}};
  if (const auto* const insert = std::get_if<BoundInsert>(&change)) {
    AddNewRow(table, insert->rules, insert->new_row, ColumnsAsValues(*rows.relation), rows.scope);
    return rows;
  }
  const auto* const update = std::get_if<BoundUpdate>(&change);
  std::vector<ExprPtr> values;
  for (const ColumnId id : update != nullptr ? update->old_row : std::get<BoundDelete>(change).old_row) {
    const ColumnDescriptor& column = table.columns()[values.size()];
    values.push_back(MakeColumn(id, column.full_type(), column.name));
  }
  AddRuleRow(table, "old", values, rows.scope);
  if (update == nullptr) return rows;
  for (const BoundAssignment& assignment : update->set) values[assignment.ordinal] = assignment.expr;
  AddNewRow(table, update->rules, update->new_row, std::move(values), rows.scope);
  return rows;
}

RuleRows TakeRowsOfChange(BoundNode& change) {
  const auto* const insert = std::get_if<BoundInsert>(&change);
  if (insert == nullptr) return RowsOfChange(change);
  RuleRows rows{InputOfChange(change), {}};
  std::vector<ExprPtr> values = ColumnsAsValues(*rows.relation);
  Relation& source = rows.relation->kind == Relation::Kind::kWith ? *rows.relation->inputs[0] : *rows.relation;
  const std::span lists =
      source.kind == Relation::Kind::kProject ? std::span(&source.exprs, 1) : std::span(source.rows);
  for (size_t i = 0; i < values.size() && !lists.empty(); ++i) {
    Relation alone;
    const ExprPtr first = alone.rows.emplace_back(1, lists[0][i])[0];
    if (!HasSideEffects(*first) || HasSubquery(*first) || !OuterColumns(alone).empty()) continue;
    if (std::ranges::any_of(lists, [&](const auto& list) { return list[i] != first; })) continue;
    values[i] = first;
    for (std::vector<ExprPtr>& list : lists) list[i] = MakeConstant(first->type, Datum());
  }
  AddNewRow(*insert->table, insert->rules, insert->new_row, std::move(values), rows.scope);
  return rows;
}

RelationPtr OneEmptyRow() {
  auto values = std::make_shared<Relation>();
  values->rows.emplace_back();
  return values;
}

RelationPtr RuleFilter(RelationPtr input, ExprPtr condition) {
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = input->columns;
  filter->condition = std::move(condition);
  filter->inputs = {std::move(input)};
  return filter;
}

RelationPtr ValuesForRows(const RuleRows& rows, const RelationPtr& values) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = values->columns;
  if (values->kind == Relation::Kind::kValues && values->rows.size() == 1) {
    project->exprs = values->rows[0];
    project->inputs = {rows.relation};
    return project;
  }
  const auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->lateral = true;
  join->columns = rows.relation->columns;
  join->columns.insert(join->columns.end(), values->columns.begin(), values->columns.end());
  join->inputs = {rows.relation, values};
  project->exprs = ColumnsAsValues(*values);
  project->inputs = {join};
  return project;
}

const std::vector<ParsedFromPtr>* FromOfCommand(const ParsedNode& command) {
  if (const auto* const update = std::get_if<ParsedUpdate>(&command)) return &update->from;
  if (const auto* const deletion = std::get_if<ParsedDelete>(&command)) return &deletion->from;
  const auto* const insert = std::get_if<ParsedInsert>(&command);
  const ParsedSelect* query = insert != nullptr ? insert->source.get() : std::get<ParsedSelectPtr>(command).get();
  if (insert != nullptr && query != nullptr && query->from.size() == 1) {
    const ParsedFrom& item = *query->from[0];
    if (item.subquery && !item.subquery->left && item.alias.name == kInsertedQuery) query = item.subquery.get();
  }
  return query != nullptr && (insert == nullptr || query->values.empty()) ? &query->from : nullptr;
}

}  // namespace orrery::sql
