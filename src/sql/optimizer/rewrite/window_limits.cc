#include "sql/optimizer/rewrite/window_limits.h"

#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

// The n of `column <= n`, `column < n` or `column = n`, either way round.
ExprPtr UpperBoundOf(ColumnId column, const Expr& e) {
  for (size_t side = 0; side < 2; ++side) {
    if (!IsOperator(e, "=") && !IsOperator(e, side == 0 ? "<" : ">") && !IsOperator(e, side == 0 ? "<=" : ">="))
      continue;
    const ExprPtr& bound = e.args[1 - side];
    if (e.args[side]->kind == Expr::Kind::kColumn && e.args[side]->column == column && Reads(bound).empty() &&
        CanSubstitute(bound))
      return KeyValueFor(oid::kInt8, bound);
  }
  return nullptr;
}

}  // namespace

RelationPtr WithWindowLimit(const RelationPtr& window, const Conjuncts& conjuncts) {
  if (!window->exprs.empty()) return window;
  for (const WindowCall& call : window->windows) {
    if (call.kind != WindowFunction::kRowNumber && call.kind != WindowFunction::kRank) continue;
    for (const ExprPtr& e : conjuncts) {
      const ExprPtr bound = UpperBoundOf(call.output.id, *e);
      if (!bound) continue;
      RelationPtr limit = Above(Relation::Kind::kLimit, window);
      limit->limit = MakeExpr(Expr::Kind::kGreatest, {oid::kInt8}, {bound, MakeCount(0)});
      if (call.kind == WindowFunction::kRank) limit->sort_keys = {{.expr = ColumnOf(call.output)}};
      return limit;
    }
  }
  return window;
}

}  // namespace orrery::sql::optimizer
