// Grouping: expressions over input columns become expressions over groups and aggregates.
#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "orrery/sql/types/ordered_set.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/same_query.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

void CollectColumns(const Expr& expr, std::vector<ColumnId>& out) {
  if (expr.kind == Expr::Kind::kColumn) out.push_back(expr.column);
  for (const ExprPtr& arg : expr.args)
    if (arg) CollectColumns(*arg, out);
  if (expr.query) CollectColumns(*expr.query, out);
}

void CollectColumns(const Relation& relation, std::vector<ColumnId>& out) {
  VisitExprs(relation, [&](const ExprPtr& expr) { CollectColumns(*expr, out); });
  for (const RelationPtr& input : relation.inputs) CollectColumns(*input, out);
}

int PositionOf(const Expr& expr, ColumnId column) {
  if (expr.kind == Expr::Kind::kColumn && expr.column == column) return expr.position;
  int position = -1;
  const auto look = [&](const ExprPtr& within) {
    if (within && position < 0) position = PositionOf(*within, column);
  };
  for (const ExprPtr& arg : expr.args) look(arg);
  const std::function<void(const Relation&)> look_in = [&](const Relation& relation) {
    VisitExprs(relation, look);
    for (const RelationPtr& input : relation.inputs) look_in(*input);
  };
  if (expr.query) look_in(*expr.query);
  return position;
}

namespace {

// What a grouped query may read besides aggregates: what it is grouped by, and columns that depend on that.
class Grouping {
 public:
  using Sets = std::vector<std::vector<uint32_t>>;  // StatementBinder::Block::grouping_sets
  Grouping(const Scope& scope, const std::vector<ExprPtr>& groups, const Sets& sets)
      : scope_(scope), groups_(groups), sets_(sets) {
    for (const ScopeTable& table : scope.tables) AddDependent(table);
    for (const ExprPtr& group : groups) has_subqueries_ = has_subqueries_ || HasSubquery(*group);
  }

  const ExprPtr* GroupLike(const Expr& expr) const {
    const bool has_subquery = has_subqueries_ && HasSubquery(expr);
    const auto is_same = [&](const ExprPtr& group) {
      return SameExpr(*group, expr) || (has_subquery && SameWithSubqueries(*group, expr));
    };
    const auto found = std::find_if(groups_.begin(), groups_.end(), is_same);
    return found == groups_.end() ? nullptr : &*found;
  }
  // `t IS NULL` of a query that is grouped by t.
  const ExprPtr* RowGroupOf(const Expr& expr) const {
    if (!IsRowTest(expr) || expr.name.empty()) return nullptr;
    std::vector<ColumnId> tested;
    CollectColumns(expr, tested);
    const auto is_row = [&](const ExprPtr& group) {
      if (group->function != &RecordConstructor() && group->function != &WholeRow()) return false;
      const size_t first = group->function == &WholeRow() ? 1 : 0;
      return std::equal(group->args.begin() + ptrdiff_t(first), group->args.end(), tested.begin(), tested.end(),
                        [](const ExprPtr& field, ColumnId id) { return field->column == id; });
    };
    const auto found = std::find_if(groups_.begin(), groups_.end(), is_row);
    return found == groups_.end() ? nullptr : &*found;
  }
  bool IsGroup(ColumnId id) const {
    return std::any_of(groups_.begin(), groups_.end(),
                       [&](const ExprPtr& g) { return g->kind == Expr::Kind::kColumn && g->column == id; });
  }
  bool IsInput(ColumnId id) const {
    for (const ScopeTable& table : scope_.tables)  // system columns
      if (table.table && (std::ranges::count(table.key, id, &RelationColumn::id) > 0 || id == table.version ||
                          (table.table->family && id == table.present.id)))
        return true;
    return std::any_of(scope_.columns.begin(), scope_.columns.end(),
                       [&](const ScopeColumn& column) { return column.id == id; });
  }
  bool IsDependent(ColumnId id) const {
    return std::find(dependent_.begin(), dependent_.end(), id) != dependent_.end();
  }
  // Columns of other queries and the results of aggregates may stand as they are.
  bool Allows(ColumnId id) const { return !IsInput(id) || IsGroup(id) || IsDependent(id); }
  bool IsInAllSets(ColumnId id) const {
    const auto is_it = [&](uint32_t group) {
      return groups_[group]->kind == Expr::Kind::kColumn && groups_[group]->column == id;
    };
    return std::all_of(sets_.begin(), sets_.end(),
                       [&](const auto& set) { return std::any_of(set.begin(), set.end(), is_it); });
  }

 private:
  // A table whose whole primary key is grouped by: its other columns depend on it (SQL's T301).
  void AddDependent(const ScopeTable& table) {
    if (!table.table || !table.table->has_primary_key()) return;
    for (const Table::KeyPart& part : table.table->key()) {
      const uint32_t number = table.table->columns()[part.ordinal].id;
      const bool grouped = std::any_of(scope_.columns.begin(), scope_.columns.end(), [&](const ScopeColumn& column) {
        return column.table == table.alias && column.number == number && IsGroup(column.id) && IsInAllSets(column.id);
      });
      if (!grouped) return;
    }
    for (const ScopeColumn& column : scope_.columns)
      if (column.table == table.alias) dependent_.push_back(column.id);
  }

  const Scope& scope_;
  const std::vector<ExprPtr>& groups_;
  const Sets& sets_;
  std::vector<ColumnId> dependent_;
  bool has_subqueries_ = false;  // in the groups
};

// A whole row, or the test whether it is NULL.
bool IsOfWholeRow(const Expr& expr) {
  return (expr.function == &RecordConstructor() || expr.function == &WholeRow() || IsRowTest(expr)) &&
         !expr.name.empty();
}

// The columns of both rows of `(a, b) < (c, d)`, which is bound as a < c OR (a = c AND b < d). Empty: something else.
struct RowSides {
  std::vector<ExprPtr> left;
  std::vector<ExprPtr> right;
};
RowSides SidesOf(const ExprPtr& expr) {
  RowSides sides;
  const Expr* e = expr.get();
  while (e->kind == Expr::Kind::kOr && e->args.size() == 2 && e->args[1]->kind == Expr::Kind::kAnd) {
    const Expr& differs = *e->args[0];
    const Expr& same = *e->args[1]->args[0];
    const bool is_pair = e->args[1]->args.size() == 2 && differs.op && same.op && differs.args.size() == 2 &&
                         same.op->name == "=" && differs.args[0]->position == same.args[0]->position;
    if (!is_pair) return {};
    sides.left.push_back(differs.args[0]);
    sides.right.push_back(differs.args[1]);
    e = e->args[1]->args[1].get();
  }
  if (sides.left.empty() || !e->op || e->args.size() != 2) return {};
  sides.left.push_back(e->args[0]);
  sides.right.push_back(e->args[1]);
  return sides;
}

// Looks for the first column, in PostgreSQL's order, that a grouped query may not read.
class UngroupedSearch {
 public:
  struct Found {
    ColumnId column = 0;
    std::string row;  // "t.*" where the whole row is meant
    int position = -1;
    bool in_subquery = false;
  };
  UngroupedSearch(const Grouping& grouping, const QueryState& query) : grouping_(grouping), query_(query) {}

  void Look(const ExprPtr& expr, bool in_subquery = false) {
    if (!expr || found_) return;
    if (!in_subquery && (grouping_.GroupLike(*expr) || grouping_.RowGroupOf(*expr))) return;
    if (expr->kind == Expr::Kind::kColumn) return Column(*expr, in_subquery);
    if (IsOfWholeRow(*expr)) return Row(*expr, in_subquery);
    if (const RowSides sides = SidesOf(expr); !sides.left.empty()) {
      for (const ExprPtr& column : sides.left) Look(column, in_subquery);
      for (const ExprPtr& column : sides.right) Look(column, in_subquery);
      return;
    }
    for (const ExprPtr& arg : expr->args) Look(arg, in_subquery);
    if (!expr->query) return;
    if (expr->index != kComparesRow) return LookIn(*expr->query);
    for (const ExprPtr& test : expr->query->exprs) Look(test, in_subquery);
    LookIn(*expr->query->inputs[0]);
  }

  const std::optional<Found>& found() const { return found_; }

 private:
  // Within a subquery. Conditions of its joins come before WHERE, and what stands in FROM itself comes last.
  void LookIn(const Relation& relation) {
    if (IsOfFrom(relation)) {
      LookAtConditions(relation);
      return LookBelow(relation);
    }
    VisitExprs(relation, [this](const ExprPtr& expr) { Look(expr, true); });
    for (const RelationPtr& input : relation.inputs) LookIn(*input);
  }
  static bool IsOfFrom(const Relation& relation) {
    using Kind = Relation::Kind;
    return relation.kind == Kind::kJoin ||
           (relation.kind == Kind::kFilter && relation.inputs[0]->kind != Kind::kAggregate);
  }
  void LookAtConditions(const Relation& relation) {
    if (!IsOfFrom(relation)) return;
    for (const RelationPtr& input : relation.inputs) LookAtConditions(*input);
    Look(relation.condition, true);
  }
  void LookBelow(const Relation& relation) {
    if (!IsOfFrom(relation)) return LookIn(relation);
    for (const RelationPtr& input : relation.inputs) LookBelow(*input);
  }
  // A column may stand for a window function, which reads its arguments after the grouping.
  void Column(const Expr& expr, bool in_subquery) {
    if (!grouping_.Allows(expr.column))
      found_ = {expr.column, IsSystemColumn(expr.name) ? expr.qualifier + "." + expr.name : "", expr.position,
                in_subquery};
    for (const QueryState::Window& window : query_.windows)
      for (const WindowCall& call : window.calls) {
        if (call.output.id != expr.column) continue;
        for (const ExprPtr& arg : call.args) Look(arg, in_subquery);
        Look(call.filter, in_subquery);
      }
  }
  void Row(const Expr& expr, bool in_subquery) {
    std::vector<ColumnId> fields;
    CollectColumns(expr, fields);
    const bool allowed = std::all_of(fields.begin(), fields.end(), [this](ColumnId id) {
      return !grouping_.IsInput(id) || grouping_.IsDependent(id);
    });
    if (!allowed) found_ = {0, expr.name, expr.position, in_subquery};
  }

  const Grouping& grouping_;
  const QueryState& query_;
  std::optional<Found> found_;
};

// Expressions over input columns become expressions over groups and aggregates.
class GroupRewriter {
 public:
  GroupRewriter(BindContext& context, const Scope& scope, std::vector<ExprPtr>& groups, const Grouping::Sets& sets,
                std::vector<RelationColumn>& outputs)
      : context_(context), scope_(scope), grouping_(scope, groups, sets), groups_(groups), outputs_(outputs) {}

  ExprPtr Rewrite(const ExprPtr& expr) {
    if (const ExprPtr* const group = grouping_.GroupLike(*expr)) {
      const RelationColumn& output = outputs_[size_t(group - groups_.data())];
      return MakeColumn(output.id, output.type, output.name);
    }
    if (const ExprPtr* const group = grouping_.RowGroupOf(*expr)) {
      const RelationColumn& output = outputs_[size_t(group - groups_.data())];
      auto test = std::make_shared<Expr>();
      test->kind = Expr::Kind::kIsNull;
      test->type = {oid::kBool};
      test->index = kTestsFields;
      test->negated = (expr->kind == Expr::Kind::kAnd ? *expr->args[0] : *expr).negated;
      test->args = {MakeColumn(output.id, output.type, output.name)};
      return test;
    }
    if (expr->kind == Expr::Kind::kColumn) {
      AddGroup(expr->column);
      return expr;
    }
    if (IsOfWholeRow(*expr) && context_.mode().notes == nullptr) return RewriteFields(expr);
    ExprPtr rewritten = MapChildren(expr, [this](const ExprPtr& child) { return Rewrite(child); });
    if (!expr->query) return rewritten;
    if (expr->index == kComparesRow) rewritten = RewriteComparison(*rewritten);
    std::vector<ColumnId> inside;
    CollectColumns(*rewritten->query, inside);
    for (const ColumnId id : inside) AddGroup(id);
    return rewritten;
  }

 private:
  // A whole row depends on the table's key, so it keeps the fields that a grouping set leaves out.
  ExprPtr RewriteFields(const ExprPtr& expr) {
    if (expr->kind != Expr::Kind::kColumn)
      return MapChildren(expr, [this](const ExprPtr& child) { return RewriteFields(child); });
    if (!grouping_.IsDependent(expr->column) || !grouping_.IsGroup(expr->column) || added_.contains(expr->column) ||
        grouping_.IsInAllSets(expr->column))
      return Rewrite(expr);
    const auto [copy, is_new] = copies_.try_emplace(expr->column, outputs_.size());
    if (is_new) {
      groups_.push_back(expr);
      outputs_.push_back({context_.NewColumn(), expr->name, expr->type});
    }
    return MakeColumn(outputs_[copy->second].id, expr->type, expr->name);
  }
  ExprPtr RewriteComparison(const Expr& subquery) {
    auto query = std::make_shared<Relation>(*subquery.query);
    for (ExprPtr& test : query->exprs) test = Rewrite(test);
    auto out = std::make_shared<Expr>(subquery);
    out->query = std::move(query);
    return out;
  }
  // Columns that depend on the groups become groups themselves when they are read.
  void AddGroup(ColumnId id) {
    if (!grouping_.IsDependent(id) || grouping_.IsGroup(id)) return;
    const auto column =
        std::find_if(scope_.columns.begin(), scope_.columns.end(), [&](const ScopeColumn& c) { return c.id == id; });
    groups_.push_back(MakeColumn(id, column->type, column->name));
    outputs_.push_back({id, column->name, column->type});
    added_.insert(id);
  }

  BindContext& context_;
  const Scope& scope_;
  const Grouping grouping_;
  std::vector<ExprPtr>& groups_;
  std::vector<RelationColumn>& outputs_;
  std::set<ColumnId> added_;           // by AddGroup, and so in all sets
  std::map<ColumnId, size_t> copies_;  // the positions of the groups that RewriteFields has added
};

}  // namespace

// All that the query computes, from the select list to its windows, may read groups and aggregates alone.
Status QueryBinder::CheckGrouped(const Block& block) const {
  const Grouping grouping(block.scope, block.groups, block.grouping_sets);
  UngroupedSearch search(grouping, block.query);
  for (const Target& target : block.targets) search.Look(target.expr);
  for (const ExprPtr& key : block.query.window_keys) search.Look(ReplaceSets(key, block.expansions));
  search.Look(block.having);
  bool direct = false;
  for (const AggregateCall& call : block.query.aggregates) {
    if (search.found() || !OrderedSetOf(*call.function)) continue;
    for (const ExprPtr& arg : call.args) search.Look(arg);
    direct = search.found().has_value();
  }
  if (!search.found()) return OkStatus();
  const auto& found = *search.found();
  std::string name = found.row;
  // The column's own table comes before what hides it: USING, or the name of a join.
  for (const ScopeColumn& column : block.scope.columns) {
    if (column.id != found.column || found.column == 0) continue;
    if (name.empty()) name = column.name;
    if (column.table.empty()) continue;
    name = column.table + "." + column.name;
    break;
  }
  if (found.in_subquery)
    return context_.Error("42803", "subquery uses ungrouped column \"" + name + "\" from outer query", found.position);
  const Status error = context_.Error(
      "42803", "column \"" + name + "\" must appear in the GROUP BY clause or be used in an aggregate function",
      found.position);
  if (!direct) return error;
  return error.WithDetail("Direct arguments of an ordered-set aggregate must use only grouped columns.");
}

Status QueryBinder::ApplyGroups(Block& block) {
  std::vector<ExprPtr*> sets;
  for (ExprPtr& group : block.groups) sets.push_back(&group);
  ExpandSets(block.relation, sets, block.expansions);
  for (Target& target : block.targets) target.expr = ReplaceSets(target.expr, block.expansions);
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> groupings, block.GroupingValues(context_));
  RETURN_IF_ERROR(CheckGrouped(block));
  const size_t written = block.groups.size();
  std::vector<RelationColumn> outputs;
  for (const ExprPtr& group : block.groups) {
    // A plain column keeps its id, so that subqueries that mention it stay right; one of an outer query is not this one's.
    const bool plain = group->kind == Expr::Kind::kColumn;
    const std::vector<RelationColumn>& input = block.relation->columns;
    const bool own = plain && std::any_of(input.begin(), input.end(),
                                          [&](const RelationColumn& column) { return column.id == group->column; });
    outputs.push_back({own ? group->column : context_.NewColumn(), plain ? group->name : "?column?", group->type});
  }
  GroupRewriter rewriter(context_, block.scope, block.groups, block.grouping_sets, outputs);
  for (Target& target : block.targets) target.expr = rewriter.Rewrite(target.expr);
  if (block.having) block.having = rewriter.Rewrite(block.having);
  for (QueryState::Window& window : block.query.windows) {
    for (WindowCall& call : window.calls) {
      for (ExprPtr& arg : call.args) arg = rewriter.Rewrite(arg);
      for (ExprPtr* const part : {&call.filter, &call.frame.range_key, &call.frame.range_start, &call.frame.range_end})
        if (*part) *part = rewriter.Rewrite(*part);
    }
    for (ExprPtr& expr : window.partition_by) expr = rewriter.Rewrite(ReplaceSets(expr, block.expansions));
    for (SortKey& key : window.order_by) key.expr = rewriter.Rewrite(ReplaceSets(key.expr, block.expansions));
  }
  for (size_t i = written; context_.mode().notes != nullptr && i < block.groups.size(); ++i) {
    const auto column = std::ranges::find(block.scope.columns, block.groups[i]->column, &ScopeColumn::id);
    if (column != block.scope.columns.end()) context_.mode().notes->ReadByKey(*column);
  }
  block.ProjectGroupsForDirectArguments(context_);
  auto aggregate = std::make_shared<Relation>();
  aggregate->kind = Relation::Kind::kAggregate;
  aggregate->columns = std::move(outputs);
  aggregate->exprs = block.groups;
  for (const AggregateCall& call : block.query.aggregates) aggregate->columns.push_back(call.output);
  aggregate->aggregates = std::move(block.query.aggregates);
  aggregate->inputs = {std::move(block.relation)};
  for (auto& set : block.grouping_sets)  // what depends on the groups is in all of them
    for (size_t i = written; i < block.groups.size(); ++i) set.push_back(uint32_t(i));
  if (!block.grouping_sets.empty()) aggregate->columns.push_back(block.set_number);
  aggregate->grouping_sets = std::move(block.grouping_sets);
  block.relation = std::move(aggregate);
  if (!groupings.empty()) block.AddGroupings(groupings);
  if (!block.having) return OkStatus();
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = block.relation->columns;
  filter->condition = block.having;
  filter->inputs = {std::move(block.relation)};
  block.relation = std::move(filter);
  return OkStatus();
}

}  // namespace orrery::sql
