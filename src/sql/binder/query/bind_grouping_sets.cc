// GROUPING SETS: which groups each set has, and GROUPING(), which tells a row's set from the others.
#include <algorithm>
#include <functional>
#include <map>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/ordered_set.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/same_query.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

// In SELECT a AS x, a AS y … GROUP BY x, ROLLUP (y), a set can have x without y. The later target is therefore made an
// expression that equals no other; an item that is written out means the first.
void QueryBinder::Block::SeparateRepeatedTargets(std::vector<GroupItem>& items) {
  const auto first_like = [&](const Expr& expr) {
    return int(std::ranges::find_if(targets, [&](const Target& t) { return SameExpr(*t.expr, expr); }) -
               targets.begin());
  };
  std::vector<int> first, meant;
  std::map<int, int> earliest;  // of the equal targets that items mean, by the first of all
  for (const GroupItem& item : items) {
    first.push_back(first_like(*item.expr));
    meant.push_back(item.target >= 0 ? item.target : first.back());
    int& known = earliest.try_emplace(first.back(), meant.back()).first->second;
    known = std::min(known, meant.back());
  }
  for (size_t i = 0; i < items.size(); ++i) {
    if (items[i].target < 0 || size_t(first[i]) == targets.size() || meant[i] == earliest[first[i]]) continue;
    const Type type = items[i].expr->type;
    auto copy = New(Expr::Kind::kCast, type, items[i].expr->position);
    copy->cast = std::make_shared<const CastPath>(CastPath{.source = type.oid, .target = {type.oid}});
    copy->index = uint32_t(meant[i]);
    copy->args = {items[i].expr};
    items[i].expr = targets[size_t(meant[i])].expr = std::move(copy);
  }
}

void QueryBinder::Block::SetGroups(std::vector<GroupItem> items) {
  if (select.grouping_sets.size() > 1) SeparateRepeatedTargets(items);
  std::vector<uint32_t> group_of;
  for (GroupItem& item : items) {
    const auto known = std::ranges::find_if(groups, [&](const ExprPtr& group) { return SameExpr(*group, *item.expr); });
    group_of.push_back(uint32_t(known - groups.begin()));
    if (known == groups.end()) groups.push_back(std::move(item.expr));
  }
  for (const std::vector<uint32_t>& parsed : select.grouping_sets) {
    std::vector<uint32_t> set;
    for (const uint32_t item : parsed) set.push_back(group_of[item]);
    std::sort(set.begin(), set.end());
    set.erase(std::unique(set.begin(), set.end()), set.end());
    const bool is_known = std::find(grouping_sets.begin(), grouping_sets.end(), set) != grouping_sets.end();
    if (!select.group_distinct || !is_known) grouping_sets.push_back(std::move(set));
  }
  if (grouping_sets.size() == 1) grouping_sets.clear();  // a plain GROUP BY, or one group of all rows
}

// The direct arguments of an ordered-set aggregate see NULL for a group that is not in the row's set. The executor can
// hide input columns only, so groups that are expressions become columns below the aggregation.
void QueryBinder::Block::ProjectGroupsForDirectArguments(BindContext& context) {
  const auto is_ordered_set = [](const AggregateCall& call) { return OrderedSetOf(*call.function).has_value(); };
  if (grouping_sets.empty() || std::ranges::none_of(query.aggregates, is_ordered_set)) return;
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = relation->columns;
  for (const RelationColumn& column : relation->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  Expansions columns;
  for (ExprPtr& group : groups) {
    if (group->kind == Expr::Kind::kColumn) continue;
    const RelationColumn& column =
        project->columns.emplace_back(RelationColumn{context.NewColumn(), "?column?", group->type});
    project->exprs.push_back(group);
    columns.emplace_back(group, MakeColumn(column.id, column.type, column.name));
    group = columns.back().second;
  }
  const std::function<ExprPtr(const ExprPtr&)> over_columns = [&](const ExprPtr& expr) {
    for (const auto& [group, column] : columns)
      if (SameMeaning(*group, *expr)) return column;
    return MapChildren(expr, over_columns);
  };
  for (AggregateCall& call : query.aggregates) {
    if (!is_ordered_set(call)) continue;
    for (ExprPtr& arg : call.args) arg = over_columns(arg);
  }
  project->inputs = {std::move(relation)};
  relation = std::move(project);
}

// A bit for each argument that the set has not.
StatusOr<std::vector<ExprPtr>> QueryBinder::Block::GroupingValues(BindContext& context) {
  set_number = {context.NewColumn(), "grouping set", {oid::kInt4}};
  std::vector<ExprPtr> out;
  for (const QueryState::Grouping& grouping : query.groupings) {
    std::vector<uint32_t> asked;
    for (const ExprPtr& arg : grouping.args) {
      const auto group =
          std::find_if(groups.begin(), groups.end(), [&](const ExprPtr& other) { return SameExpr(*other, *arg); });
      if (group == groups.end()) return context.At(NoGroupingExpression(), arg->position);
      asked.push_back(uint32_t(group - groups.begin()));
    }
    std::vector<Datum> values;
    for (const std::vector<uint32_t>& set : grouping_sets) {
      int64_t bits = 0;
      for (const uint32_t group : asked) bits = bits * 2 + (std::binary_search(set.begin(), set.end(), group) ? 0 : 1);
      values.push_back(Datum::Int(int32_t(bits)));
    }
    if (values.empty()) {
      out.push_back(MakeConstant({oid::kInt4}, Datum::Int(0)));
      continue;
    }
    auto value = New(Expr::Kind::kFunction, {oid::kInt4}, -1);
    value->function = &ArraySubscript();
    value->args = {MakeConstant({ArrayTypeOf(oid::kInt4)}, Array::OfList(oid::kInt4, std::move(values)).Pack()),
                   MakeColumn(set_number.id, set_number.type, set_number.name)};
    out.push_back(std::move(value));
  }
  return out;
}

void QueryBinder::Block::AddGroupings(const std::vector<ExprPtr>& values) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = relation->columns;
  for (const RelationColumn& column : relation->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  for (size_t i = 0; i < values.size(); ++i) {
    project->columns.push_back(query.groupings[i].output);
    project->exprs.push_back(values[i]);
  }
  project->inputs = {std::move(relation)};
  relation = std::move(project);
}

}  // namespace orrery::sql
