// The SQL/JSON expressions of PostgreSQL's raw parse tree.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "orrery/sql/types/call_syntax.h"
#include "orrery/sql/types/json_text.h"
#include "sql/parser/postgres_forms.h"

namespace orrery::sql {
namespace {

std::string_view SuffixOfItemType(::JsonValueType type) {
  switch (type) {
    case JS_TYPE_OBJECT: return "_object";
    case JS_TYPE_ARRAY: return "_array";
    case JS_TYPE_SCALAR: return "_scalar";
    case JS_TYPE_ANY: break;
  }
  return "";
}

FormFormat FormatOfNode(const ::JsonFormat* format) {
  if (format == nullptr || format->format_type == JS_FORMAT_DEFAULT) return FormFormat::kNone;
  if (format->encoding == JS_ENC_DEFAULT) return FormFormat::kJson;
  return format->encoding == JS_ENC_UTF8 ? FormFormat::kJsonUtf8 : FormFormat::kJsonOtherEncoding;
}

JsonFallback FallbackOfNode(::JsonBehaviorType type) {
  switch (type) {
    case JSON_BEHAVIOR_NULL: return JsonFallback::kNull;
    case JSON_BEHAVIOR_ERROR: return JsonFallback::kError;
    case JSON_BEHAVIOR_TRUE: return JsonFallback::kTrue;
    case JSON_BEHAVIOR_FALSE: return JsonFallback::kFalse;
    case JSON_BEHAVIOR_UNKNOWN: return JsonFallback::kUnknown;
    case JSON_BEHAVIOR_EMPTY:
    case JSON_BEHAVIOR_EMPTY_ARRAY: return JsonFallback::kEmptyArray;
    case JSON_BEHAVIOR_EMPTY_OBJECT: return JsonFallback::kEmptyObject;
    case JSON_BEHAVIOR_DEFAULT: break;
  }
  return JsonFallback::kDefault;
}

// Whether a column of this type becomes JSON_QUERY is known only to the binder, which checks its clauses again.
bool AllowsFallback(const FormOptions& options, JsonFallback fallback) {
  if (fallback == JsonFallback::kError) return true;
  const bool is_truth = fallback >= JsonFallback::kTrue && fallback <= JsonFallback::kUnknown;
  if (options.kind == FormKind::kJsonTable) return fallback == JsonFallback::kEmptyArray;
  if (options.kind == FormKind::kJsonExists) return is_truth;
  if (options.kind == FormKind::kJsonQuery || options.is_column) return !is_truth;
  return fallback == JsonFallback::kNull || fallback == JsonFallback::kDefault;
}

std::string_view PathOfSpec(const ::JsonTablePathSpec* path) { return As<::A_Const>(path->string)->val.sval.sval; }

}  // namespace

ParsedExprPtr PostgresForms::Finish(Call call) const {
  call.expr->names = {"pg_catalog", std::string(NameOf(call.form.kind()))};
  call.expr->text = call.form.Encode();
  call.expr->in_routine = state_.limits().in_routine;
  call.expr->is_stored = state_.limits().is_stored;
  return std::move(call.expr);
}

ParsedFromPtr PostgresForms::FromItemOf(ParsedExprPtr table, ParsedAlias alias) {
  auto out = std::make_unique<ParsedFrom>();
  out->kind = ParsedFrom::Kind::kFunction;
  out->position = table->position;
  out->alias = std::move(alias);
  out->functions.push_back(std::move(table));
  return out;
}

void PostgresForms::Fail(std::string_view sqlstate, const std::string& message, int location) {
  state_.Fail(
      Status(Code::kInvalidArgument, sqlstate, message).WithPosition(CharacterPosition(state_.query(), location)));
}

// The grammar has no FORMAT clause here, so node->format is always the default.
ParsedExprPtr PostgresForms::IsJson(const ::JsonIsPredicate* node) {
  auto out = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, node->location);
  out->names = {"pg_catalog", std::string(kIsJsonPrefix)};
  out->names.back().append(SuffixOfItemType(node->item_type)).append(node->unique_keys ? "_unique" : "");
  out->args.push_back(queries_.Expression(node->expr));
  return out;
}

void PostgresForms::AddValue(const ::JsonValueExpr* value, Call& call, FormArgument argument) {
  argument.format = FormatOfNode(value->format);
  call.Add(argument, queries_.Expression(reinterpret_cast<const ::Node*>(value->raw_expr)));
}

void PostgresForms::AddPair(const ::JsonKeyValue* pair, Call& call) {
  call.Add({.role = FormRole::kKey}, queries_.Expression(reinterpret_cast<const ::Node*>(pair->key)));
  AddValue(pair->value, call);
}

void PostgresForms::AddPassing(const ::List* list, Call& call) {
  for (int i = 0; i < list_length(list); ++i) {
    const auto* const argument = Element<::JsonArgument>(list, i);
    AddValue(argument->val, call, {.role = FormRole::kVariable, .name = View(argument->name)});
  }
}

void PostgresForms::SetOutput(const ::JsonOutput* output, Call& call) {
  if (output == nullptr) return;
  call.expr->type = queries_.TypeName(output->typeName);
  call.form.options.output_format = FormatOfNode(output->returning->format);
}

void PostgresForms::AddFallback(const ::JsonBehavior* behavior, FormRole role, Call& call) {
  if (behavior == nullptr) return;
  FormOptions& options = call.form.options;
  const JsonFallback fallback = FallbackOfNode(behavior->btype);
  (role == FormRole::kOnEmpty ? options.on_empty : options.on_error) = fallback;
  if (fallback == JsonFallback::kDefault) call.Add({.role = role}, queries_.Expression(behavior->expr));
  if (!AllowsFallback(options, fallback))
    state_.Fail(InvalidFallback(call.form, role).WithPosition(CharacterPosition(state_.query(), behavior->location)));
}

void PostgresForms::SetWrapping(::JsonWrapper wrapper, ::JsonQuotes quotes, Call& call) {
  FormOptions& options = call.form.options;
  if (wrapper == JSW_NONE) options.wrapping = JsonWrapping::kNone;
  if (wrapper == JSW_CONDITIONAL) options.wrapping = JsonWrapping::kConditional;
  if (wrapper == JSW_UNCONDITIONAL) options.wrapping = JsonWrapping::kAlways;
  if (quotes != JS_QUOTES_UNSPEC) options.quoting = quotes == JS_QUOTES_OMIT ? JsonQuoting::kOmit : JsonQuoting::kKeep;
  if (options.quoting == JsonQuoting::kOmit && options.wrapping > JsonWrapping::kNone)
    Fail("42601", "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used", call.expr->position);
}

template <class Constructor>
ParsedExprPtr PostgresForms::OfOneValue(FormKind kind, const Constructor* node) {
  Call call(kind, node->location);
  if constexpr (std::is_same_v<Constructor, ::JsonScalarExpr>)
    call.Add({}, queries_.Expression(reinterpret_cast<const ::Node*>(node->expr)));
  else AddValue(node->expr, call);
  if constexpr (std::is_same_v<Constructor, ::JsonParseExpr>) call.form.options.unique_keys = node->unique_keys;
  SetOutput(node->output, call);
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::Object(const ::JsonObjectConstructor* node) {
  Call call(FormKind::kJsonObject, node->location);
  call.form.options.absent_on_null = node->absent_on_null;
  call.form.options.unique_keys = node->unique;
  for (int i = 0; i < list_length(node->exprs); ++i) AddPair(Element<::JsonKeyValue>(node->exprs, i), call);
  SetOutput(node->output, call);
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::Array(const ::JsonArrayConstructor* node) {
  Call call(FormKind::kJsonArray, node->location);
  call.form.options.absent_on_null = node->absent_on_null;
  for (int i = 0; i < list_length(node->exprs); ++i) AddValue(Element<::JsonValueExpr>(node->exprs, i), call);
  SetOutput(node->output, call);
  return Finish(std::move(call));
}

// JSON_ARRAY(query) is (SELECT JSON_ARRAYAGG(q.a) FROM (query) q (a)), which is also how PostgreSQL shows it.
ParsedExprPtr PostgresForms::ArrayOfQuery(const ::JsonArrayQueryConstructor* node) {
  Call call(FormKind::kJsonArrayAgg, node->location);
  call.form.options.absent_on_null = node->absent_on_null;
  call.form.options.is_of_query = true;
  auto column = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kColumn, node->location);
  column->names = {"q", "a"};
  call.Add({.format = FormatOfNode(node->format)}, std::move(column));
  SetOutput(node->output, call);
  auto out = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kSubquery, node->location);
  out->names = {std::string(NameOf(FormKind::kJsonArray))};
  out->subquery = std::make_unique<ParsedSelect>();
  out->subquery->targets.push_back({.expr = Finish(std::move(call)), .alias = out->names[0]});
  ParsedFrom& rows = *out->subquery->from.emplace_back(std::make_unique<ParsedFrom>());
  rows.kind = ParsedFrom::Kind::kSubquery;
  rows.alias = {"q", {"a"}};
  rows.subquery = queries_.Select(node->query);
  return out;
}

ParsedExprPtr PostgresForms::ObjectAggregate(const ::JsonObjectAgg* node) {
  Call call(FormKind::kJsonObjectAgg, node->constructor->location);
  call.form.options.absent_on_null = node->absent_on_null;
  call.form.options.unique_keys = node->unique;
  AddPair(node->arg, call);
  return FinishAggregate(node->constructor, std::move(call));
}

ParsedExprPtr PostgresForms::ArrayAggregate(const ::JsonArrayAgg* node) {
  Call call(FormKind::kJsonArrayAgg, node->constructor->location);
  call.form.options.absent_on_null = node->absent_on_null;
  AddValue(node->arg, call);
  return FinishAggregate(node->constructor, std::move(call));
}

ParsedExprPtr PostgresForms::FinishAggregate(const ::JsonAggConstructor* node, Call call) {
  SetOutput(node->output, call);
  call.expr->order_by = queries_.SortItems(node->agg_order);
  call.expr->filter = queries_.Expression(node->agg_filter);
  if (node->over != nullptr) call.expr->over = std::make_unique<ParsedWindow>(queries_.Window(node->over));
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::Query(const ::JsonFuncExpr* node) {
  Call call(node->op == JSON_EXISTS_OP  ? FormKind::kJsonExists
            : node->op == JSON_QUERY_OP ? FormKind::kJsonQuery
                                        : FormKind::kJsonValue,
            node->location);
  AddValue(node->context_item, call);
  call.Add({.role = FormRole::kPath}, queries_.Expression(node->pathspec));
  AddPassing(node->passing, call);
  SetOutput(node->output, call);
  if (node->op == JSON_VALUE_OP && call.form.options.output_format != FormFormat::kNone)
    Fail("42601", "cannot specify FORMAT JSON in RETURNING clause of JSON_VALUE()",
         node->output->returning->format->location);
  SetWrapping(node->wrapper, node->quotes, call);
  AddFallback(node->on_empty, FormRole::kOnEmpty, call);
  AddFallback(node->on_error, FormRole::kOnError, call);
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::Json(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_JsonIsPredicate: return IsJson(As<::JsonIsPredicate>(node));
    case T_JsonObjectConstructor: return Object(As<::JsonObjectConstructor>(node));
    case T_JsonArrayConstructor: return Array(As<::JsonArrayConstructor>(node));
    case T_JsonArrayQueryConstructor: return ArrayOfQuery(As<::JsonArrayQueryConstructor>(node));
    case T_JsonObjectAgg: return ObjectAggregate(As<::JsonObjectAgg>(node));
    case T_JsonArrayAgg: return ArrayAggregate(As<::JsonArrayAgg>(node));
    case T_JsonParseExpr: return OfOneValue(FormKind::kJsonParse, As<::JsonParseExpr>(node));
    case T_JsonScalarExpr: return OfOneValue(FormKind::kJsonScalar, As<::JsonScalarExpr>(node));
    case T_JsonSerializeExpr: return OfOneValue(FormKind::kJsonSerialize, As<::JsonSerializeExpr>(node));
    case T_JsonFuncExpr: return Query(As<::JsonFuncExpr>(node));
    case T_MergeSupportFunc: return Finish(Call(FormKind::kMergeAction, As<::MergeSupportFunc>(node)->location));
    default: return state_.Unsupported("this kind of expression");
  }
}

void PostgresForms::CollectNames(const ::List* columns, TableNames& names) {
  const auto level = state_.EnterExpression();
  for (int i = 0; i < list_length(columns) && state_.status().ok() && !state_.TooDeep(); ++i) {
    const auto* const column = Element<::JsonTableColumn>(columns, i);
    const bool is_nested = column->coltype == JTC_NESTED;
    const char* const name = is_nested ? column->pathspec->name : column->name;
    if (name != nullptr && !names.written.emplace(name).second)
      Fail("42712", "duplicate JSON_TABLE column or path name: " + Text(name),
           is_nested ? column->pathspec->name_location : column->location);
    if (is_nested) CollectNames(column->columns, names);
  }
}

ParsedExprPtr PostgresForms::JsonColumn(const ::JsonTableColumn* node) {
  const bool is_query =
      node->coltype == JTC_FORMATTED || node->wrapper != JSW_UNSPEC || node->quotes != JS_QUOTES_UNSPEC;
  Call call(node->coltype == JTC_FOR_ORDINALITY ? FormKind::kOrdinality
            : node->coltype == JTC_EXISTS       ? FormKind::kJsonExists
            : is_query                          ? FormKind::kJsonQuery
                                                : FormKind::kJsonValue,
            node->location);
  call.form.options.is_column = true;
  call.form.name = View(node->name);
  if (node->coltype == JTC_FOR_ORDINALITY) return Finish(std::move(call));
  std::string member = "$.";
  AppendJsonString(call.form.name, member);
  call.form.path = node->pathspec != nullptr ? PathOfSpec(node->pathspec) : member;
  call.expr->type = queries_.TypeName(node->typeName);
  call.form.options.output_format = FormatOfNode(node->format);
  if (is_query && node->coltype != JTC_EXISTS) SetWrapping(node->wrapper, node->quotes, call);
  AddFallback(node->on_empty, FormRole::kOnEmpty, call);
  AddFallback(node->on_error, FormRole::kOnError, call);
  return Finish(std::move(call));
}

// As in PostgreSQL, the columns of a path precede those of its nested paths, wherever they were written.
ParsedExprPtr PostgresForms::FinishPath(const ::JsonTablePathSpec* path, const ::List* columns, TableNames& names,
                                        Call call) {
  std::string name = Text(path->name);
  while (name.empty() || (path->name == nullptr && names.written.contains(name)))
    name = "json_table_path_" + std::to_string(names.generated++);
  call.form.name = name;
  call.form.path = PathOfSpec(path);
  bool has_ordinality = false;
  for (int i = 0; i < list_length(columns) && state_.status().ok(); ++i) {
    const auto* const column = Element<::JsonTableColumn>(columns, i);
    if (column->coltype == JTC_FOR_ORDINALITY && std::exchange(has_ordinality, true))
      Fail("42601", "only one FOR ORDINALITY column is allowed", column->location);
    if (column->coltype != JTC_NESTED) call.Add({.role = FormRole::kColumn}, JsonColumn(column));
  }
  for (int i = 0; i < list_length(columns) && state_.status().ok(); ++i) {
    const auto* const column = Element<::JsonTableColumn>(columns, i);
    if (column->coltype != JTC_NESTED) continue;
    call.Add({.role = FormRole::kColumn},
             FinishPath(column->pathspec, column->columns, names, Call(FormKind::kJsonNested, column->location)));
  }
  return Finish(std::move(call));
}

ParsedFromPtr PostgresForms::JsonTable(const ::JsonTable* node, ParsedAlias alias) {
  Call call(FormKind::kJsonTable, node->location);
  AddFallback(node->on_error, FormRole::kOnError, call);
  TableNames names;
  if (node->pathspec->name != nullptr) names.written.emplace(node->pathspec->name);
  CollectNames(node->columns, names);
  AddValue(node->context_item, call);
  AddPassing(node->passing, call);
  ParsedFromPtr out = FromItemOf(FinishPath(node->pathspec, node->columns, names, std::move(call)), std::move(alias));
  out->lateral = node->lateral;
  return out;
}

}  // namespace orrery::sql
