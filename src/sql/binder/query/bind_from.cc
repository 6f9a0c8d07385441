// FROM: tables, subqueries, functions, CTEs and joins become relations; their columns enter the scope.
#include <algorithm>

#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/select_block.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/query/table_forms.h"

namespace orrery::sql {

namespace {
// Whether `right` reads columns of `left`: then it runs for each of its rows.
bool Reads(const Relation& right, const Relation& left) {
  std::vector<ColumnId> read;
  CollectColumns(right, read);
  std::sort(read.begin(), read.end());
  return std::any_of(left.columns.begin(), left.columns.end(),
                     [&](const RelationColumn& c) { return std::binary_search(read.begin(), read.end(), c.id); });
}

RelationPtr MakeJoin(JoinType type, RelationPtr left, RelationPtr right) {
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->join = type;
  join->lateral = Reads(*right, *left);
  join->columns = left->columns;
  join->columns.insert(join->columns.end(), right->columns.begin(), right->columns.end());
  join->inputs = {std::move(left), std::move(right)};
  return join;
}
}  // namespace

Status QueryBinder::AddTable(Scope& scope, ScopeTable table) {
  for (const ScopeTable& other : std::span(scope.tables).subspan(std::min(scope.first_rival, scope.tables.size()))) {
    if (other.access == Reach::kHidden) continue;
    const bool both_plain = other.table && table.table && other.alias == other.table_name &&
                            table.alias == table.table_name && other.schema != table.schema;
    if (other.alias == table.alias && !other.alias.empty() && !both_plain)
      return context_.Error("42712", "table name \"" + table.alias + "\" specified more than once");
  }
  scope.tables.push_back(std::move(table));
  return OkStatus();
}

StatusOr<RelationPtr> QueryBinder::From(const std::vector<ParsedFromPtr>& items, Scope& scope) {
  if (RuleState& rule = context_.nesting().rule; &items == rule.from) {
    const RuleRows& rows = *rule.rows;
    rule.from = nullptr;
    const Scope* const parent = std::exchange(scope.parent, &rows.scope);
    ASSIGN_OR_RETURN(const RelationPtr own, From(items, scope));
    rule.from = &items;
    scope.parent = parent;
    for (const ScopeTable& row : rows.scope.tables) RETURN_IF_ERROR(AddTable(scope, row));
    scope.columns.insert(scope.columns.end(), rows.scope.columns.begin(), rows.scope.columns.end());
    return items.empty() ? rows.relation : MakeJoin(JoinType::kInner, rows.relation, own);
  }
  RelationPtr out;
  for (const ParsedFromPtr& item : items) {
    ASSIGN_OR_RETURN(RelationPtr relation, FromItem(*item, scope));
    if (!out) {
      out = std::move(relation);
      continue;
    }
    out = MakeJoin(JoinType::kInner, std::move(out), std::move(relation));
  }
  if (out) return out;
  auto one_row = std::make_shared<Relation>();
  one_row->kind = Relation::Kind::kValues;
  one_row->rows.emplace_back();
  return one_row;
}

// `scope` holds what stands to the left: LATERAL may use it; the item's own columns are added.
StatusOr<RelationPtr> QueryBinder::FromItem(const ParsedFrom& item, Scope& scope) {
  switch (item.kind) {
    case ParsedFrom::Kind::kTable: return FromTable(item, scope);
    case ParsedFrom::Kind::kSubquery: return FromSubquery(item, scope);
    case ParsedFrom::Kind::kFunction:
      return IsTableForm(*item.functions[0]) ? FromTableForm(item, scope) : FromFunction(item, scope);
    case ParsedFrom::Kind::kJoin: return Join(item, scope);
  }
  return InternalError("unknown kind of FROM item");
}

StatusOr<RelationPtr> QueryBinder::FromTable(const ParsedFrom& item, Scope& scope) {
  const auto refuse_sample = [&] {
    if (item.sample_method.empty()) return OkStatus();
    return context_.Error("0A000", "TABLESAMPLE clause can only be applied to tables and materialized views",
                          item.position);
  };
  if (item.table.schema.empty())
    for (CteFrame* frame = context_.nesting().ctes; frame; frame = frame->outer) {
      if (frame->cte->name != item.table.name) continue;
      RETURN_IF_ERROR(refuse_sample());
      return FromCte(*frame, item, scope);
    }
  if (auto rows = FromTransitionTable(item, scope); !rows.ok() || *rows) {
    RETURN_IF_ERROR(refuse_sample());
    return rows;
  }
  const bool locks_rows =
      LockOf(scope, item.alias.name.empty() ? item.table.name : item.alias.name).strength != RowLock::kNone;
  const TableLockMode mode = locks_rows ? TableLockMode::kRowShare : TableLockMode::kAccessShare;
  ASSIGN_OR_RETURN(const TablePtr named, catalog_.FindTable(item.table, mode));
  ASSIGN_OR_RETURN(const TablePtr table,
                   item.table.only ? catalog_.WithSystemColumns(named) : catalog_.WithDescendants(named, mode));
  const std::string alias = item.alias.name.empty() ? table->name() : item.alias.name;
  if (context_.mode().notes) context_.mode().notes->FromTable(item, *table, alias);
  // Earlier releases accepted and ignored the clause, and their stored queries must still run.
  if ((table->is_view() || table->is_sequence()) && !context_.is_in_stored_query()) RETURN_IF_ERROR(refuse_sample());
  if (table->is_view()) return FromView(item, table, scope);
  RETURN_IF_ERROR(CheckPopulated(*table));
  RETURN_IF_ERROR(AddTable(scope, {alias, table->schema_name, table->name(), table}));
  const size_t first = scope.columns.size();
  const LockClause lock = LockOf(scope, alias);
  const bool locks = lock.strength != RowLock::kNone;
  const uint32_t mention = context_.required().Mention(*table, privilege::kSelect | (locks ? privilege::kUpdate : 0));
  ASSIGN_OR_RETURN(const RelationPtr scan, tables_.ScanOf(table, alias, mention, scope));
  if (item.alias.columns.size() > scope.columns.size() - first)
    return context_.Error("42P10", "table \"" + alias + "\" has " + std::to_string(scope.columns.size() - first) +
                                       " columns available but " + std::to_string(item.alias.columns.size()) +
                                       " columns specified");
  for (size_t i = 0; i < item.alias.columns.size(); ++i) scope.columns[first + i].name = item.alias.columns[i];
  if (!table->virtual_table) scan->lock = lock;
  if (table->is_sequence() && locks)
    return context_.Error("42809", "cannot lock rows in sequence \"" + table->name() + "\"");
  const PolicyBinder::Use use = locks ? PolicyBinder::Use::kLock : PolicyBinder::Use::kRead;
  ASSIGN_OR_RETURN(RelationPtr seen, policies_.Guarded(scan, use));
  return item.sample_method.empty() ? seen : Sampled(std::move(seen), item, scope);
}

Status QueryBinder::AddOutput(const Output& output, const ParsedAlias& alias, std::string_view fallback, Scope& scope) {
  const std::string name = alias.name.empty() ? std::string(fallback) : alias.name;
  RETURN_IF_ERROR(AddTable(scope, {name, "", "", nullptr}));
  if (alias.columns.size() > output.result.size())
    return context_.Error("42P10", "table \"" + name + "\" has " + std::to_string(output.result.size()) +
                                       " columns available but " + std::to_string(alias.columns.size()) +
                                       " columns specified");
  for (size_t i = 0; i < output.result.size(); ++i)
    scope.columns.push_back({.table = name,
                             .name = i < alias.columns.size() ? alias.columns[i] : output.result[i].name,
                             .id = output.root->columns[i].id,
                             .type = output.result[i].type,
                             .table_oid = output.result[i].table_oid,
                             .number = output.result[i].column_number});
  columns_.NoteRowColumns(*output.root, output.root->columns);
  return OkStatus();
}

StatusOr<RelationPtr> QueryBinder::FromSubquery(const ParsedFrom& item, Scope& scope) {
  // Without LATERAL the subquery does not see what stands beside it; hints know of it all the same.
  Scope hidden;
  if (!item.lateral) {
    hidden.parent = scope.parent;
    hidden.tables = scope.tables;
    hidden.columns = scope.columns;
    for (ScopeTable& table : hidden.tables)
      table.needs_lateral = std::exchange(table.access, Reach::kHidden) == Reach::kOpen;
    for (ScopeColumn& column : hidden.columns) column.access = Reach::kHidden;
  }
  ASSIGN_OR_RETURN(Output output, Select(*item.subquery, item.lateral ? &scope : &hidden, Unknowns::kToText,
                                         LocksWithin(scope, item.alias.name)));
  RETURN_IF_ERROR(AddOutput(output, item.alias, "", scope));
  return WithPresence(std::move(output.root), scope);
}

// Inside the nullable side of an outer join a subquery gets a column that tells its rows from those the join makes.
RelationPtr QueryBinder::WithPresence(RelationPtr relation, Scope& scope) {
  if (context_.nesting().outer_joins == 0) return relation;
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = relation->columns;
  for (const RelationColumn& column : relation->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  scope.tables.back().present = {context_.NewColumn(), "present", {oid::kBool}};
  project->columns.push_back(scope.tables.back().present);
  project->exprs.push_back(MakeConstant({oid::kBool}, Datum::Bool(true)));
  project->inputs = {std::move(relation)};
  return project;
}

StatusOr<RelationPtr> QueryBinder::Join(const ParsedFrom& item, Scope& scope) {
  const size_t first_column = scope.columns.size(), first_table = scope.tables.size();
  const bool left_nullable = item.join == JoinType::kRight || item.join == JoinType::kFull;
  const bool right_nullable = item.join == JoinType::kLeft || item.join == JoinType::kFull;
  const size_t first_rival =
      std::exchange(scope.first_rival, item.alias.name.empty() ? scope.first_rival : first_table);
  context_.nesting().outer_joins += left_nullable;
  ASSIGN_OR_RETURN(RelationPtr left, FromItem(*item.left, scope));
  context_.nesting().outer_joins += right_nullable - left_nullable;
  const size_t right_column = scope.columns.size(), right_table = scope.tables.size();
  const auto set_access = [&](Reach from, Reach to) {
    for (size_t i = first_table; i < right_table; ++i)
      if (scope.tables[i].access == from) scope.tables[i].access = to;
    for (size_t i = first_column; i < right_column; ++i)
      if (scope.columns[i].access == from) scope.columns[i].access = to;
  };
  if (left_nullable) set_access(Reach::kOpen, Reach::kBadLateral);
  ASSIGN_OR_RETURN(RelationPtr right, FromItem(*item.right, scope));
  if (left_nullable) set_access(Reach::kBadLateral, Reach::kOpen);
  context_.nesting().outer_joins -= right_nullable;
  for (size_t i = first_table; i < scope.tables.size(); ++i)
    if (i < right_table ? left_nullable : right_nullable) scope.tables[i].nullable = true;
  RelationPtr join = MakeJoin(item.join, std::move(left), std::move(right));
  if (item.natural || !item.using_columns.empty()) {
    ASSIGN_OR_RETURN(join, JoinUsing(item, std::move(join), first_column, right_column, scope));
  } else if (item.on) {
    // The condition is about this join alone: what stands before it is out of sight.
    Scope on = scope;
    for (size_t i = 0; i < first_table; ++i) on.tables[i].access = Reach::kHidden;
    for (size_t i = 0; i < first_column; ++i) on.columns[i].access = Reach::kHidden;
    on.Enter("JOIN conditions");
    ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.Bind(*item.on, on));
    ASSIGN_OR_RETURN(join->condition, coercer_.CoerceBool(condition, "JOIN/ON"));
  }
  scope.first_rival = first_rival;
  if (!item.alias.name.empty()) RETURN_IF_ERROR(NameJoin(item, first_column, first_table, scope));
  return join;
}

// (a JOIN b …) AS j: the columns belong to j, and the names of its tables are hidden.
Status QueryBinder::NameJoin(const ParsedFrom& item, size_t first_column, size_t first_table, Scope& scope) {
  const ParsedAlias& alias = item.alias;
  std::vector<ScopeColumn> columns;
  for (size_t i = first_column; i < scope.columns.size(); ++i) {
    ScopeColumn& column = scope.columns[i];
    if (column.access == Reach::kOpen && !column.merged) columns.push_back(column);
    column.access = Reach::kHidden;
  }
  for (size_t i = first_table; i < scope.tables.size(); ++i) scope.tables[i].access = Reach::kHidden;
  if (alias.columns.size() > columns.size())
    return context_.Error("42P10",
                          "join expression \"" + alias.name + "\" has " + std::to_string(columns.size()) +
                              " columns available but " + std::to_string(alias.columns.size()) + " columns specified",
                          item.position);
  RETURN_IF_ERROR(AddTable(scope, {.alias = alias.name, .is_join = true, .unlockable = "a join"}));
  for (size_t i = 0; i < columns.size(); ++i) {
    columns[i].table = alias.name;
    if (i < alias.columns.size()) columns[i].name = alias.columns[i];
    scope.columns.push_back(std::move(columns[i]));
  }
  return OkStatus();
}

// The value of a column that USING makes of two: that of the side which always has a row, else whichever there is. An
// inner join has both, and takes the one that need not be converted.
StatusOr<ExprPtr> QueryBinder::MergedColumn(JoinType join, const ExprPtr& left, const ExprPtr& right) {
  const ExprPtr pair[] = {left, right};
  ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(pair, "JOIN/USING"));
  const Type types[] = {left->type, right->type};
  const int32_t modifier = CommonTypmod(types);
  ExprPtr both[2];
  for (size_t i = 0; i < 2; ++i) {
    ASSIGN_OR_RETURN(both[i], coercer_.Coerce(pair[i], {common}, CastContext::kImplicit));
    if (both[i]->type.typmod != modifier) both[i] = WithoutModifier(both[i]);
  }
  if (join == JoinType::kRight) return both[1];
  if (join != JoinType::kFull) {
    const bool right_is_plain = both[1] == pair[1] && both[0] != pair[0];
    return both[join == JoinType::kInner && right_is_plain ? 1 : 0];
  }
  auto either = std::make_shared<Expr>();
  either->kind = Expr::Kind::kCoalesce;
  either->type = {common, modifier};
  either->args = {both[0], both[1]};
  return collations_.Collated(std::move(either));
}

namespace {
// Its columns stand behind those that the projection has.
void AddInput(Relation& project, RelationPtr input) {
  project.kind = Relation::Kind::kProject;
  for (const RelationColumn& column : input->columns) {
    project.columns.push_back(column);
    project.exprs.push_back(MakeColumn(column.id, column.type, column.name));
  }
  project.inputs = {std::move(input)};
}
}  // namespace

// JOIN … USING, NATURAL JOIN. The left side's columns begin at `left`, the right side's at `right`.
StatusOr<RelationPtr> QueryBinder::JoinUsing(const ParsedFrom& item, RelationPtr join, size_t left, size_t right,
                                             Scope& scope) {
  std::vector<std::string> names = item.using_columns;
  const std::span<ScopeColumn> columns(scope.columns);
  const auto visible = [](std::span<ScopeColumn> side, const std::string& name) {
    std::vector<ScopeColumn*> found;
    for (ScopeColumn& column : side)
      if (!column.merged && column.access == Reach::kOpen && column.name == name) found.push_back(&column);
    return found;
  };
  const std::span<ScopeColumn> left_columns = columns.subspan(left, right - left),
                               right_columns = columns.subspan(right);
  if (item.natural)
    for (const ScopeColumn& column : left_columns)
      if (!column.merged && column.access == Reach::kOpen && !visible(right_columns, column.name).empty())
        names.push_back(column.name);
  std::vector<ExprPtr> conditions;
  std::vector<ScopeColumn> merged;
  auto project = std::make_shared<Relation>();
  for (const std::string& name : names) {
    const auto a = visible(left_columns, name);
    const auto b = visible(right_columns, name);
    for (const auto& [found, side] : {std::pair(a, "left"), std::pair(b, "right")}) {
      if (found.empty())
        return context_.Error("42703",
                              "column \"" + name + "\" specified in USING clause does not exist in " + side + " table",
                              item.position);
      if (found.size() > 1)
        return context_.Error(
            "42702", "common column name \"" + name + "\" appears more than once in " + side + " table", item.position);
    }
    for (const auto* side : {a[0], b[0]}) {
      context_.required().Need(side->mention, privilege::kSelect, side->number);
      if (context_.mode().notes) context_.mode().notes->Read(*side);
    }
    const ExprPtr l = MakeColumn(a[0]->id, a[0]->type, name, a[0]->table);
    const ExprPtr r = MakeColumn(b[0]->id, b[0]->type, name, b[0]->table);
    StatusOr<ExprPtr> equal = functions_.ApplyOperator("=", l, r, item.position);
    if (!equal.ok() && context_.options().format.dialect == Dialect::k17) return equal.status().WithPosition(0);
    ASSIGN_OR_RETURN(const ExprPtr value, MergedColumn(item.join, l, r));
    ASSIGN_OR_RETURN(conditions.emplace_back(), std::move(equal));
    ScopeColumn column{.table = "", .name = name, .type = value->type};
    if (value->kind == Expr::Kind::kColumn) {
      const ScopeColumn& origin = value->column == a[0]->id ? *a[0] : *b[0];
      column.id = origin.id;
      const bool is_same = origin.type == value->type;
      column.table_oid = is_same ? origin.table_oid : 0;
      column.number = is_same ? origin.number : uint16_t(0);
    } else {
      column.id = context_.NewColumn();
      project->exprs.push_back(value);
      project->columns.push_back({column.id, name, column.type});
    }
    merged.push_back(std::move(column));
    a[0]->merged = b[0]->merged = true;
  }
  if (context_.mode().notes) context_.mode().notes->Using(item, names);
  join->condition = MakeAnd(std::move(conditions));
  if (!item.using_alias.empty()) {  // names the merged columns, and hides nothing
    RETURN_IF_ERROR(AddTable(scope, {.alias = item.using_alias, .is_join = true, .unlockable = "a join"}));
    for (ScopeColumn column : merged) {
      column.table = item.using_alias;
      column.merged = true;
      scope.columns.push_back(std::move(column));
    }
  }
  scope.columns.insert(scope.columns.begin() + ptrdiff_t(left), merged.begin(), merged.end());
  if (project->exprs.empty()) return join;
  AddInput(*project, std::move(join));
  return project;
}

}  // namespace orrery::sql
