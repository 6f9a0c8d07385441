#include "sql/binder/expr/form_binder.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/json_casts.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/select_block.h"
#include "sql/binder/routines/routine_resolver.h"

namespace orrery::sql {
namespace {

bool IsOfStringCategory(Oid type) { return FindType(type) != nullptr && FindType(type)->category == 'S'; }
bool IsOfJsonType(Oid type) { return type == oid::kJson || type == oid::kJsonb; }
bool IsJsonQueryKind(FormKind kind) { return kind >= FormKind::kJsonExists && kind <= FormKind::kJsonTable; }

Type WithoutDomain(Type type) {
  const UserType* const domain = BaseTypeOf(type.oid) == type.oid ? nullptr : FindUserType(type.oid);
  return domain == nullptr ? Type{type.oid, type.typmod} : Type{domain->base.oid, domain->base.typmod};
}

// Whether the text of a value can depend on a setting or on the catalog.
bool HasVaryingText(Oid declared) {
  const Oid type = BaseTypeOf(declared);
  const TypeInfo* const info = FindType(type);
  if (info == nullptr || type >= kFirstUserOid || type == oid::kRecord || type == oid::kMoney) return true;
  if (type == oid::kTime || type == oid::kTimetz || type == oid::kOid) return false;
  return std::string_view("ADRT").find(info->category) != std::string_view::npos || IsOidType(type);
}

// As in PostgreSQL, the type of RETURNING does not keep a query function out of an index. But a call of constants would
// be folded into a plan that sessions with other settings use.
Volatility VolatilityOfForm(const SpecialForm& form, const std::vector<ExprPtr>& args, const BindMode& mode) {
  const auto varies = [](const FormArgument& argument) { return HasVaryingText(argument.type.oid); };
  bool is_stable = form.kind() >= FormKind::kXmlConcat && std::ranges::count(args, oid::kBytea, [](const ExprPtr& arg) {
                                                            return BaseTypeOf(arg->type.oid);
                                                          }) > 0;
  if (IsJsonQueryKind(form.kind())) {
    const Expr& path = *args[1];
    is_stable = !IsConstant(path) || (!path.value.is_null() && DependsOnTimeZone(path.value.as_bytes(), form));
    if (!mode.folds || !std::ranges::all_of(args, [](const ExprPtr& arg) { return IsConstant(*arg); }))
      return is_stable ? Volatility::kStable : Volatility::kImmutable;
    is_stable = is_stable || HasVaryingText(form.result.oid) || FindType(form.result.oid)->category == 'D';
  }
  return is_stable || std::ranges::any_of(form.arguments, varies) ? Volatility::kStable : Volatility::kImmutable;
}

ExprPtr FieldOfLetValue(int number, Type type) {
  const auto row = New(Expr::Kind::kFunction, {oid::kRecord}, -1);
  row->function = &LetValue();
  const auto field = New(Expr::Kind::kFunction, type, -1);
  field->function = &RecordField();
  field->args = {row, MakeConstant({oid::kInt4}, Datum::Int(number))};
  return field;
}

}  // namespace

StatusOr<std::optional<SpecialForm>> FormOfCall(BindContext& context, const ParsedExpr& call) {
  if (!call.text.empty()) return std::optional(SpecialForm::Decode(call.text));
  std::optional<SpecialForm> form = FormOfPlainCall(call.names[0], call.args.size());
  if (!form) return form;
  const bool is_plain = call.names.size() == 1 && call.arg_names.empty() && !call.variadic && !call.distinct &&
                        !call.star && !call.within_group && (form->is_aggregate() || !call.over);
  ASSIGN_OR_RETURN(const std::vector<RoutinePtr> visible, RoutineResolver(context).Visible(call.names));
  return is_plain && visible.empty() ? form : std::nullopt;
}

StatusOr<ExprPtr> FormBinder::Scalar(const ParsedExpr& call, const SpecialForm& form, const Scope& scope) {
  RETURN_IF_ERROR(expressions_.functions().NoAggregateSyntax(call));
  context_.NeedVersion26();
  if (form.kind() == FormKind::kMergeAction) {
    NoteForStorage(call, form, {});
    return MergeAction(call, scope);
  }
  ASSIGN_OR_RETURN(Operands operands, BindOperands(call, form, scope));
  if (IsJsonQueryKind(form.kind())) return JsonQuery(std::move(operands));
  const Type type = operands.type;
  return AsResult(Call(std::move(operands)), type);
}

StatusOr<ExprPtr> FormBinder::MergeAction(const ParsedExpr& call, const Scope& scope) const {
  for (const Scope* level = &scope; level != nullptr; level = level->parent)
    if (level->merge_action != 0) return MakeColumn(level->merge_action, {oid::kText}, "merge_action");
  return context_.Error("42601", "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command",
                        call.position);
}

StatusOr<FormBinder::Operands> FormBinder::BindOperands(const ParsedExpr& call, const SpecialForm& form,
                                                        const Scope& scope) {
  Operands out{call, form, std::vector<ExprPtr>(call.args.size())};
  const auto is_fallback = [&](size_t i) {
    return form.arguments[i].role == FormRole::kOnEmpty || form.arguments[i].role == FormRole::kOnError;
  };
  for (size_t i = 0; i < call.args.size(); ++i) {
    if (is_fallback(i)) continue;
    ASSIGN_OR_RETURN(out.args[i], Operand(*call.args[i], form.kind(), out.form.arguments[i], scope));
  }
  RETURN_IF_ERROR(ResolveResult(out));
  for (size_t i = 0; i < call.args.size(); ++i) {
    if (!is_fallback(i)) continue;
    ASSIGN_OR_RETURN(out.args[i], Fallback(*call.args[i], out.type, scope));
  }
  NoteForStorage(call, out.form, out.type);
  return out;
}

void FormBinder::NoteForStorage(const ParsedExpr& written, const SpecialForm& form, Type type) {
  context_.NeedVersion26();
  if (context_.mode().notes != nullptr) context_.mode().notes->Form(written, form.Encode(), type);
}

StatusOr<ExprPtr> FormBinder::ConvertedTo(const ExprPtr& value, Type type, FormKind kind) {
  if (value->type.oid == oid::kUnknown ||
      CanCast(context_.options().functions, value->type.oid, type.oid, CastContext::kAssignment))
    return coercer_.Coerce(value, type, CastContext::kAssignment);
  return context_.Error("42804",
                        "argument of " + KeywordOf(kind) + " must be type " + std::string(TypeName(type.oid)) +
                            ", not type " + std::string(TypeName(value->type.oid)),
                        value->position);
}

StatusOr<ExprPtr> FormBinder::Operand(const ParsedExpr& arg, FormKind kind, FormArgument& argument,
                                      const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr value, expressions_.Bind(arg, scope));
  const bool is_xml_value =
      kind == FormKind::kXmlConcat || (kind >= FormKind::kXmlRoot && argument.role == FormRole::kValue);
  if (is_xml_value) return ConvertedTo(value, {kXmlType}, kind);
  if (kind >= FormKind::kXmlPi) return ConvertedTo(value, {oid::kText}, kind);
  if (argument.role == FormRole::kPath) {
    if (CanCast(context_.options().functions, value->type.oid, oid::kJsonpath, CastContext::kExplicit))
      return coercer_.Coerce(value, {oid::kJsonpath}, CastContext::kExplicit);
    return context_.Error(
        "42804", "JSON path expression must be of type jsonpath, not of type " + std::string(TypeName(value->type.oid)),
        value->position);
  }
  const bool is_shown_bare = argument.role == FormRole::kKey || kind >= FormKind::kXmlConcat;
  if (!is_shown_bare || context_.mode().folds || !IsConstant(*value)) {
    ASSIGN_OR_RETURN(value, coercer_.KnownType(value));
  }
  if (kind < FormKind::kXmlConcat) RETURN_IF_ERROR(CheckFormat(*value, kind, argument));
  const bool is_converted = kind < FormKind::kXmlConcat && argument.role != FormRole::kKey;
  return is_converted && context_.mode().folds ? WithJsonCasts(context_.options().functions, value) : value;
}

Status FormBinder::CheckFormat(const Expr& value, FormKind kind, FormArgument& argument) const {
  const Oid type = BaseTypeOf(value.type.oid);
  if (argument.format > FormFormat::kJson && type != oid::kBytea)
    return context_.Error("42804", "JSON ENCODING clause is only allowed for bytea input type", value.position);
  if (argument.format == FormFormat::kJsonOtherEncoding)
    return context_.At(UnsupportedError("a JSON encoding other than UTF8"), value.position);
  if (IsOfJsonType(type) || IsOfStringCategory(type) || argument.role == FormRole::kVariable) return OkStatus();
  const bool has_format = argument.format != FormFormat::kNone;
  // Under the keywords of 15, JSON(x) is a cast, which bytea does not have.
  if (type == oid::kBytea && kind == FormKind::kJsonParse && !has_format) argument.format = FormFormat::kJson;
  if (type == oid::kBytea && (has_format || !IsJsonQueryKind(kind))) return OkStatus();
  if (kind == FormKind::kJsonParse || IsJsonQueryKind(kind))
    return context_.Error("42846",
                          "cannot cast type " + std::string(TypeName(value.type.oid)) + " to " +
                              (kind == FormKind::kJsonParse ? "json" : "jsonb"),
                          value.position);
  if (!has_format && kind != FormKind::kJsonSerialize) return OkStatus();
  return context_.Error(
      "42804",
      std::string("cannot use non-string types with ") + (has_format ? "explicit" : "implicit") + " FORMAT JSON clause",
      value.position);
}

StatusOr<ExprPtr> FormBinder::Fallback(const ParsedExpr& arg, Type type, const Scope& scope) {
  const int sets = context_.nesting().sets;
  ASSIGN_OR_RETURN(const ExprPtr value, expressions_.Bind(arg, scope));
  const auto invalid = [&](std::string_view message) { return context_.Error("42804", message, value->position); };
  std::vector<ColumnId> columns;
  CollectColumns(*value, columns);
  if (value->kind == Expr::Kind::kColumn || HasSubquery(*value))
    return invalid("can only specify a constant, non-aggregate function, or operator expression for DEFAULT");
  if (!columns.empty()) return invalid("DEFAULT expression must not contain column references");
  if (context_.nesting().sets > sets) return invalid("DEFAULT expression must not return a set");
  const Oid base = BaseTypeOf(type.oid);
  const bool is_text = IsOfStringCategory(BaseTypeOf(value->type.oid)) || value->type.oid == oid::kUnknown;
  const CastContext context = is_text || !IsOfStringCategory(base) ? CastContext::kExplicit : CastContext::kAssignment;
  if (!CanCast(context_.options().functions, value->type.oid, base, context))
    return context_.Error("42846",
                          "cannot cast behavior expression of type " + std::string(TypeName(value->type.oid)) + " to " +
                              std::string(TypeName(type.oid)),
                          value->position);
  // A definition has no cast for a typed value: written out, it would truncate what it must refuse.
  if (!context_.mode().folds && value->type.oid != oid::kUnknown) return value;
  ASSIGN_OR_RETURN(const ExprPtr converted, coercer_.Coerce(value, {base}, context));
  return context_.mode().folds ? coercer_.Coerce(converted, WithoutDomain(type), CastContext::kAssignment)
                               : StatusOr<ExprPtr>(converted);
}

Status FormBinder::ResolveResult(Operands& operands) {
  const FormKind kind = operands.form.kind();
  if (!operands.written.type.empty()) {
    ASSIGN_OR_RETURN(operands.type, expressions_.catalog().ResolveType(operands.written.type));
  } else if (kind >= FormKind::kXmlConcat) {
    operands.type = {kXmlType};
  } else if (kind <= FormKind::kJsonArrayAgg) {
    const auto is_jsonb = [](const ExprPtr& arg) { return arg->type.oid == oid::kJsonb; };
    operands.type = {std::ranges::any_of(operands.args, is_jsonb) ? oid::kJsonb : oid::kJson};
  } else {
    operands.type = {kind <= FormKind::kJsonScalar   ? oid::kJson
                     : kind == FormKind::kJsonExists ? oid::kBool
                     : kind == FormKind::kJsonQuery  ? oid::kJsonb
                                                     : oid::kText};
  }
  operands.form.result = WithoutDomain(operands.type);
  return CheckResult(operands);
}

Status FormBinder::CheckResult(const Operands& operands) const {
  const SpecialForm& form = operands.form;
  const Oid type = form.result.oid;
  const std::string name(TypeName(operands.type.oid));
  const int position = operands.written.position;
  if (FindType(type)->kind == 'p' || type == oid::kUnknown)
    return context_.Error("0A000", "returning pseudo-types is not supported in SQL/JSON functions");
  const bool is_string = IsOfStringCategory(type) || type == oid::kBytea;
  const FormFormat format = form.options.output_format;
  if (format != FormFormat::kNone && !is_string && !IsOfJsonType(type))
    return context_.Error("0A000", "cannot use JSON format with non-string output types", position);
  if (format > FormFormat::kJson && type != oid::kBytea)
    return context_.Error("0A000", "cannot set JSON encoding for non-bytea output types", position);
  if (format == FormFormat::kJsonOtherEncoding)
    return context_.Error("0A000", "unsupported JSON encoding", position)
        .WithHint("Only UTF8 JSON encoding is supported.");
  if (form.kind() == FormKind::kXmlSerialize && !IsOfStringCategory(type))
    return context_.Error("42846", "cannot cast XMLSERIALIZE result to " + name, position);
  if (form.kind() == FormKind::kJsonSerialize && !is_string)
    return context_.Error("42804", "cannot use type " + name + " in RETURNING clause of JSON_SERIALIZE()")
        .WithHint("Try returning a string type or bytea.");
  if (form.kind() <= FormKind::kJsonArrayAgg && !is_string && !IsOfJsonType(type))
    return context_.Error("42846", "cannot cast type json to " + name, position);
  if (form.kind() == FormKind::kJsonParse && form.options.unique_keys) {
    const Oid source = BaseTypeOf(operands.args[0]->type.oid);
    if (!IsOfStringCategory(source) && source != oid::kBytea)
      return context_.Error("42804", "cannot use non-string types with WITH UNIQUE KEYS clause", position);
  }
  return OkStatus();
}

std::vector<ExprPtr> FormBinder::ArgumentsOfCall(Operands operands) {
  for (size_t i = 0; i < operands.args.size(); ++i) {
    Type& type = operands.form.arguments[i].type;
    if (type.oid == oid::kInvalid) type = {operands.args[i]->type.oid};
  }
  operands.args.push_back(MakeConstant({oid::kBytea}, Datum::Bytes(operands.form.Encode())));
  return std::move(operands.args);
}

ExprPtr FormBinder::Call(Operands operands) {
  // A definition is never evaluated as it is, and shows the type that was written.
  const Type type = operands.form.options.reports_outcome ? Type{oid::kRecord}
                    : context_.mode().folds               ? operands.form.result
                                                          : operands.type;
  const auto out = New(Expr::Kind::kFunction, type, operands.written.position);
  out->args = ArgumentsOfCall(std::move(operands));
  const SpecialForm form = SpecialForm::Decode(out->args.back()->value.as_bytes());
  out->function = &FunctionOfForm(form.kind(), VolatilityOfForm(form, out->args, context_.mode()));
  return coercer_.Fold(out);
}

StatusOr<ExprPtr> FormBinder::AsResult(ExprPtr value, Type type) {
  if (!context_.mode().folds) return value;
  if (value->type.oid == type.oid) return coercer_.Ruled(std::move(value));
  return coercer_.Coerce(value, type, CastContext::kAssignment);
}

// The value of a clause other than DEFAULT.
StatusOr<ExprPtr> FormBinder::ImpliedFallback(const Operands& operands, FormRole role) {
  const SpecialForm& form = operands.form;
  JsonFallback fallback = role == FormRole::kOnEmpty ? form.options.on_empty : form.options.on_error;
  if (form.kind() == FormKind::kJsonExists && role == FormRole::kOnError && fallback == JsonFallback::kUnspecified)
    fallback = JsonFallback::kFalse;
  const bool is_integer = form.result.oid == oid::kInt4;
  std::string_view text;
  if (fallback == JsonFallback::kTrue) text = is_integer ? "1" : "true";
  if (fallback == JsonFallback::kFalse) text = is_integer ? "0" : "false";
  const bool is_array = ElementTypeOf(form.result.oid) != oid::kInvalid && form.options.quoting != JsonQuoting::kOmit;
  if (fallback == JsonFallback::kEmptyArray) text = is_array ? "{}" : "[]";
  if (fallback == JsonFallback::kEmptyObject) text = "{}";
  if (text.empty()) return MakeConstant(form.result, Datum());
  StatusOr<Datum> value = ParseText(form.result, text, context_.options().format);
  if (is_array && fallback == JsonFallback::kEmptyObject) value = context_.Error("22P02", "expected JSON array");
  if (value.ok()) return MakeConstant(form.result, *std::move(value));
  // It is an error only when the clause applies.
  const auto out = New(Expr::Kind::kRaise, form.result, -1);
  const std::string_view words = fallback == JsonFallback::kTrue         ? "TRUE"
                                 : fallback == JsonFallback::kFalse      ? "FALSE"
                                 : fallback == JsonFallback::kEmptyArray ? "EMPTY ARRAY"
                                                                         : "EMPTY OBJECT";
  out->error =
      context_
          .Error("42804", std::string("could not coerce ") + (role == FormRole::kOnEmpty ? "ON EMPTY" : "ON ERROR") +
                              " expression (" + std::string(words) + ") to the RETURNING type")
          .WithDetail(value.status().message());
  if (form.options.on_error == JsonFallback::kError) out->error = value.status();
  return ExprPtr(out);
}

// In a plan, the values of ON EMPTY and ON ERROR are the last two operands if they are constants.
StatusOr<ExprPtr> FormBinder::JsonQuery(Operands operands) {
  if (!context_.mode().folds) return Call(std::move(operands));
  std::vector<ExprPtr> fallbacks;
  for (const FormRole role : {FormRole::kOnEmpty, FormRole::kOnError}) {
    if (const std::optional<size_t> index = operands.form.Find(role)) {
      fallbacks.push_back(operands.args[*index]);
      operands.args.erase(operands.args.begin() + ptrdiff_t(*index));
      operands.form.arguments.erase(operands.form.arguments.begin() + *index);
    } else {
      ASSIGN_OR_RETURN(fallbacks.emplace_back(), ImpliedFallback(operands, role));
    }
  }
  if (operands.type.oid >= kFirstUserOid || !IsConstant(*fallbacks[0]) || !IsConstant(*fallbacks[1]))
    return WithFallbacksApart(std::move(operands), fallbacks[0], fallbacks[1]);
  operands.form.arguments.insert(operands.form.arguments.end(),
                                 {{.role = FormRole::kOnEmpty}, {.role = FormRole::kOnError}});
  operands.args.insert(operands.args.end(), fallbacks.begin(), fallbacks.end());
  return Call(std::move(operands));
}

// A default is evaluated only when it applies, and a value that violates a domain counts as an error.
StatusOr<ExprPtr> FormBinder::WithFallbacksApart(Operands operands, const ExprPtr& on_empty, const ExprPtr& on_error) {
  const Type type = operands.type;
  const Type base = operands.form.result;
  const ExprPtr value = FieldOfLetValue(1, base);
  const auto choice = New(Expr::Kind::kCase, base, -1);
  for (const JsonOutcome outcome : {JsonOutcome::kEmpty, JsonOutcome::kError}) {
    ASSIGN_OR_RETURN(choice->args.emplace_back(),
                     expressions_.functions().ApplyOperator("=", FieldOfLetValue(0, {oid::kInt4}),
                                                            MakeConstant({oid::kInt4}, Datum::Int(int(outcome))), -1));
    choice->args.push_back(outcome == JsonOutcome::kEmpty ? on_empty : on_error);
  }
  ASSIGN_OR_RETURN(const ExprPtr checked, coercer_.Ruled(MakeConstant(type, Datum())));
  if (checked->cast && operands.form.options.on_error != JsonFallback::kError) {
    const CastPath test{
        .method = CastPath::Method::kTest, .source = base.oid, .target = {oid::kBool}, .element = checked->cast};
    choice->args.insert(choice->args.end(), {MakeNot(CastExpr(value, test)), on_error});
  }
  choice->args.push_back(value);
  const auto let = New(Expr::Kind::kLet, base, operands.written.position);
  operands.form.options.reports_outcome = true;
  let->args = {Call(std::move(operands)), choice};
  return AsResult(let, type);
}

}  // namespace orrery::sql
