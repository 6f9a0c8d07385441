// Subscripts of jsonb: column['key'][1], read and assigned to.
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/jsonb.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

// As text, a key, or as int4, an index.
StatusOr<ExprPtr> ExpressionBinder::JsonSubscript(const ParsedExpr& subscript, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(subscript, scope));
  const Oid type = bound->type.oid;
  const bool is_index =
      type != oid::kUnknown && CanCast(context_.options().functions, type, oid::kInt4, CastContext::kImplicit);
  if (!is_index && !CanCast(context_.options().functions, type, oid::kText, CastContext::kImplicit))
    return context_
        .Error("42804", "subscript type " + std::string(TypeName(type)) + " is not supported", bound->position)
        .WithHint("jsonb subscript must be coercible to either integer or text.");
  return coercer_.Coerce(bound, {is_index ? oid::kInt4 : oid::kText}, CastContext::kImplicit);
}

// The same as json #> ARRAY['key', '1'].
StatusOr<ExprPtr> ExpressionBinder::JsonSubscriptExpr(const ParsedExpr& expr, const ExprPtr& json, const Scope& scope) {
  if (expr.slice)
    return context_.Error("42804", "jsonb subscript does not support slices",
                          expr.args.back() ? expr.args.back()->position : expr.position);
  auto path = New(Expr::Kind::kFunction, {ArrayTypeOf(oid::kText)}, expr.position);
  path->function = &ArrayConstructor();
  for (size_t i = 1; i < expr.args.size(); ++i) {
    ASSIGN_OR_RETURN(const ExprPtr step, JsonSubscript(*expr.args[i], scope));
    ASSIGN_OR_RETURN(ExprPtr text, coercer_.Coerce(step, {oid::kText}, CastContext::kAssignment));
    path->args.push_back(std::move(text));
  }
  return functions_.ApplyOperator("#>", json, coercer_.Fold(std::move(path)), expr.position);
}

// column['key'][1] = value; `old` is the column, or what other assignments made of it.
StatusOr<ExprPtr> ExpressionBinder::AssignJsonPart(const ExprPtr& old, const AssignedPart& part, size_t step,
                                                   const Scope& scope) {
  auto out = New(Expr::Kind::kFunction, {oid::kJsonb}, part.position);
  out->function = &JsonbSubscriptAssignment();
  ASSIGN_OR_RETURN(ExprPtr json, coercer_.Coerce(old, {oid::kJsonb}, CastContext::kImplicit));
  out->args = {std::move(json), nullptr};
  for (; step < part.steps.size() && part.steps[step].field.empty(); ++step) {
    if (part.steps[step].slice)
      return context_.Error("42804", "jsonb subscript does not support slices", part.position);
    ASSIGN_OR_RETURN(ExprPtr subscript, JsonSubscript(*part.steps[step].upper, scope));
    out->args.push_back(std::move(subscript));
  }
  ASSIGN_OR_RETURN(out->args[1], AssignStep(out->args[0], {oid::kJsonb}, part, step, scope));
  return ExprPtr(std::move(out));
}

}  // namespace orrery::sql
