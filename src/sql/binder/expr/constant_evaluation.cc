#include "sql/binder/expr/constant_evaluation.h"

#include <utility>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/binder/expr/constant_parts.h"

namespace orrery::sql {

using Kind = Expr::Kind;
using Value = ConstantEvaluation::Value;

namespace {

StatusOr<Value> OpenIfTooLarge(const Status& error) {
  // A cached plan would raise the error again.
  if (error.code() == Code::kCancelled || error.code() == Code::kDeadlineExceeded) return Value();
  return error.sqlstate() == "53200" || error.sqlstate() == kNoRoutineCaller ? StatusOr<Value>(Value()) : error;
}

}  // namespace

ConstantEvaluation::ConstantEvaluation(const FormatContext& format, std::span<const Datum> parameters)
    : eval_{.format = format, .cache = &cache_}, parameters_(parameters) {
  cache_.set_text_bytes_max(kFoldedBytesMax);
}

StatusOr<Value> ConstantEvaluation::Of(const Expr& expr) {
  if (IsRowTest(expr)) return RowTest(expr);
  if (IsRowOrder(expr)) return RowOrder(expr);
  switch (expr.kind) {
    case Kind::kConstant: return Value(expr.value);
    case Kind::kParameter: return expr.index < parameters_.size() ? Value(parameters_[expr.index]) : Value();
    case Kind::kColumn: return column_value_ ? column_value_(expr.column) : Value();
    case Kind::kAnd:
    case Kind::kOr: return Logic(expr);
    case Kind::kCase: return Case(expr);
    case Kind::kCoalesce: return Coalesce(expr);
    case Kind::kCast: return Cast(expr);
    default: return Other(expr);
  }
}

// Without the copy of the expression that Other makes: most parameters that are written to a column come by here.
StatusOr<Value> ConstantEvaluation::Cast(const Expr& expr) {
  ASSIGN_OR_RETURN(const Value value, Of(*expr.args[0]));
  if (!value || OwnVolatility(expr) != Volatility::kImmutable) return Value();
  Datum out;
  const Status status = EvaluateCast(eval_, *expr.cast, *value, &out);
  return status.ok() ? Value(out.Owned()) : OpenIfTooLarge(status);
}

StatusOr<Value> ConstantEvaluation::Other(const Expr& expr) {
  if (expr.query) subqueries_.push_back(&expr);
  bool is_constant = !expr.args.empty() && expr.kind != Kind::kSet && expr.kind != Kind::kSubquery;
  bool has_null = false;
  std::optional<Expr> simplified;
  for (size_t i = 0; i < expr.args.size(); ++i) {
    const ExprPtr& arg = expr.args[i];
    if (!arg) continue;
    if (IsConstant(*arg)) {
      has_null = has_null || arg->value.is_null();
      continue;
    }
    ASSIGN_OR_RETURN(Value value, Of(*arg));
    is_constant = is_constant && value;
    if (!value) continue;
    has_null = has_null || value->is_null();
    if (!simplified) simplified = expr;
    simplified->args[i] = MakeConstant(arg->type, std::move(*value));
  }
  if (has_null && expr.kind == Kind::kNullIf) {  // nothing is equal to NULL
    const ExprPtr& result = simplified ? simplified->args[2] : expr.args[2];
    return IsConstant(*result) ? Value(result->value) : Value();
  }
  // Whatever the other arguments are.
  if (has_null && expr.kind == Kind::kFunction && expr.function && expr.function->strict) return Value(Datum());
  if (!is_constant || OwnVolatility(expr) != Volatility::kImmutable) return Value();
  auto value = EvaluateConstant(eval_, simplified ? *simplified : expr);
  if (value.ok()) return Value(value->Owned());
  return OpenIfTooLarge(value.status());
}

// A row of constants is a constant itself, and the test of it is left to the executor. Else one field may decide.
StatusOr<Value> ConstantEvaluation::RowTest(const Expr& expr) {
  const bool has_one = expr.kind == Kind::kIsNull;
  bool is_open = false;
  bool is_false = false;
  for (size_t i = 0; i < (has_one ? 1 : expr.args.size()); ++i) {
    const Expr& test = has_one ? expr : *expr.args[i];
    if (test.kind != Kind::kIsNull) return Value();
    ASSIGN_OR_RETURN(const Value field, Of(*test.args[0]));
    is_open = is_open || !field;
    is_false = is_false || (field && field->is_null() == test.negated);
  }
  return is_open && is_false ? Value(Datum::Bool(false)) : Value();
}

// Its fields may fail all the same.
StatusOr<Value> ConstantEvaluation::RowOrder(const Expr& expr) {
  for (const ExprPtr& arg : expr.args) RETURN_IF_ERROR(Of(*arg).status());
  return Value();
}

StatusOr<Value> ConstantEvaluation::Logic(const Expr& expr) {
  const bool decisive = expr.kind == Kind::kOr;
  bool is_open = false;
  bool has_null = false;
  for (const ExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(const Value value, Of(*arg));
    if (value && !value->is_null() && value->as_bool() == decisive) return Value(Datum::Bool(decisive));
    is_open = is_open || !value;
    has_null = has_null || (value && value->is_null());
  }
  if (is_open) return Value();
  return Value(has_null ? Datum() : Datum::Bool(!decisive));
}

StatusOr<Value> ConstantEvaluation::Case(const Expr& expr) {
  bool is_open = false;
  for (size_t i = 0; i < expr.args.size(); i += 2) {
    const bool is_else = i + 1 == expr.args.size();
    Value when = Datum::Bool(true);
    if (!is_else) {
      ASSIGN_OR_RETURN(when, Of(*expr.args[i]));
    }
    if (when && (when->is_null() || !when->as_bool())) continue;
    ASSIGN_OR_RETURN(Value result, Of(*expr.args[is_else ? i : i + 1]));
    is_open = is_open || !when;
    if (when) return is_open ? Value() : std::move(result);
  }
  return Value();
}

StatusOr<Value> ConstantEvaluation::Coalesce(const Expr& expr) {
  bool is_open = false;
  for (const ExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(Value value, Of(*arg));
    if (value && value->is_null()) continue;
    if (value) return is_open ? Value() : std::move(value);
    is_open = true;
  }
  return is_open ? Value() : Value(Datum());
}

}  // namespace orrery::sql
