// KnownValues evaluates expressions for estimates. A plan must be correct even if they have other values when it runs.
#pragma once

#include <optional>
#include <span>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql::optimizer {

class KnownValues {
 public:
  // `parameters` may be empty and `format` null. Both must outlive this object.
  KnownValues(std::span<const Datum> parameters, const FormatContext* format)
      : parameters_(parameters), format_(format) {}

  // The probable value of an expression over constants, parameters and the current time.
  std::optional<Datum> Of(const ExprPtr& expr) const;

 private:
  bool IsKnown(const Expr& expr) const;

  const std::span<const Datum> parameters_;
  const FormatContext* const format_;
};

}  // namespace orrery::sql::optimizer
