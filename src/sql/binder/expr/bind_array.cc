// Arrays and rows: constructors, subscripts, op ANY/ALL (array).
#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/name_byte.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

// ARRAY[…]. `target`: the array type it is cast to, or none.
StatusOr<ExprPtr> ExpressionBinder::ArrayExpr(const ParsedExpr& expr, const Scope& scope, Type target) {
  const Oid wanted = ElementTypeOf(target.oid);
  if (expr.args.empty()) {
    if (wanted == oid::kInvalid)
      return context_.Error("42P18", "cannot determine type of empty array", expr.position)
          .WithHint("Explicitly cast to the desired type, for example ARRAY[]::integer[].");
    auto empty = New(Expr::Kind::kConstant, {target.oid}, -1);
    empty->value = Array::OfList(wanted, {}).Pack();
    empty->name = kEmptyArray;
    return ExprPtr(std::move(empty));
  }
  auto out = New(Expr::Kind::kFunction, target, expr.position);
  out->function = &ArrayConstructor();
  const bool nested = std::any_of(expr.args.begin(), expr.args.end(),
                                  [](const ParsedExprPtr& arg) { return arg->kind == ParsedExpr::Kind::kArray; });
  for (const ParsedExprPtr& arg : expr.args) {
    ExprPtr bound;
    if (arg->kind == ParsedExpr::Kind::kArray) {
      ASSIGN_OR_RETURN(bound, ArrayExpr(*arg, scope, target));
    } else {
      ASSIGN_OR_RETURN(bound, BindAs(*arg, scope, {wanted, -1}, CastContext::kExplicit));
    }
    if (wanted != oid::kInvalid) {
      const bool is_array = nested || ElementTypeOf(bound->type.oid) != oid::kInvalid;
      ASSIGN_OR_RETURN(bound,
                       coercer_.Coerce(bound, is_array ? target : Type{wanted, target.typmod}, CastContext::kExplicit));
    }
    out->args.push_back(std::move(bound));
  }
  if (wanted == oid::kInvalid) {
    ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(out->args, "ARRAY"));
    for (ExprPtr& arg : out->args) {
      ASSIGN_OR_RETURN(arg, coercer_.Coerce(arg, {common}, CastContext::kImplicit));
    }
    std::vector<Type> types;
    for (const ExprPtr& arg : out->args) types.push_back(arg->type);
    out->type = {ElementTypeOf(common) != oid::kInvalid ? common : ArrayTypeOf(common), CommonTypmod(types)};
    if (out->type.oid == oid::kInvalid)
      return context_.Error("42704", "could not find array type for data type " + std::string(TypeName(common)),
                            expr.position);
  }
  return coercer_.Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::ArrayIndex(const ParsedExpr& subscript, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(subscript, scope));
  if (bound->type.oid != oid::kUnknown &&
      !CanCast(context_.options().functions, bound->type.oid, oid::kInt4, CastContext::kAssignment))
    return context_.Error("42804", "array subscript must have type integer", bound->position);
  return coercer_.Coerce(bound, {oid::kInt4}, CastContext::kAssignment);
}

StatusOr<ExprPtr> ExpressionBinder::SubscriptExpr(const ParsedExpr& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr array, Bind(*expr.args[0], scope));
  if (array->type.oid == oid::kJsonb) return JsonSubscriptExpr(expr, array, scope);
  if (BaseTypeOf(array->type.oid) == kHstore)
    return context_.At(UnsupportedError("a subscript of hstore"), array->position);
  for (const auto* const function : {&NameByte(), &PointCoordinate()}) {
    if (array->type.oid != function->arguments[0] || expr.args.size() != 2 || expr.slice) continue;
    auto part = New(Expr::Kind::kFunction, {function->result}, expr.position);
    part->function = function;
    ASSIGN_OR_RETURN(const ExprPtr at, Bind(*expr.args[1], scope));
    ASSIGN_OR_RETURN(ExprPtr position, coercer_.Coerce(at, {oid::kInt4}, CastContext::kAssignment));
    part->args = {array, std::move(position)};
    return coercer_.Fold(std::move(part));
  }
  const Oid element = ElementTypeOf(array->type.oid);
  if (element == oid::kInvalid)
    return context_.Error(
        "42804",
        "cannot subscript type " + std::string(TypeName(array->type.oid)) + " because it does not support subscripting",
        array->position);
  const size_t given = (expr.args.size() - 1) / (expr.slice ? 2 : 1);
  if (given > Array::kDimensionsMax) return TooManyDimensions(given);
  auto out = New(Expr::Kind::kFunction, expr.slice ? array->type : Type{element, array->type.typmod}, expr.position);
  out->function = expr.slice ? &ArraySlice() : &ArraySubscript();
  out->args.push_back(array);
  for (size_t i = 1; i < expr.args.size(); ++i) {
    ExprPtr bound;
    if (expr.args[i]) {
      ASSIGN_OR_RETURN(bound, ArrayIndex(*expr.args[i], scope));
    } else {
      const ExprPtr dimension = MakeConstant({oid::kInt4}, Datum::Int(int64_t((i + 1) / 2)));
      ASSIGN_OR_RETURN(bound, functions_.CallFunction(i % 2 == 1 ? "array_lower" : "array_upper", {array, dimension},
                                                      expr.position));
      // An empty array has no bounds, and its slices are empty.
      auto known = New(Expr::Kind::kCoalesce, {oid::kInt4}, expr.position);
      known->args = {std::move(bound), MakeConstant({oid::kInt4}, Datum::Int(1))};
      bound = coercer_.Fold(std::move(known));
    }
    out->args.push_back(std::move(bound));
  }
  return coercer_.Fold(std::move(out));
}

// ROW(a, t.*), also where only parentheses stand.
StatusOr<ExprPtr> ExpressionBinder::RowExpr(const ParsedExpr& expr, const Scope& scope) {
  auto out = New(Expr::Kind::kFunction, {oid::kRecord}, expr.position);
  out->function = &RecordConstructor();
  ASSIGN_OR_RETURN(out->args, Fields(expr.args, scope));  // a literal stays of no type, as long as nobody asks
  return coercer_.Fold(std::move(out));
}

StatusOr<std::vector<ExprPtr>> ExpressionBinder::Fields(const std::vector<ParsedExprPtr>& fields, const Scope& scope) {
  std::vector<ExprPtr> out;
  for (const ParsedExprPtr& field : fields) {
    if (field->kind != ParsedExpr::Kind::kStar) {
      ASSIGN_OR_RETURN(ExprPtr bound, Bind(*field, scope));
      out.push_back(std::move(bound));
      continue;
    }
    if (!field->args.empty()) {  // (c).*
      ASSIGN_OR_RETURN(const std::vector<ExprPtr> parts, FieldsOfValue(*field->args[0], scope));
      out.insert(out.end(), parts.begin(), parts.end());
      continue;
    }
    const std::string table = field->names.empty() ? "" : field->names.back();
    const Scope* of = table.empty() ? &scope : nullptr;
    for (const Scope* level = &scope; level && !of; level = level->parent)
      for (const ScopeTable& candidate : level->tables) {
        if (candidate.alias != table || candidate.access == Reach::kHidden) continue;
        if (candidate.access == Reach::kBadLateral) return columns_.BadLateral(table, field->position);
        of = level;
      }
    if (!of) {
      ASSIGN_OR_RETURN(const std::vector<ExprPtr> parts, FieldsOfVariable(*field));
      if (parts.empty()) return columns_.MissingTable(table, scope, field->position);
      out.insert(out.end(), parts.begin(), parts.end());
      continue;
    }
    const ExprPtr row = columns_.RowOf(table, *of, field->position);
    out.insert(out.end(), row->args.begin(), row->args.end());
  }
  return out;
}

// x op ANY (array). A list that is written out, or a constant array, becomes IN or a chain of tests, which find keys.
StatusOr<ExprPtr> ExpressionBinder::AnyArray(const ParsedExpr& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr left, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr right, Bind(*expr.args[1], scope));
  return CompareWithArray(expr, std::move(left), std::move(right));
}

// `expr` is ANY, ALL, IN or NOT IN.
StatusOr<ExprPtr> ExpressionBinder::CompareWithArray(const ParsedExpr& expr, ExprPtr left, ExprPtr right) {
  const bool is_in = expr.kind == ParsedExpr::Kind::kIn;
  const bool all = is_in ? expr.negated : expr.subquery_kind == ParsedExpr::SubqueryKind::kAll;
  const std::string name = !is_in ? expr.names.back() : all ? "<>" : "=";
  Oid element = oid::kUnknown;
  if (right->type.oid != oid::kUnknown) element = ElementTypeOf(right->type.oid);
  if (element == oid::kInvalid)
    return context_.Error("42809", "op ANY/ALL (array) requires array on right side", expr.position);
  const bool is_membership = context_.mode().folds && name == (all ? "<>" : "=");
  // As IN does, whose stored form this is.
  const bool widens = (left->type.oid == oid::kInt2 && element == oid::kInt4) ||
                      ((left->type.oid == oid::kInt2 || left->type.oid == oid::kInt4) && element == oid::kInt8);
  if (is_membership && widens && expr.args[1]->kind == ParsedExpr::Kind::kArray) {
    ASSIGN_OR_RETURN(left, coercer_.Coerce(left, {element}, CastContext::kImplicit));
  }
  auto resolved = functions_.ChooseOperator(name, left->type.oid, element);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  if (resolved->result != oid::kBool)
    return context_.Error("42809", "op ANY/ALL (array) requires operator to yield boolean", expr.position);
  ASSIGN_OR_RETURN(left, coercer_.Coerce(left, {resolved->left}, CastContext::kImplicit));
  if (ArrayTypeOf(resolved->right) == oid::kInvalid)
    return context_.Error("42704", "could not find array type for data type " + std::string(TypeName(resolved->right)),
                          expr.position);
  ASSIGN_OR_RETURN(right, coercer_.Coerce(right, {ArrayTypeOf(resolved->right)}, CastContext::kImplicit));
  std::vector<ExprPtr> list;
  if (right->kind == Expr::Kind::kFunction && right->function == &ArrayConstructor()) {
    list = right->args;
  } else if (IsConstant(*right) && !right->value.is_null()) {
    for (const Datum& value : Array::Unpack(right->value).elements)
      list.push_back(MakeConstant({resolved->right}, value));
  }
  const bool in = resolved->left == resolved->right && is_membership;
  const bool elements_only =
      std::all_of(list.begin(), list.end(), [&](const ExprPtr& e) { return e->type.oid == resolved->right; });
  if (in && !list.empty() && list.size() <= kListMax && elements_only) {
    auto out = New(Expr::Kind::kIn, {oid::kBool}, expr.position);
    out->negated = all;
    const sql::Operator* equal =
        context_.options().functions.ExactOperator("=", resolved->op->left, resolved->op->right);
    if (equal) {
      out->function = equal->function;
      out->args = {left};
      out->args.insert(out->args.end(), list.begin(), list.end());
      return coercer_.Fold(std::move(out));
    }
  }
  auto out = New(Expr::Kind::kAnyArray, {oid::kBool}, expr.position);
  out->negated = all;
  out->op = resolved->op;
  out->function = resolved->op->function;
  out->args = {std::move(left), std::move(right)};
  return coercer_.Fold(std::move(out));
}

}  // namespace orrery::sql
