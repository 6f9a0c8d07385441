#include "sql/binder/expr/function_resolver.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/keyword_calls.h"
#include "sql/binder/expr/row_addresses.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/routines/routine_resolver.h"

namespace orrery::sql {
namespace {

// Moves the operands that have side effects into a row, which is returned as the value for a kLet, and replaces them
// with its fields. Returns null if there are none.
ExprPtr ShareVolatile(std::span<ExprPtr> operands) {
  const auto row = New(Expr::Kind::kFunction, {oid::kRecord}, -1);
  const auto reference = std::make_shared<Expr>(*row);
  row->function = &RecordConstructor();
  reference->function = &LetValue();
  for (ExprPtr& operand : operands) {
    if (!HasSideEffects(*operand)) continue;
    const auto field = New(Expr::Kind::kFunction, operand->type, operand->position);
    field->function = &RecordField();
    field->args = {reference, MakeConstant({oid::kInt4}, Datum::Int(int64_t(row->args.size())))};
    row->args.push_back(std::exchange(operand, field));
  }
  return row->args.empty() ? nullptr : row;
}

}  // namespace

StatusOr<ExprPtr> FunctionResolver::ApplyOperator(std::string_view name, ExprPtr left, ExprPtr right, int position) {
  auto resolved = ChooseOperator(name, left ? left->type.oid : oid::kInvalid, right->type.oid);
  if (!resolved.ok()) return context_.At(resolved.status(), position);
  auto out = New(Expr::Kind::kFunction, {resolved->result}, position);
  out->op = resolved->op;
  out->function = resolved->op->function;
  if (left) {
    ASSIGN_OR_RETURN(left, coercer_.Coerce(left, {resolved->left}, CastContext::kImplicit));
    out->args.push_back(std::move(left));
  }
  ASSIGN_OR_RETURN(right, coercer_.Coerce(right, {resolved->right}, CastContext::kImplicit));
  out->args.push_back(std::move(right));
  if (resolved->left == oid::kTid && name == "=" && context_.mode().folds) {
    if (auto by_key = KeyAtAddress(*this, *out->args[0], out->args[1]); !by_key.ok() || *by_key) return by_key;
  }
  if (BuildsUncheckedValues(*out->function)) return coercer_.Ruled(std::move(out));
  return coercer_.Fold(std::move(out));
}

// An error names the operator as written, not those that the row comparison expands to.
Status FunctionResolver::CheckOrders(std::string_view name, std::span<const ExprPtr> left,
                                     std::span<const ExprPtr> right, int position) {
  if (!name.starts_with('<') && !name.starts_with('>')) return OkStatus();
  for (size_t i = 0; i < left.size(); ++i) RETURN_IF_ERROR(ApplyOperator(name, left[i], right[i], position).status());
  return OkStatus();
}

// SQL's row comparison: equality of all, difference of any, or order by the first that differs.
StatusOr<ExprPtr> FunctionResolver::CompareRow(std::string_view name, std::span<const ExprPtr> left,
                                               std::span<const ExprPtr> right, int position) {
  const bool ordering = name == "<" || name == "<=" || name == ">" || name == ">=";
  if (left.size() == 1) return ApplyOperator(name, left[0], right[0], position);
  if (!ordering && name != "=" && name != "<>") {
    for (size_t i = 0; i < left.size(); ++i) RETURN_IF_ERROR(ApplyOperator(name, left[i], right[i], position).status());
    return context_
        .Error("0A000", "could not determine interpretation of row comparison operator " + std::string(name), position)
        .WithHint("Row comparison operators must be associated with btree operator families.");
  }
  if (!ordering) {
    auto out = New(name == "=" ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, position);
    for (size_t i = 0; i < left.size(); ++i) {
      ASSIGN_OR_RETURN(ExprPtr test, ApplyOperator(name, left[i], right[i], position));
      out->args.push_back(std::move(test));
    }
    return coercer_.Fold(std::move(out));
  }
  ExprPtr pair[] = {left[0], right[0]};
  const ExprPtr shared = context_.mode().folds ? ShareVolatile(pair) : nullptr;
  ASSIGN_OR_RETURN(ExprPtr first, ApplyOperator(name.substr(0, 1), pair[0], pair[1], position));
  ASSIGN_OR_RETURN(ExprPtr same, ApplyOperator("=", pair[0], pair[1], position));
  ASSIGN_OR_RETURN(ExprPtr rest, CompareRow(name, left.subspan(1), right.subspan(1), position));
  auto out = New(Expr::Kind::kOr, {oid::kBool}, position);
  out->index = kOrdersRows;
  out->args = {std::move(first), MakeAnd({std::move(same), std::move(rest)})};
  if (!shared) return coercer_.Fold(std::move(out));
  const auto let = New(Expr::Kind::kLet, {oid::kBool}, position);
  let->args = {shared, std::move(out)};
  return ExprPtr(let);
}

StatusOr<ExprPtr> FunctionResolver::CallFunction(std::string_view name, std::vector<ExprPtr> args, int position) {
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  auto resolved = ChooseFunction(name, types);
  if (!resolved.ok()) return context_.At(resolved.status(), position);
  auto out = New(Expr::Kind::kFunction, {resolved->result}, position);
  out->function = resolved->function;
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(ExprPtr arg, coercer_.Coerce(args[i], {resolved->argument_types[i]}, CastContext::kImplicit));
    out->args.push_back(std::move(arg));
  }
  return coercer_.Fold(std::move(out));
}

// f(a, VARIADIC array) calls the variadic function of that name with the array as it is. The keyword has no effect on
// other functions.
StatusOr<ResolvedFunction> FunctionResolver::ResolveVariadic(const ParsedExpr& expr,
                                                             std::span<const ExprPtr> args) const {
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  const auto overloads = Overloads(expr.names.back());
  const auto variadic = std::ranges::find_if(overloads, &sql::Function::variadic_any);
  const sql::Function* const form =
      variadic == overloads.end() ? nullptr : context_.options().functions.FindVariadicForm(**variadic);
  if (form == nullptr) {
    auto resolved = ChooseFunction(expr.names.back(), types);
    return resolved.ok() ? resolved : context_.At(resolved.status(), expr.position);
  }
  if (args.size() != form->arguments.size()) return NoSuchFunction(expr, args);
  ResolvedFunction resolved{form, form->arguments, form->result};
  if (form->arguments.back() == oid::kAnyarray) {
    resolved.argument_types.back() = BaseTypeOf(types.back());
    if (ElementTypeOf(resolved.argument_types.back()) == oid::kInvalid)
      return context_.Error("42804", "VARIADIC argument must be an array", args.back()->position);
  }
  for (size_t i = 0; i < types.size(); ++i) {
    if (!CanCast(context_.options().functions, types[i], resolved.argument_types[i], CastContext::kImplicit))
      return NoSuchFunction(expr, args);
  }
  return resolved;
}

// Packs the arguments for a final VARIADIC text[] parameter into one array.
void FunctionResolver::PackVariadic(const sql::Function& function, std::vector<ExprPtr>& args) {
  if (!function.variadic_any || function.arguments.empty() || function.arguments.back() == oid::kAny) return;
  const size_t first = function.arguments.size() - 1;
  auto array = New(Expr::Kind::kFunction, {function.arguments.back()}, args[first]->position);
  array->function = &ArrayConstructor();
  array->args.assign(args.begin() + ptrdiff_t(first), args.end());
  args.resize(first);
  args.push_back(std::move(array));
}

// type(value) is a cast unless a function of that name takes exactly that argument (PostgreSQL documentation, section
// 10.3). A cast that needs a function yields to functions that the argument can be converted for. Null if not a cast.
StatusOr<ExprPtr> FunctionResolver::FunctionStyleCast(const ParsedExpr& expr, const ExprPtr& value) {
  if (!MarkedExtension(expr.names[0]).empty()) return ExprPtr();
  const std::string& name = expr.names.back();
  const auto overloads = Overloads(name);
  const TypeInfo* type = expr.names.size() == 1 || expr.names[0] == "pg_catalog" ? FindTypeByName(name) : nullptr;
  const ExtensionType* const brought = FindExtensionType(name);
  if (brought != nullptr && context_.options().functions.FindFunction(brought->function) == nullptr) type = nullptr;
  const bool is_in_schema = expr.names.size() > 1 && expr.names[0] != "pg_catalog";
  if (type == nullptr && (overloads.empty() || is_in_schema)) {
    ParsedTypeName type_name;
    type_name.names = expr.names;
    ASSIGN_OR_RETURN(const Oid made, catalog_.MadeType(type_name));
    const UserType* const defined = FindUserType(made);
    // As in PostgreSQL, a temporary type cannot capture a call, which may be in another role's function.
    if (!is_in_schema && defined != nullptr && defined->schema.starts_with("pg_temp")) return ExprPtr();
    type = FindType(made);
  }
  if (type == nullptr || type->kind == 'c' || IsPolymorphicType(type->oid)) return ExprPtr();
  const Type target{type->oid};
  const Oid source = value->type.oid;
  const auto takes_exactly = [&](const sql::Function* f) { return f->arguments == std::vector{source}; };
  if (std::ranges::any_of(overloads, takes_exactly)) return ExprPtr();
  const auto path = FindCast(context_.options().functions, source, target, CastContext::kExplicit);
  if (!path.ok()) return ExprPtr();
  const bool is_direct = source == oid::kUnknown ? IsConstant(*value) : path->function == nullptr;
  if (!is_direct && ChooseFunction(name, std::span(&source, 1)).ok()) return ExprPtr();
  RETURN_IF_ERROR(NoAggregateSyntax(expr));
  if (context_.mode().notes && target.oid >= kFirstUserOid) context_.mode().notes->CalledType(expr);
  return coercer_.Coerce(value, target, CastContext::kExplicit);
}

StatusOr<ExprPtr> FunctionResolver::ScalarCall(const ParsedExpr& expr, const ResolvedFunction& resolved,
                                               std::vector<ExprPtr> args) {
  RETURN_IF_ERROR(NoAggregateSyntax(expr));
  auto out = New(Expr::Kind::kFunction, {resolved.result}, expr.position);
  out->function = resolved.function;
  out->args = std::move(args);
  // The grammar turns these words into calls that are qualified.
  if (expr.names.size() > 1 && expr.names.back() == "timezone") out->name = "AT TIME ZONE";
  if (expr.names.size() > 1 && expr.names.back() == "extract") out->name = "EXTRACT";
  const bool has_keywords = expr.integer != 0;
  if (has_keywords && !KeywordFormOf(*out).empty()) out->name = kKeywordCall;
  ExprPtr call = coercer_.Fold(std::move(out));
  return BuildsUncheckedValues(*resolved.function) ? coercer_.Ruled(std::move(call))
                                                   : StatusOr<ExprPtr>(std::move(call));
}

// The functions of an extension are in a schema that the user has chosen.
bool FunctionResolver::IsOfExtension(std::string_view function) const {
  const auto overloads = Overloads(function);
  return std::any_of(overloads.begin(), overloads.end(),
                     [](const sql::Function* f) { return IsExtensionFunction(f->oid); });
}

// Rejects the syntax that only aggregate calls allow.
Status FunctionResolver::NoAggregateSyntax(const ParsedExpr& expr) const {
  const std::string_view misplaced = expr.distinct            ? "DISTINCT"
                                     : expr.star              ? "*"
                                     : expr.filter            ? "FILTER"
                                     : !expr.order_by.empty() ? "ORDER BY"
                                                              : "";
  if (misplaced.empty()) return OkStatus();
  return context_.Error(
      "42809", std::string(misplaced) + " specified, but " + expr.names.back() + " is not an aggregate function",
      expr.position);
}

Status FunctionResolver::NoSuchFunction(const ParsedExpr& expr, std::span<const ExprPtr> args) const {
  std::string types;
  for (const ExprPtr& arg : args) types += (types.empty() ? "" : ", ") + std::string(TypeName(arg->type.oid));
  std::string name;
  for (const std::string& part : expr.names)
    if (&part == &expr.names.back() || MarkedRoutine(part) == 0) name += (name.empty() ? "" : ".") + part;
  return context_.Error("42883", "function " + name + "(" + types + ") does not exist", expr.position)
      .WithHint("No function matches the given name and argument types. You might need to add explicit type casts.");
}

StatusOr<ResolvedFunction> FunctionResolver::ChooseFunction(std::string_view name, std::span<const Oid> types) const {
  return RoutineResolver(context_).ChooseBuiltIn(name, types);
}

StatusOr<ResolvedOperator> FunctionResolver::ChooseOperator(std::string_view name, Oid left, Oid right) const {
  const RoutineResolver resolver(context_);
  if (resolver.routines() == nullptr) return ResolveOperator(context_.options().functions, name, left, right);
  const ParsedExpr* const written = context_.nesting().expr;  // it may name the schema
  if (written != nullptr && !written->names.empty() && written->names.back() == name)
    return resolver.ChooseOperator(written->names, left, right);
  return resolver.ChooseOperator(std::vector{std::string(name)}, left, right);
}

}  // namespace orrery::sql
