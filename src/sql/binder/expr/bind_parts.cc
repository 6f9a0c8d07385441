// Assignment to a part of a column: SET c.field = …, SET a[2] = …
#include <algorithm>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

StatusOr<ExprPtr> ExpressionBinder::AssignPart(ExprPtr old, const AssignedPart& part, const Scope& scope) {
  const Type type = part.column.full_type();
  if (!old) old = MakeConstant(type, Datum());
  // Of several assignments to parts of one column only the last result has to satisfy the column's domain.
  if (old->kind == Expr::Kind::kCast && old->cast->domain_type == type.oid) old = ExprPtr(old->args[0]);
  ASSIGN_OR_RETURN(const ExprPtr value, AssignStep(old, type, part, 0, scope));
  return coercer_.Assign(value, part.column, part.position);
}

StatusOr<ExprPtr> ExpressionBinder::AssignBoundPart(ExprPtr old, const AssignedPart& part, ExprPtr value,
                                                    const Scope& scope) {
  context_.NeedVersion26();
  arguments_[&part.value] = std::move(value);
  StatusOr<ExprPtr> changed = AssignPart(std::move(old), part, scope);
  arguments_.erase(&part.value);
  return changed;
}

StatusOr<ExprPtr> ExpressionBinder::AssignStep(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                                               const Scope& scope) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (step < part.steps.size()) {
    ASSIGN_OR_RETURN(const ExprPtr changed, part.steps[step].field.empty() ? AssignElement(old, type, part, step, scope)
                                                                           : AssignField(old, type, part, step, scope));
    return step == 0 ? StatusOr<ExprPtr>(changed) : coercer_.Coerce(changed, type, CastContext::kAssignment);
  }
  if (part.value.kind == ParsedExpr::Kind::kDefault) {
    const std::string what = part.steps.back().field.empty() ? "an array element" : "a subfield";
    return context_.Error("0A000", "cannot set " + what + " to DEFAULT", part.position);
  }
  ASSIGN_OR_RETURN(const ExprPtr value, BindAs(part.value, scope, type, CastContext::kAssignment));
  if (value->type.oid != oid::kUnknown &&
      !CanCast(context_.options().functions, value->type.oid, type.oid, CastContext::kAssignment)) {
    const ParsedStep& last = part.steps.back();
    const std::string what = last.field.empty() ? "subscripted assignment to \"" + part.column.name + "\" requires"
                                                : "subfield \"" + last.field + "\" is of";
    return context_
        .Error("42804",
               what + " type " + std::string(TypeName(type.oid)) + " but expression is of type " +
                   std::string(TypeName(value->type.oid)),
               value->position)
        .WithHint("You will need to rewrite or cast the expression.");
  }
  return coercer_.Coerce(value, type, CastContext::kAssignment);
}

StatusOr<ExprPtr> ExpressionBinder::AssignField(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                                                const Scope& scope) {
  const std::string& name = part.steps[step].field;
  const std::string cannot = "cannot assign to field \"" + name + "\" of column \"" + part.column.name + "\" because ";
  if (RepresentedAs(type.oid) != oid::kRecord)
    return context_.Error("42804", cannot + "its type " + std::string(TypeName(type.oid)) + " is not a composite type",
                          part.position);
  const Oid row_type = BaseTypeOf(type.oid);
  const UserType* const made = FindUserType(row_type);
  for (size_t i = 0; made != nullptr && i < made->fields.size(); ++i) {
    if (made->fields[i].dropped || made->fields[i].name != name) continue;
    const Type field = made->fields[i].type;
    const ExprPtr position = MakeConstant({oid::kInt4}, Datum::Int(int64_t(i)));
    ASSIGN_OR_RETURN(const ExprPtr row, coercer_.Coerce(old, {row_type}, CastContext::kImplicit));
    auto before = New(Expr::Kind::kFunction, field, part.position);
    before->function = &RecordField();
    before->args = {row, position};
    ASSIGN_OR_RETURN(ExprPtr value, AssignStep(before, field, part, step + 1, scope));
    auto out = New(Expr::Kind::kFunction, {row_type}, part.position);
    out->function = &SetRecordField();
    out->args = {row, position, std::move(value)};
    return ExprPtr(std::move(out));
  }
  return context_.Error("42703", cannot + "there is no such column in data type " + std::string(TypeName(type.oid)),
                        part.position);
}

// All subscripts in a row are of one array.
StatusOr<ExprPtr> ExpressionBinder::AssignElement(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                                                  const Scope& scope) {
  const Oid array_type = BaseTypeOf(type.oid);
  if (array_type == oid::kJsonb) return AssignJsonPart(old, part, step, scope);
  if (array_type == kHstore) return context_.At(UnsupportedError("a subscript of hstore"), part.position);
  const Type element{ElementTypeOf(array_type), type.typmod};
  if (element.oid == oid::kInvalid)
    return context_.Error(
        "42804",
        "cannot subscript type " + std::string(TypeName(type.oid)) + " because it does not support subscripting",
        part.position);
  ASSIGN_OR_RETURN(const ExprPtr array, coercer_.Coerce(old, {array_type}, CastContext::kImplicit));
  size_t next = step;
  while (next < part.steps.size() && part.steps[next].field.empty()) ++next;
  const std::span<const ParsedStep> steps = part.steps.subspan(step, next - step);
  if (steps.size() > Array::kDimensionsMax) return TooManyDimensions(steps.size());
  if (std::ranges::any_of(steps, &ParsedStep::slice)) {
    ASSIGN_OR_RETURN(ExprPtr value, AssignStep(array, {array_type, type.typmod}, part, next, scope));
    return AssignSlice(array, std::move(value), steps, scope);
  }
  auto before = New(Expr::Kind::kFunction, element, part.position);
  before->function = &ArraySubscript();
  before->args = {array};
  for (const ParsedStep& one : steps) {
    ASSIGN_OR_RETURN(ExprPtr subscript, ArrayIndex(*one.upper, scope));
    before->args.push_back(std::move(subscript));
  }
  ASSIGN_OR_RETURN(ExprPtr value, AssignStep(before, element, part, next, scope));
  auto out = New(Expr::Kind::kFunction, {array_type}, part.position);
  out->function = &ArrayAssignment();
  out->args = {array, std::move(value)};
  out->args.insert(out->args.end(), before->args.begin() + 1, before->args.end());
  return ExprPtr(std::move(out));
}

// Beside a slice, a single subscript n means 1:n.
StatusOr<ExprPtr> ExpressionBinder::AssignSlice(const ExprPtr& array, ExprPtr value, std::span<const ParsedStep> steps,
                                                const Scope& scope) {
  auto out = New(Expr::Kind::kFunction, {array->type.oid}, value->position);
  out->function = &ArraySliceAssignment();
  out->args = {array, std::move(value)};
  for (const ParsedStep& step : steps) {
    for (const ParsedExpr* const bound : {step.lower.get(), step.upper.get()}) {
      ExprPtr subscript = MakeConstant({oid::kInt4}, Datum::Int(1));
      if (bound != nullptr) {
        ASSIGN_OR_RETURN(subscript, ArrayIndex(*bound, scope));
      }
      out->args.push_back(MakeConstant({oid::kBool}, Datum::Bool(bound != nullptr || !step.slice)));
      out->args.push_back(std::move(subscript));
    }
  }
  return ExprPtr(std::move(out));
}

}  // namespace orrery::sql
