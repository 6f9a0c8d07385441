#include "sql/exec/operators/shared_arguments.h"

#include <utility>

#include "orrery/sql/types/ordered_set.h"

namespace orrery::sql {

SharedArguments::SharedArguments(const PhysicalAggregate& node) : node_(node) {
  if (node.grouping_sets.size() < 2) return;
  calls_ = node.aggregates;
  for (PhysicalAggregateCall& call : calls_) {
    if (call.filter) Share(call.filter, nullptr);
    for (SortKey& key : call.order_by) Share(key.expr, call.filter);
    if (OrderedSetOf(*call.function)) continue;  // its direct arguments differ between the sets
    for (ExprPtr& arg : call.args) Share(arg, call.filter);
  }
}

void SharedArguments::Share(ExprPtr& expr, const ExprPtr& filter) {
  if (expr->kind == Expr::Kind::kSlot || expr->kind == Expr::Kind::kConstant) return;
  ExprPtr slot = MakeSlot(uint32_t(width()), expr->type);
  values_.push_back({.expr = std::exchange(expr, std::move(slot)), .filter = filter});
}

StatusOr<std::span<const Datum>> SharedArguments::Extend(ExecState& state, std::span<const Datum> row) {
  if (values_.empty()) return row;
  row_.assign(row.begin(), row.end());
  row_.resize(width());
  for (size_t i = 0; i < values_.size(); ++i) {
    const auto& [expr, filter] = values_[i];
    if (filter) {
      ASSIGN_OR_RETURN(const bool counts, IsTrue(*filter, state.expr, row_));
      if (!counts) continue;
    }
    RETURN_IF_ERROR(Evaluate(*expr, state.expr, row, &row_[row.size() + i]));
  }
  return std::span<const Datum>(row_);
}

}  // namespace orrery::sql
