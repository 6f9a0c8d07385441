#include "sql/optimizer/cost/known_values.h"

#include <algorithm>
#include <optional>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/eval_cache.h"
#include "sql/optimizer/relations.h"
#include "sql/optimizer/rewrite/parameters.h"

namespace orrery::sql::optimizer {

// Stable functions other than those of time may read the catalog, and the planner does no I/O.
bool KnownValues::IsKnown(const Expr& e) const {
  if (e.kind == Expr::Kind::kColumn || (e.function != nullptr && e.function->oid >= kFirstUserDescriptorId))
    return false;
  if (e.kind == Expr::Kind::kParameter) return e.index < parameters_.size();
  if (e.cast && e.cast->domain) return false;
  const Volatility volatility = OwnVolatility(e);
  const bool is_time = IsDateOrTimestamp(e.type.oid) && (e.function == nullptr || !e.function->name.starts_with("pg_"));
  if (volatility != Volatility::kImmutable && (volatility == Volatility::kVolatile || !is_time || format_ == nullptr))
    return false;
  return std::ranges::all_of(e.args, [&](const ExprPtr& arg) { return arg && IsKnown(*arg); });
}

std::optional<Datum> KnownValues::Of(const ExprPtr& expr) const {
  constexpr size_t kTextBytesMax = size_t{1} << 16;
  if (IsConstant(*expr)) return expr->value;
  if (!IsKnown(*expr)) return std::nullopt;
  if (expr->kind == Expr::Kind::kParameter) return parameters_[expr->index];
  EvalCache cache;
  cache.set_text_bytes_max(kTextBytesMax);
  EvalContext eval{.format = format_ != nullptr ? *format_ : FormatContext(), .cache = &cache};
  eval.statement_time = eval.format.transaction_time;
  const ExprPtr bound = WithParameters(expr, parameters_);
  const auto value = EvaluateConstant(eval, *bound);
  return value.ok() ? std::optional(value->Owned()) : std::nullopt;
}

}  // namespace orrery::sql::optimizer
