#include "sql/exec/operators/shared_arguments.h"

#include <algorithm>
#include <cstddef>

#include "orrery/sql/types/ordered_set.h"

namespace orrery::sql {

SharedArguments::SharedArguments(const PhysicalAggregate& node, const PhysicalPlan& plan) : node_(node), plan_(plan) {
  const bool has_sets = node.grouping_sets.size() > 1;
  const auto repeats = [&](const PhysicalAggregateCall& call) { return has_sets || !call.order_by.empty(); };
  if (std::ranges::none_of(node.aggregates, repeats)) return;
  calls_ = node.aggregates;
  for (PhysicalAggregateCall& call : calls_) {
    if (!repeats(call)) continue;
    call.filter = Share(call.filter, nullptr);
    const auto first = std::ssize(values_);
    // The direct arguments of an ordered set are read once for each group.
    if (!OrderedSetOf(*call.function))
      for (ExprPtr& arg : call.args) arg = Share(arg, call.filter);
    const std::vector<Value> arguments(values_.begin() + first, values_.end());
    for (SortKey& key : call.order_by) key.expr = Share(key.expr, call.filter, arguments);
  }
}

bool SharedArguments::IsVolatile(const ExprPtr& expr) const {
  if (!expr) return false;
  if (expr->kind == Expr::Kind::kSubquery) {
    const PhysicalSubplan& subplan = plan_.subplans[expr->index];
    if (!subplan.repeatable && !subplan.variables.empty()) return true;
  } else if (OwnVolatility(*expr) == Volatility::kVolatile) {
    return true;
  }
  return std::ranges::any_of(expr->args, [this](const ExprPtr& arg) { return IsVolatile(arg); });
}

ExprPtr SharedArguments::Share(const ExprPtr& expr, const ExprPtr& filter, std::span<const Value> known) {
  if (!IsVolatile(expr)) return expr;
  // The binder casts an argument to the type of the parameter, and a sort key to that of its collation.
  if (expr->kind == Expr::Kind::kCast && OwnVolatility(*expr) != Volatility::kVolatile)
    return MapChildren(expr, [&](const ExprPtr& operand) { return Share(operand, filter, known); });
  const auto same = std::ranges::find_if(known, [&](const Value& value) { return SameExpr(*value.expr, *expr); });
  if (same != known.end()) return same->slot;
  values_.push_back({.expr = expr, .filter = filter, .slot = MakeSlot(uint32_t(width()), expr->type)});
  return values_.back().slot;
}

StatusOr<std::span<const Datum>> SharedArguments::Extend(ExecState& state, std::span<const Datum> row) {
  row_.assign(row.begin(), row.end());
  row_.resize(width());
  for (size_t i = 0; i < values_.size(); ++i) {
    const Value& value = values_[i];
    if (value.filter) {
      ASSIGN_OR_RETURN(const bool counts, IsTrue(*value.filter, state.expr, row_));
      if (!counts) continue;
    }
    RETURN_IF_ERROR(Evaluate(*value.expr, state.expr, row, &row_[row.size() + i]));
  }
  return std::span<const Datum>(row_);
}

}  // namespace orrery::sql
