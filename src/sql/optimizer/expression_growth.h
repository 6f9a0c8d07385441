// Substituting the expressions of nested projections into each other makes an expression deeper at each level, and may
// double it. The optimizer stops doing so once an expression is large; one substitution is always possible.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {

struct ExpressionSize {
  size_t depth = 0;    // 0 for a column or constant
  size_t columns = 1;  // how often it mentions one; at least 1

  static ExpressionSize Of(const Expr& expr);
  static ExpressionSize OfLargest(const std::vector<ExprPtr>& exprs);
  // At most this, with expressions of the other size in place of the columns.
  ExpressionSize With(const ExpressionSize& other) const { return {depth + other.depth, columns * other.columns}; }
  bool IsLarge() const;
};

// Whether the expression is large already and Substitute would make it larger.
bool WouldOutgrow(const Expr& expr, const Substitution& with);

// An order of the projection's rows as one of its input, up to the first key that is volatile or would grow too large.
std::vector<SortKey> OrderBelow(const Relation& project, std::vector<SortKey> order);

}  // namespace orrery::sql::optimizer
