#include "sql/optimizer/expression_growth.h"

#include <algorithm>

#include "sql/optimizer/inverted.h"

namespace orrery::sql::optimizer {
namespace {

// Returns the depth.
size_t CountColumns(const Expr& expr, size_t& columns) {
  if (expr.kind == Expr::Kind::kColumn) ++columns;
  size_t depth = 0;
  for (const ExprPtr& arg : expr.args)
    if (arg) depth = std::max(depth, 1 + CountColumns(*arg, columns));
  return depth;
}

bool ReadsComputedColumn(const Expr& expr, const Substitution& with) {
  const auto found = expr.kind == Expr::Kind::kColumn ? with.find(expr.column) : with.end();
  if (found != with.end()) return !found->second->args.empty();
  return std::ranges::any_of(expr.args, [&](const ExprPtr& arg) { return arg && ReadsComputedColumn(*arg, with); });
}

}  // namespace

ExpressionSize ExpressionSize::Of(const Expr& expr) {
  size_t columns = 0;
  const size_t depth = CountColumns(expr, columns);
  return {depth, std::max<size_t>(columns, 1)};
}

ExpressionSize ExpressionSize::OfLargest(const std::vector<ExprPtr>& exprs) {
  ExpressionSize largest;
  for (const ExprPtr& expr : exprs) {
    const ExpressionSize size = Of(*expr);
    largest = {std::max(largest.depth, size.depth), std::max(largest.columns, size.columns)};
  }
  return largest;
}

bool ExpressionSize::IsLarge() const {
  constexpr size_t kDepthMax = 16;
  constexpr size_t kColumnsMax = 500;
  return depth > kDepthMax || columns > kColumnsMax;
}

bool WouldOutgrow(const Expr& expr, const Substitution& with) {
  return ReadsComputedColumn(expr, with) && ExpressionSize::Of(expr).IsLarge();
}

std::vector<SortKey> OrderBelow(const Relation& project, std::vector<SortKey> order) {
  if (order.empty()) return order;
  Substitution with;
  for (size_t i = 0; i < project.columns.size(); ++i) with[project.columns[i].id] = project.exprs[i];
  size_t kept = 0;
  for (; kept < order.size() && !WouldOutgrow(*order[kept].expr, with); ++kept) {
    order[kept].expr = Substitute(order[kept].expr, with);
    if (!CanSubstitute(order[kept].expr) && !IsVectorDistance(order[kept].expr)) break;
  }
  order.resize(kept);
  return order;
}

}  // namespace orrery::sql::optimizer
