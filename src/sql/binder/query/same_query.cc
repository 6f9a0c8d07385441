#include "sql/binder/query/same_query.h"

#include <algorithm>
#include <map>
#include <vector>

namespace orrery::sql {

namespace {

// Goes over two trees side by side and learns which column of one is which of the other. Lives for one comparison.
class QueryComparison {
 public:
  bool Same(const Expr& a, const Expr& b) {
    if (a.kind != b.kind || a.type != b.type || a.args.size() != b.args.size()) return false;
    if (a.kind == Expr::Kind::kColumn) return IsSameColumn(a.column, b.column);
    if (a.kind == Expr::Kind::kSubquery) {
      const bool alike = a.subquery_kind == b.subquery_kind && a.negated == b.negated && a.operators == b.operators;
      if (!alike || !Same(*a.query, *b.query)) return false;
    } else if (!SameExpr(WithoutArgs(a), WithoutArgs(b))) {
      return false;
    }
    return SameLists(a.args, b.args);
  }

 private:
  static Expr WithoutArgs(const Expr& expr) {
    Expr out = expr;
    out.args.clear();
    return out;
  }

  // Columns of outer queries are the same on both sides.
  bool IsSameColumn(ColumnId a, ColumnId b) const {
    const auto renamed = renamed_.find(a);
    return (renamed == renamed_.end() ? a : renamed->second) == b;
  }

  bool SameLists(const std::vector<ExprPtr>& a, const std::vector<ExprPtr>& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                      [this](const ExprPtr& x, const ExprPtr& y) { return x && y ? Same(*x, *y) : x == y; });
  }

  // WITH, windows and locks are taken for different ones.
  static bool IsPlain(const Relation& relation) {
    return relation.commons.empty() && relation.windows.empty() && relation.lock.strength == RowLock::kNone;
  }

  static bool SameShape(const Relation& a, const Relation& b) {
    const auto same_sets = [](const SetCall& x, const SetCall& y) {
      return x.kind == y.kind && x.function == y.function && x.args.size() == y.args.size();
    };
    const auto same_aggregates = [](const AggregateCall& x, const AggregateCall& y) {
      return x.function == y.function && x.distinct == y.distinct && x.args.size() == y.args.size() &&
             !x.filter == !y.filter && x.order_by.size() == y.order_by.size();
    };
    const auto same_keys = [](const SortKey& x, const SortKey& y) {
      return x.direction == y.direction && x.nulls == y.nulls;
    };
    return a.kind == b.kind && a.table == b.table && a.ordinals == b.ordinals && a.join == b.join &&
           a.lateral == b.lateral && a.set_operation == b.set_operation && a.set_all == b.set_all &&
           a.with_ordinality == b.with_ordinality && a.rows.size() == b.rows.size() && !a.limit == !b.limit &&
           !a.offset == !b.offset && !a.condition == !b.condition &&
           std::equal(a.sets.begin(), a.sets.end(), b.sets.begin(), b.sets.end(), same_sets) &&
           std::equal(a.aggregates.begin(), a.aggregates.end(), b.aggregates.begin(), b.aggregates.end(),
                      same_aggregates) &&
           std::equal(a.sort_keys.begin(), a.sort_keys.end(), b.sort_keys.begin(), b.sort_keys.end(), same_keys);
  }

  bool Same(const Relation& a, const Relation& b) {
    if (!IsPlain(a) || !IsPlain(b) || !SameShape(a, b)) return false;
    const auto same_input = [this](const RelationPtr& x, const RelationPtr& y) { return Same(*x, *y); };
    if (!std::equal(a.inputs.begin(), a.inputs.end(), b.inputs.begin(), b.inputs.end(), same_input)) return false;
    const auto same_column = [this](const RelationColumn& x, const RelationColumn& y) {
      return x.type == y.type && renamed_.emplace(x.id, y.id).first->second == y.id;
    };
    if (!std::equal(a.columns.begin(), a.columns.end(), b.columns.begin(), b.columns.end(), same_column)) return false;
    const auto same_id = [this](ColumnId x, ColumnId y) { return IsSameColumn(x, y); };
    if (!std::equal(a.on.begin(), a.on.end(), b.on.begin(), b.on.end(), same_id)) return false;
    return SameLists(ExprsOf(a), ExprsOf(b));
  }

  static std::vector<ExprPtr> ExprsOf(const Relation& relation) {
    std::vector<ExprPtr> exprs;
    VisitExprs(relation, [&](const ExprPtr& expr) { exprs.push_back(expr); });
    return exprs;
  }

  std::map<ColumnId, ColumnId> renamed_;
};

}  // namespace

bool SameWithSubqueries(const Expr& a, const Expr& b) { return QueryComparison().Same(a, b); }

}  // namespace orrery::sql
