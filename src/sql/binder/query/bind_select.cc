// SELECT: a block of FROM, WHERE, GROUP BY, target list, ORDER BY; set operations and VALUES are in
// bind_set.cc. Every expression that sorting or DISTINCT ON needs becomes a target, hidden where it is not
// asked for, so that grouping rewrites all of them alike.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/parser/cursor_words.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/same_query.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

namespace {

RelationPtr Over(Relation::Kind kind, RelationPtr input) {
  auto out = std::make_shared<Relation>();
  out->kind = kind;
  out->columns = input->columns;
  out->inputs = {std::move(input)};
  return out;
}

}  // namespace

StatusOr<Output> QueryBinder::Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                                     const LockClauses& around) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (context_.HasTooManyColumns()) return context_.Error("54001", "statement too complex");
  const Requirements::Query level(context_.required());
  CteFrame* const saved = context_.nesting().ctes;
  const int sets = context_.nesting().sets, outer_joins = std::exchange(context_.nesting().outer_joins, 0);
  CteFrames frames;
  RETURN_IF_ERROR(EnterWith(select.ctes, parent, frames));
  ASSIGN_OR_RETURN(Output output, SelectBody(select, parent, unknowns, around));
  context_.nesting().ctes = saved;
  context_.nesting().sets = sets;
  context_.nesting().outer_joins = outer_joins;
  if (context_.mode().notes) context_.mode().notes->Results(select.targets, output.result);
  if (!frames.empty()) output.root = LeaveWith(frames, std::move(output.root));
  return output;
}

StatusOr<Output> QueryBinder::SelectBody(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                                         const LockClauses& around) {
  if (select.set_operation != SetOperation::kNone) {
    RETURN_IF_ERROR(LocksNotAllowed(around, "UNION/INTERSECT/EXCEPT"));
    return SetOperation(select, parent);
  }
  if (!select.values.empty()) return Values(select, parent);
  return SelectBlock(select, parent, unknowns, around);
}

StatusOr<Output> QueryBinder::SelectBlock(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                                          const LockClauses& around) {
  constexpr uint8_t kAnything = Scope::kAggregates | Scope::kWindows | Scope::kSets;
  Block block(select);
  block.locking = select.locking;
  block.locking.insert(block.locking.end(), around.begin(), around.end());
  block.unknowns = unknowns;
  block.query.select = &select;
  Scope& scope = block.scope;
  scope.parent = parent;
  scope.query = &block.query;
  scope.Enter("FROM");
  scope.locking = &block.locking;
  ASSIGN_OR_RETURN(block.relation, From(select.from, scope));
  scope.locking = nullptr;
  scope.Enter("SELECT", kAnything);
  RETURN_IF_ERROR(Targets(block, select.targets));
  RETURN_IF_ERROR(block.CarryTraversal(context_));
  block.visible = block.targets.size();
  if (select.where) {
    scope.Enter("WHERE");
    ASSIGN_OR_RETURN(const ExprPtr where, expressions_.Bind(*select.where, scope));
    RelationPtr filter = Over(Relation::Kind::kFilter, std::move(block.relation));
    ASSIGN_OR_RETURN(filter->condition, coercer_.CoerceBool(where, "WHERE"));
    block.relation = std::move(filter);
  }
  if (select.having) {
    scope.Enter("HAVING", Scope::kAggregates);
    ASSIGN_OR_RETURN(const ExprPtr having, expressions_.Bind(*select.having, scope));
    ASSIGN_OR_RETURN(block.having, coercer_.CoerceBool(having, "HAVING"));
  }
  scope.Enter("ORDER BY", kAnything);
  RETURN_IF_ERROR(OrderBy(block));
  scope.Enter("GROUP BY", Scope::kSets);
  RETURN_IF_ERROR(GroupBy(block));
  scope.Enter("DISTINCT ON", kAnything);
  RETURN_IF_ERROR(DistinctOn(block));
  scope.Enter("window definitions", Scope::kAggregates | Scope::kSets);
  RETURN_IF_ERROR(BindWindows(block));
  const Status recursion = block.CheckRecursion(context_);  // told once the groups are right
  for (size_t i = 0; i < block.targets.size(); ++i) {
    if (unknowns == Unknowns::kKeep && i < block.visible) continue;
    ASSIGN_OR_RETURN(block.targets[i].expr, coercer_.KnownType(block.targets[i].expr));
  }
  const bool has_sets = std::any_of(block.targets.begin(), block.targets.end(),
                                    [](const Target& target) { return HasSet(*target.expr); });
  RETURN_IF_ERROR(CheckLocking(block, has_sets ? SeriesInTargets::kSome : SeriesInTargets::kNone));
  if (!has_sets) AddRowKeys(block);
  if (block.IsGrouped()) RETURN_IF_ERROR(ApplyGroups(block));
  RETURN_IF_ERROR(recursion);
  if (!block.query.windows.empty()) {
    RETURN_IF_ERROR(AddWindows(block));
  }
  return Assemble(block);
}

namespace {
// (t).* is t.*, unless there is a column t. Empty: the expression means no table of this query.
std::string TableMeantBy(const ParsedExpr& row, const Scope& scope) {
  const bool is_star = row.kind == ParsedExpr::Kind::kStar && row.args.empty();  // (t.*).*
  if (row.names.size() != 1 || !(is_star || row.kind == ParsedExpr::Kind::kColumn)) return "";
  const std::string& name = row.names[0];
  const auto is_column = [&](const ScopeColumn& column) {
    return !column.merged && column.name == name && column.access != Reach::kHidden;
  };
  if (!is_star && std::any_of(scope.columns.begin(), scope.columns.end(), is_column)) return "";
  const auto is_table = [&](const ScopeTable& table) {
    return table.alias == name && table.access == Reach::kOpen && !table.is_value;
  };
  return std::any_of(scope.tables.begin(), scope.tables.end(), is_table) ? name : "";
}
}  // namespace

Status QueryBinder::ExpandStar(Block& block, const ParsedExpr& star) {
  const std::string row = star.args.empty() ? "" : TableMeantBy(*star.args[0], block.scope);
  if (!star.args.empty() && row.empty()) {
    ASSIGN_OR_RETURN(const std::vector<ExprPtr> fields, expressions_.FieldsOfValue(*star.args[0], block.scope));
    for (const ExprPtr& field : fields) block.targets.push_back({.expr = field, .name = field->name});
    return OkStatus();
  }
  const std::string table = star.names.empty() ? row : star.names.back();
  const std::string schema = star.names.size() > 1 ? star.names[star.names.size() - 2] : "";
  bool found = table.empty();
  for (const ScopeTable& candidate : block.scope.tables)
    found = found || (candidate.alias == table && candidate.access == Reach::kOpen &&
                      (schema.empty() || candidate.schema == schema));
  if (!found) return OuterStar(block, star);
  if (table.empty() && block.scope.tables.empty())
    return context_.Error("42601", "SELECT * with no tables specified is not valid", star.position);
  for (const ScopeColumn& column : block.scope.columns) {
    if (column.access != Reach::kOpen || (table.empty() ? column.merged : column.table != table)) continue;
    context_.required().Need(column.mention, privilege::kSelect, column.number);
    if (context_.mode().notes) context_.mode().notes->Star(star, column, block.scope);
    Target& target = block.targets.emplace_back();
    target.expr = BeginningAt(column.Reference(), star.position);
    target.name = column.name;
    target.table_oid = column.table_oid;
    target.number = column.number;
  }
  return OkStatus();
}

// t.* with t of an outer query.
Status QueryBinder::OuterStar(Block& block, const ParsedExpr& star) {
  const std::string& table = star.names.back();
  for (const Scope* level = block.scope.parent; level; level = level->parent)
    for (const ScopeTable& candidate : level->tables) {
      if (candidate.alias != table || candidate.access == Reach::kHidden) continue;
      if (candidate.access == Reach::kBadLateral) return columns_.BadLateral(table, star.position);
      const ExprPtr row = columns_.RowOf(table, *level, star.position);
      auto field = row->args.begin();
      for (const ScopeColumn& column : level->columns) {
        if (column.access != Reach::kOpen || column.table != table) continue;
        if (context_.mode().notes) context_.mode().notes->Star(star, column, *level);
        block.targets.push_back({.expr = *field++, .name = column.name});
      }
      return OkStatus();
    }
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> fields, expressions_.FieldsOfVariable(star));
  for (const ExprPtr& field : fields) block.targets.push_back({.expr = field, .name = field->name});
  return fields.empty() ? columns_.MissingTable(table, block.scope, star.position) : OkStatus();
}

Status QueryBinder::Targets(Block& block, const std::vector<ParsedTarget>& targets) {
  for (const ParsedTarget& parsed : targets) {
    if (IsWord(*parsed.expr, kRowKeys)) continue;
    if (parsed.expr->kind == ParsedExpr::Kind::kStar) {
      RETURN_IF_ERROR(ExpandStar(block, *parsed.expr));
      continue;
    }
    ASSIGN_OR_RETURN(ExprPtr expr, expressions_.Bind(*parsed.expr, block.scope));
    Target& target = block.targets.emplace_back();
    target.name = parsed.alias.empty() ? expressions_.TargetName(*parsed.expr) : parsed.alias;
    if (expr->kind == Expr::Kind::kColumn)
      for (const Scope* level = &block.scope; level; level = level->parent)
        for (const ScopeColumn& column : level->columns)
          if (column.id == expr->column && column.type == expr->type) {
            target.table_oid = column.table_oid;
            target.number = column.number;
          }
    target.expr = std::move(expr);
  }
  return OkStatus();
}

// The target an item of ORDER BY, GROUP BY or DISTINCT ON means by number or by name; −1 if by neither.
StatusOr<int> QueryBinder::Block::Find(const BindContext& context, const ParsedExpr& expr,
                                       std::string_view clause) const {
  if (expr.kind == ParsedExpr::Kind::kInteger) {
    if (expr.integer < 1 || size_t(expr.integer) > visible)
      return context.Error("42P10",
                           std::string(clause) + " position " + std::to_string(expr.integer) + " is not in select list",
                           expr.position);
    return int(expr.integer) - 1;
  }
  if (expr.kind == ParsedExpr::Kind::kString || expr.kind == ParsedExpr::Kind::kDecimal ||
      expr.kind == ParsedExpr::Kind::kBoolean)
    return context.Error("42601", "non-integer constant in " + std::string(clause), expr.position);
  if (expr.kind != ParsedExpr::Kind::kColumn || expr.names.size() != 1) return -1;
  int found = -1;
  for (size_t i = 0; i < visible; ++i) {
    if (targets[i].name != expr.names[0]) continue;
    if (found >= 0 && !SameExpr(*targets[size_t(found)].expr, *targets[i].expr))
      return context.Error("42702", std::string(clause) + " \"" + expr.names[0] + "\" is ambiguous", expr.position);
    if (found < 0) found = int(i);
  }
  return found;
}

size_t QueryBinder::Block::AddHidden(ExprPtr expr) {
  for (size_t i = 0; i < targets.size(); ++i)
    if (SameMeaning(*targets[i].expr, *expr)) return i;
  targets.push_back({.expr = std::move(expr), .name = "?column?"});
  return targets.size() - 1;
}

Status QueryBinder::OrderBy(Block& block) {
  for (const ParsedSortItem& item : block.select.order_by) {
    ASSIGN_OR_RETURN(int index, block.Find(context_, *item.expr, "ORDER BY"));
    if (index < 0) {
      ASSIGN_OR_RETURN(ExprPtr expr, expressions_.Bind(*item.expr, block.scope));
      ASSIGN_OR_RETURN(expr, coercer_.KnownType(expr));
      RETURN_IF_ERROR(collations_.CheckOneCollation(*expr));
      index = int(block.AddHidden(std::move(expr)));
    }
    RETURN_IF_ERROR(coercer_.CheckCompares(block.targets[size_t(index)].expr->type.oid, TypeCoercer::Needs::kOrder,
                                           item.expr->position));
    if (block.select.distinct && block.select.distinct_on.empty() && size_t(index) >= block.visible)
      return context_.Error("42P10", "for SELECT DISTINCT, ORDER BY expressions must appear in select list",
                            block.targets[size_t(index)].expr->position);
    block.sort.push_back({size_t(index), DirectionOf(item), NullsOf(item)});
  }
  return OkStatus();
}

Status QueryBinder::GroupBy(Block& block) {
  std::vector<Block::GroupItem> items;
  for (const ParsedExprPtr& item : block.select.group_by) {
    ExprPtr expr;
    int target = -1;
    const bool plain = item->kind == ParsedExpr::Kind::kColumn && item->names.size() == 1;
    const bool input =
        plain && std::any_of(block.scope.columns.begin(), block.scope.columns.end(), [&](const ScopeColumn& c) {
          return !c.merged && c.access == Reach::kOpen && c.name == item->names[0];
        });
    if (!input) {
      ASSIGN_OR_RETURN(const int index, block.Find(context_, *item, "GROUP BY"));
      if (index >= 0) {
        target = index;
        expr = block.targets[size_t(index)].expr;
        std::vector<ColumnId> ids;
        CollectColumns(*expr, ids);
        const auto computes = [&](const auto& call) {
          return std::find(ids.begin(), ids.end(), call.output.id) != ids.end();
        };
        for (const AggregateCall& call : block.query.aggregates)
          if (computes(call))
            return context_.Error("42803", "aggregate functions are not allowed in GROUP BY", call.position);
        const auto& calls = block.query.window_calls;
        if (std::any_of(calls.begin(), calls.end(), [&](const QueryState::Call& c) { return computes(c.call); }))
          return context_.Error("42P20", "window functions are not allowed in GROUP BY", expr->position);
      }
    }
    if (!expr) {
      ASSIGN_OR_RETURN(expr, expressions_.Bind(*item, block.scope));
    }
    ASSIGN_OR_RETURN(expr, coercer_.KnownType(expr));
    RETURN_IF_ERROR(collations_.CheckOneCollation(*expr));
    RETURN_IF_ERROR(coercer_.CheckCompares(expr->type.oid, TypeCoercer::Needs::kEquality, item->position));
    // A literal that a grouping set can make NULL must be the group's column, also under a set operation.
    if (target >= 0 && !block.select.grouping_sets.empty()) block.targets[size_t(target)].expr = expr;
    items.push_back({std::move(expr), target});
  }
  block.SetGroups(std::move(items));
  return OkStatus();
}

Status QueryBinder::DistinctOn(Block& block) {
  for (const ParsedExprPtr& item : block.select.distinct_on) {
    ASSIGN_OR_RETURN(int index, block.Find(context_, *item, "DISTINCT ON"));
    if (index < 0) {
      ASSIGN_OR_RETURN(ExprPtr expr, expressions_.Bind(*item, block.scope));
      ASSIGN_OR_RETURN(expr, coercer_.KnownType(expr));
      index = int(block.AddHidden(std::move(expr)));
    }
    RETURN_IF_ERROR(coercer_.CheckCompares(block.targets[size_t(index)].expr->type.oid, TypeCoercer::Needs::kEquality,
                                           item->position));
    block.distinct_on.push_back(size_t(index));
  }
  for (size_t i = 0; block.select.distinct && block.distinct_on.empty() && i < block.visible; ++i) {
    const Expr& expr = *block.targets[i].expr;
    RETURN_IF_ERROR(coercer_.CheckCompares(expr.type.oid, TypeCoercer::Needs::kEquality, expr.position));
  }
  if (block.distinct_on.empty()) return OkStatus();
  const auto among = [&](size_t index) {
    return std::find(block.distinct_on.begin(), block.distinct_on.end(), index) != block.distinct_on.end();
  };
  // The sort must begin with the DISTINCT ON expressions, in any order; what is missing is appended to it.
  std::vector<size_t> sorted;
  for (const Block::Sort& key : block.sort) {
    if (sorted.size() == block.distinct_on.size()) break;
    if (!among(key.target))
      return context_.Error("42P10", "SELECT DISTINCT ON expressions must match initial ORDER BY expressions",
                            block.select.distinct_on[0]->position);
    if (std::find(sorted.begin(), sorted.end(), key.target) == sorted.end()) sorted.push_back(key.target);
  }
  for (const size_t index : block.distinct_on) {
    if (std::find(sorted.begin(), sorted.end(), index) != sorted.end()) continue;
    block.sort.push_back({index, SortDirection::kAscending, NullsOrder::kLast});
    sorted.push_back(index);
  }
  return OkStatus();
}

namespace {
// PostgreSQL takes a subquery that reads no rows for cheap, and computes it at once.
bool ReadsRows(const Relation& relation) {
  using Kind = Relation::Kind;
  const bool plain =
      relation.kind == Kind::kValues || relation.kind == Kind::kProject || relation.kind == Kind::kFilter;
  return !plain || std::any_of(relation.inputs.begin(), relation.inputs.end(),
                               [](const RelationPtr& r) { return ReadsRows(*r); });
}
bool ReadsRows(const Expr& expr) {
  return (expr.query && ReadsRows(*expr.query)) ||
         std::any_of(expr.args.begin(), expr.args.end(), [](const ExprPtr& arg) { return arg && ReadsRows(*arg); });
}
}  // namespace

// Which targets are computed after sorting, as PostgreSQL does: it shows where they are many, volatile or fail.
std::vector<bool> QueryBinder::Block::AfterSort() const {
  std::vector<bool> late(targets.size());
  if (select.order_by.empty()) return late;
  std::vector<bool> keys(targets.size());
  for (const Sort& key : sort) keys[key.target] = true;
  for (const size_t index : distinct_on) keys[index] = true;
  if (select.distinct && distinct_on.empty()) std::fill(keys.begin(), keys.begin() + ptrdiff_t(visible), true);
  bool sorts_sets = false;
  for (size_t i = 0; i < targets.size(); ++i) sorts_sets = sorts_sets || (keys[i] && HasSet(*targets[i].expr));
  for (size_t i = 0; i < targets.size(); ++i) {
    const Expr& expr = *targets[i].expr;
    if (keys[i]) continue;
    if (HasSet(expr)) late[i] = !sorts_sets;
    else late[i] = HasSubquery(expr) ? select.limit && ReadsRows(expr) : VolatilityOf(expr) == Volatility::kVolatile;
  }
  return late;
}

// The target list over `block.relation`. In place of targets that come after the sort there are the columns they read.
RelationPtr QueryBinder::ProjectTargets(Block& block, const std::vector<bool>& late) {
  std::vector<ExprPtr*> sets;
  for (size_t i = 0; i < block.targets.size(); ++i)
    if (!late[i]) sets.push_back(&block.targets[i].expr);
  ExpandSets(block.relation, sets, block.expansions);
  RelationPtr project = Over(Relation::Kind::kProject, std::move(block.relation));
  project->columns.clear();
  std::vector<ColumnId> used;
  // A column of the input keeps its id; one of an outer query does not become this query's own.
  const std::vector<RelationColumn>& input = project->inputs[0]->columns;
  const auto is_input = [&](ColumnId id) {
    return std::any_of(input.begin(), input.end(), [&](const RelationColumn& column) { return column.id == id; });
  };
  const auto add = [&](const ExprPtr& expr, const std::string& name) {
    ColumnId id = expr->kind == Expr::Kind::kColumn ? expr->column : 0;
    if (!is_input(id) || std::find(used.begin(), used.end(), id) != used.end()) id = context_.NewColumn();
    used.push_back(id);
    project->columns.push_back({id, name, expr->type});
    project->exprs.push_back(expr);
  };
  for (size_t i = 0; i < block.targets.size(); ++i) {
    if (late[i]) continue;
    Target& target = block.targets[i];
    add(target.expr, target.name);
    target.column = project->columns.back().id;
  }
  std::vector<ColumnId> read;
  for (size_t i = 0; i < block.targets.size(); ++i)
    if (late[i]) CollectColumns(*block.targets[i].expr, read);
  for (const RelationColumn& column : project->inputs[0]->columns)
    if (std::find(read.begin(), read.end(), column.id) != read.end() &&
        std::find(used.begin(), used.end(), column.id) == used.end())
      add(MakeColumn(column.id, column.type, column.name), column.name);
  return project;
}

// Volatile functions also run for the rows that OFFSET skips. Their targets become references to the new columns.
RelationPtr QueryBinder::ComputeVolatileTargets(Block& block, const std::vector<bool>& late, RelationPtr sorted) {
  RelationPtr project = Over(Relation::Kind::kProject, sorted);
  for (const RelationColumn& column : sorted->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  for (size_t i = 0; i < block.targets.size(); ++i) {
    Target& target = block.targets[i];
    if (!late[i] || VolatilityOf(*target.expr) != Volatility::kVolatile) continue;
    const RelationColumn column{context_.NewColumn(), target.name, target.expr->type};
    project->columns.push_back(column);
    project->exprs.push_back(std::exchange(target.expr, MakeColumn(column.id, column.type, column.name)));
  }
  return project->columns.size() > sorted->columns.size() ? project : sorted;
}

StatusOr<Output> QueryBinder::Assemble(Block& block) {
  const std::vector<bool> late = block.AfterSort();
  const bool any_late = std::find(late.begin(), late.end(), true) != late.end();
  RelationPtr root = ProjectTargets(block, late);
  const auto column_of = [&](size_t target) { return block.targets[target].column; };
  if (block.select.distinct && block.distinct_on.empty()) {
    root = Over(Relation::Kind::kDistinct, std::move(root));
    for (const RelationColumn& column : root->columns) root->on.push_back(column.id);
  }
  if (!block.sort.empty()) {
    root = Over(Relation::Kind::kSort, std::move(root));
    for (const Block::Sort& key : block.sort) {
      const Target& target = block.targets[key.target];
      ASSIGN_OR_RETURN(ExprPtr expr, collations_.Ordered(MakeColumn(target.column, target.expr->type, target.name)));
      root->sort_keys.push_back({std::move(expr), key.direction, key.nulls});
    }
  }
  if (!block.distinct_on.empty()) {
    root = Over(Relation::Kind::kDistinct, std::move(root));
    for (const size_t index : block.distinct_on) root->on.push_back(column_of(index));
  }
  if (LocksByItself(block)) root = Over(Relation::Kind::kLock, std::move(root));
  Output output;
  output.root = std::move(root);
  for (size_t i = 0; i < block.visible; ++i)
    output.result.push_back(
        {block.targets[i].name, block.targets[i].expr->type, block.targets[i].table_oid, block.targets[i].number});
  for (size_t i = 0; i < block.visible; ++i) output.positions.push_back(block.targets[i].expr->position);
  // LIMIT counts rows, so that functions which make more of them come first; anything else need not be computed for
  // rows that are left out.
  std::vector<ExprPtr*> sets;
  for (size_t i = 0; i < block.targets.size(); ++i)
    if (late[i] && HasSet(*block.targets[i].expr)) sets.push_back(&block.targets[i].expr);
  ExpandSets(output.root, sets, block.expansions);
  if (block.select.offset) output.root = ComputeVolatileTargets(block, late, std::move(output.root));
  RETURN_IF_ERROR(Limit(block.select, block.scope, output));
  if (block.visible == block.targets.size() && !any_late) return output;
  RelationPtr visible = Over(Relation::Kind::kProject, std::move(output.root));
  visible->columns.clear();
  for (size_t i = 0; i < block.visible; ++i) {
    const Target& target = block.targets[i];
    const ColumnId id = late[i] ? context_.NewColumn() : target.column;
    visible->columns.push_back({id, target.name, target.expr->type});
    visible->exprs.push_back(late[i] ? target.expr : MakeColumn(id, target.expr->type, target.name));
  }
  output.root = std::move(visible);
  return output;
}

// An expression that is evaluated once for the whole query: it may only use columns of outer queries.
StatusOr<ExprPtr> QueryBinder::VariableFree(const ParsedExpr& expr, std::string_view name, const Scope& scope) {
  if (expr.kind == ParsedExpr::Kind::kInteger || expr.kind == ParsedExpr::Kind::kParameter)
    return expressions_.Bind(expr, scope);
  Scope inner = scope;
  inner.Enter(name == "ROWS"     ? "window ROWS"
              : name == "RANGE"  ? "window RANGE"
              : name == "GROUPS" ? "window GROUPS"
                                 : name);
  ASSIGN_OR_RETURN(ExprPtr bound, expressions_.Bind(expr, inner));
  std::vector<ColumnId> read;
  CollectColumns(*bound, read);
  for (const ScopeColumn& column : scope.columns)
    if (std::find(read.begin(), read.end(), column.id) != read.end())
      return context_.Error("42P10", "argument of " + std::string(name) + " must not contain variables",
                            PositionOf(*bound, column.id));
  return bound;
}

StatusOr<ExprPtr> QueryBinder::LimitExpression(const ParsedExpr& expr, std::string_view name, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr bound, VariableFree(expr, name, scope));
  if (bound->type.oid != oid::kUnknown &&
      !CanCast(context_.options().functions, bound->type.oid, oid::kInt8, CastContext::kAssignment))
    return context_.Error(
        "42804",
        "argument of " + std::string(name) + " must be type bigint, not type " + std::string(TypeName(bound->type.oid)),
        bound->position);
  return coercer_.Coerce(bound, {oid::kInt8}, CastContext::kAssignment);
}

Status QueryBinder::Limit(const ParsedSelect& select, const Scope& scope, Output& output) {
  if (select.with_ties && !select.limit)
    return context_.Error("2201W", "row count cannot be null in FETCH FIRST ... WITH TIES clause");
  if (!select.limit && !select.offset) return OkStatus();
  RelationPtr limit = Over(Relation::Kind::kLimit, std::move(output.root));
  if (select.limit) {
    ASSIGN_OR_RETURN(limit->limit, LimitExpression(*select.limit, "LIMIT", scope));
  }
  if (select.offset) {
    ASSIGN_OR_RETURN(limit->offset, LimitExpression(*select.offset, "OFFSET", scope));
  }
  // The parser has seen to it that there is an ORDER BY.
  const Relation* sorted = limit->inputs[0].get();
  while (select.with_ties && sorted->sort_keys.empty() && !sorted->inputs.empty()) sorted = sorted->inputs[0].get();
  if (select.with_ties) limit->sort_keys = sorted->sort_keys;
  output.root = std::move(limit);
  return OkStatus();
}

Status QueryBinder::Returning(const std::vector<ParsedTarget>& targets, Scope& scope, std::vector<ExprPtr>& exprs,
                              std::vector<ResultColumn>& result) {
  if (targets.empty()) return OkStatus();
  const ParsedSelect none;
  Block block(none);
  block.scope = scope;
  block.scope.query = nullptr;
  block.scope.clause = "RETURNING";
  RETURN_IF_ERROR(Targets(block, targets));
  if (block.targets.empty()) return context_.Error("42601", "RETURNING must have at least one column");
  for (const Target& target : block.targets) {
    ASSIGN_OR_RETURN(ExprPtr expr, coercer_.KnownType(target.expr));
    result.push_back({target.name, expr->type, target.table_oid, target.number});
    PlanModifier(*expr, context_.options().format, result.back());
    exprs.push_back(std::move(expr));
  }
  if (context_.mode().notes) context_.mode().notes->Results(targets, result);
  return OkStatus();
}

}  // namespace orrery::sql
