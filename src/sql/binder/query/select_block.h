// A SELECT block while it is bound. Private to the binder.
#pragma once

#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

struct QueryBinder::Target {
  ExprPtr expr;
  std::string name;
  uint32_t table_oid = 0;
  uint16_t number = 0;
  ColumnId column = 0;  // once it is computed
};

struct QueryBinder::Block {
  explicit Block(const ParsedSelect& s) : select(s) {}
  struct Sort {
    size_t target = 0;
    SortDirection direction = SortDirection::kAscending;
    NullsOrder nulls = NullsOrder::kLast;
  };

  const ParsedSelect& select;
  LockClauses locking;
  Unknowns unknowns = Unknowns::kToText;
  Scope scope;
  QueryState query;
  RelationPtr relation;  // so far
  std::vector<Target> targets;
  size_t visible = 0;    // targets beyond are for sorting only
  std::vector<ExprPtr> groups;
  std::vector<std::vector<uint32_t>> grouping_sets;  // positions in `groups`; empty: all of them
  RelationColumn set_number;  // of a row's set
  ExprPtr having;
  std::vector<Sort> sort;
  std::vector<size_t> distinct_on;
  Expansions expansions;

  StatusOr<int> Find(const BindContext& context, const ParsedExpr& expr, std::string_view clause) const;
  size_t AddHidden(ExprPtr expr);
  struct GroupItem {
    ExprPtr expr;
    int target = -1;  // that it refers to by name or number
  };
  // Fills `groups` and `grouping_sets` from the items of GROUP BY.
  void SetGroups(std::vector<GroupItem> items);
  void SeparateRepeatedTargets(std::vector<GroupItem>& items);
  void ProjectGroupsForDirectArguments(BindContext& context);
  // What each GROUPING() is, over `set_number`; then, once `relation` has groups, adds them to it.
  StatusOr<std::vector<ExprPtr>> GroupingValues(BindContext& context);
  void AddGroupings(const std::vector<ExprPtr>& values);
  // Adds what SEARCH and CYCLE read of the rows that a recursive term is made of. bind_recursive.cc
  Status CarryTraversal(const BindContext& context);
  // That no aggregate is over the rows that a recursive query reads of itself. bind_recursive.cc
  Status CheckRecursion(const BindContext& context) const;
  bool IsGrouped() const {
    return !groups.empty() || !select.grouping_sets.empty() || !query.aggregates.empty() || having ||
           !query.groupings.empty();
  }
  std::vector<bool> AfterSort() const;
};

inline SortDirection DirectionOf(const ParsedSortItem& item) {
  return item.direction == ParsedDirection::kDescending ? SortDirection::kDescending : SortDirection::kAscending;
}
// NULLs sort as if above everything, unless asked otherwise.
inline NullsOrder NullsOf(const ParsedSortItem& item) {
  if (item.nulls != ParsedNulls::kDefault)
    return item.nulls == ParsedNulls::kFirst ? NullsOrder::kFirst : NullsOrder::kLast;
  return item.direction == ParsedDirection::kDescending ? NullsOrder::kFirst : NullsOrder::kLast;
}

// Ids of all columns an expression mentions, subqueries included.
void CollectColumns(const Expr& expr, std::vector<ColumnId>& out);
void CollectColumns(const Relation& relation, std::vector<ColumnId>& out);
// Where the expression, its subqueries included, first names the column; −1 where it does not.
int PositionOf(const Expr& expr, ColumnId column);

}  // namespace orrery::sql
