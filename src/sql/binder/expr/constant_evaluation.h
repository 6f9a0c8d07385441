// What PostgreSQL's planner evaluates of an expression before anything runs. Private to the binder.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// Marks the test whether a row is NULL, a kIsNull or several of them in kAnd, by the index that these do not use.
inline constexpr uint32_t kRowTest = 1;
// A subquery whose own list compares its rows with one of the query around it: those expressions are that query's.
inline constexpr uint32_t kComparesRow = 3;
// (a, b) < (c, d), a kOr: PostgreSQL leaves it to the executor, whatever is constant in it.
inline constexpr uint32_t kOrdersRows = 4;
// CASE x WHEN … in a stored definition, where x has side effects. Each condition has x as its first argument.
inline constexpr uint32_t kSharesOperand = 5;
inline bool IsRowOrder(const Expr& expr) { return expr.kind == Expr::Kind::kOr && expr.index == kOrdersRows; }
inline bool IsRowTest(const Expr& expr) {
  return (expr.kind == Expr::Kind::kAnd || expr.kind == Expr::Kind::kIsNull) && expr.index == kRowTest;
}

// Evaluates what is constant in an expression, in PostgreSQL's order. Not thread-safe; lives for one statement.
class ConstantEvaluation {
 public:
  using Value = std::optional<Datum>;  // nullopt: not constant
  using ColumnValue = std::function<Value(ColumnId)>;

  explicit ConstantEvaluation(const FormatContext& format, std::span<const Datum> parameters = {});

  // Says what columns are; without it none is constant.
  void SetColumnValue(ColumnValue column_value) { column_value_ = std::move(column_value); }

  // The subqueries that constants have not ruled out, since the last call.
  std::vector<const Expr*> TakeSubqueries() { return std::exchange(subqueries_, {}); }

  // An error: of the first part that is constant and fails.
  StatusOr<Value> Of(const Expr& expr);

 private:
  StatusOr<Value> RowTest(const Expr& expr);
  StatusOr<Value> RowOrder(const Expr& expr);
  StatusOr<Value> Logic(const Expr& expr);
  StatusOr<Value> Case(const Expr& expr);
  StatusOr<Value> Coalesce(const Expr& expr);
  StatusOr<Value> Cast(const Expr& expr);
  StatusOr<Value> Other(const Expr& expr);

  EvalCache cache_;
  EvalContext eval_;
  const std::span<const Datum> parameters_;
  ColumnValue column_value_;
  std::vector<const Expr*> subqueries_;
};

}  // namespace orrery::sql
