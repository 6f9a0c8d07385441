// CollationResolver derives the collations of bound expressions by PostgreSQL's rules, and applies them where they
// affect a result.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"

namespace orrery::sql {

class CollationResolver {
 public:
  explicit CollationResolver(BindContext& context) : context_(context) {}

  // Derives the collation of a new expression from its arguments. A conflict is recorded for TakeFault.
  ExprPtr Collated(ExprPtr expr);
  const sql::Function* CollatedAggregate(const sql::Function* function, std::vector<ExprPtr>& args, Type& result);
  uint32_t MergedCollation(std::span<const ExprPtr> exprs);
  bool has_fault() const { return !collation_fault_.ok(); }
  // Returns and clears the recorded conflict.
  Status TakeFault() { return std::exchange(collation_fault_, OkStatus()); }

  // Returns the expression as a sort key in its collation.
  StatusOr<ExprPtr> Ordered(ExprPtr expr) const;
  // The collation of a column of a set operation.
  StatusOr<uint32_t> CommonCollation(std::span<const Type> pair, bool may_be_unclear, int position) const;
  uint32_t Effective(uint32_t collation) const;
  Status CheckOneCollation(const Expr& expr) const;
  // COLLATION FOR (value).
  StatusOr<ExprPtr> CollationFor(const ExprPtr& value, int position) const;

 private:
  struct Disagreeing {
    uint32_t first = 0, second = 0;
    int position = -1;
  };

  Status Disagreement(uint32_t a, uint32_t b, int position) const;
  bool AsksForCollation(const sql::Function& function, uint32_t effective) const;

  BindContext& context_;
  Disagreeing disagreeing_;  // the last pair of collations that conflicted
  Status collation_fault_;
};

}  // namespace orrery::sql
