// Functions that make JSON: PostgreSQL documentation, section 9.16, table 9.47; and those of the types themselves.
#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/json/json_output.h"

namespace orrery::sql {
namespace {

Status SetJsonb(JsonbWriter& writer, Datum* out) {
  ASSIGN_OR_RETURN(*out, writer.Finish());
  return OkStatus();
}

Status ToJson(EvalContext& context, Args args, Datum* out) {
  std::string text;
  RETURN_IF_ERROR(AppendJson(context, context.argument_types[0], args[0], text));
  return SetText(text, out);
}

// array_to_json and row_to_json with a second argument: whether to break lines.
Status ToJsonPretty(EvalContext& context, Args args, Datum* out) {
  std::string text;
  const JsonBreaks breaks = args[1].as_bool() ? JsonBreaks::kLines : JsonBreaks::kNone;
  RETURN_IF_ERROR(AppendJson(context, context.argument_types[0], args[0], text, breaks));
  return SetText(text, out);
}

Status ToJsonb(EvalContext& context, Args args, Datum* out) {
  JsonbWriter writer;
  RETURN_IF_ERROR(WriteJsonb(context, context.argument_types[0], args[0], writer));
  return SetJsonb(writer, out);
}

Status BuildJsonArray(EvalContext& context, Args args, Datum* out) {
  std::string text = "[";
  for (size_t i = 0; i < args.size(); ++i) {
    if (i > 0) text += ", ";
    RETURN_IF_ERROR(AppendJson(context, context.argument_types[i], args[i], text));
  }
  return SetText(text + "]", out);
}

Status BuildJsonbArray(EvalContext& context, Args args, Datum* out) {
  JsonbWriter writer;
  writer.BeginArray();
  for (size_t i = 0; i < args.size(); ++i) {
    RETURN_IF_ERROR(WriteJsonb(context, context.argument_types[i], args[i], writer));
  }
  writer.End();
  return SetJsonb(writer, out);
}

Status CheckPairs(std::string_view function, Args args) {
  if (args.size() % 2 == 0) return OkStatus();
  return InvalidParameter("argument list must have even number of elements")
      .WithHint("The arguments of " + std::string(function) + "() must consist of alternating keys and values.");
}

Status BuildJsonObject(EvalContext& context, Args args, Datum* out) {
  RETURN_IF_ERROR(CheckPairs("json_build_object", args));
  std::string text = "{";
  for (size_t i = 0; i < args.size(); i += 2) {
    if (args[i].is_null()) {
      return InvalidParameter("argument " + std::to_string(i + 1) + " cannot be null")
          .WithHint("Object keys should be text.");
    }
    ASSIGN_OR_RETURN(const std::string key, JsonKeyText(context, context.argument_types[i], args[i]));
    if (i > 0) text += ", ";
    AppendJsonString(key, text);
    text += " : ";
    RETURN_IF_ERROR(AppendJson(context, context.argument_types[i + 1], args[i + 1], text));
  }
  return SetText(text + "}", out);
}

Status BuildJsonbObject(EvalContext& context, Args args, Datum* out) {
  RETURN_IF_ERROR(CheckPairs("jsonb_build_object", args));
  JsonbWriter writer;
  writer.BeginObject();
  for (size_t i = 0; i < args.size(); i += 2) {
    if (args[i].is_null()) return InvalidParameter("argument " + std::to_string(i + 1) + ": key must not be null");
    ASSIGN_OR_RETURN(const std::string key, JsonKeyText(context, context.argument_types[i], args[i]));
    writer.Key(key);
    RETURN_IF_ERROR(WriteJsonb(context, context.argument_types[i + 1], args[i + 1], writer));
  }
  writer.End();
  return SetJsonb(writer, out);
}

Status SubscriptFault(std::string_view message) { return {Code::kInvalidArgument, "2202E", message}; }

// json_object and jsonb_object: keys and values from one array, where they alternate or stand in two columns, or from
// two.
StatusOr<std::vector<std::pair<Datum, Datum>>> PairsOf(Args args) {
  std::vector<std::pair<Datum, Datum>> pairs;
  const Array first = Array::Unpack(args[0]);
  const size_t dimensions = first.dimensions.size();
  if (args.size() == 2) {
    const Array second = Array::Unpack(args[1]);
    if (dimensions > 1 || dimensions != second.dimensions.size()) {
      return SubscriptFault("wrong number of array subscripts");
    }
    if (first.elements.size() != second.elements.size()) return SubscriptFault("mismatched array dimensions");
    for (size_t i = 0; i < first.elements.size(); ++i) pairs.emplace_back(first.elements[i], second.elements[i]);
  } else {
    if (dimensions > 2) return SubscriptFault("wrong number of array subscripts");
    if (dimensions == 1 && first.elements.size() % 2 != 0) {
      return SubscriptFault("array must have even number of elements");
    }
    if (dimensions == 2 && first.dimensions[1].length != 2) return SubscriptFault("array must have two columns");
    for (size_t i = 0; i < first.elements.size(); i += 2) pairs.emplace_back(first.elements[i], first.elements[i + 1]);
  }
  if (std::ranges::any_of(pairs, [](const auto& pair) { return pair.first.is_null(); })) {
    return Status(Code::kInvalidArgument, "22004", "null value not allowed for object key");
  }
  return pairs;
}

Status JsonObjectOfTexts(EvalContext&, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const auto pairs, PairsOf(args));
  std::string text = "{";
  for (const auto& [key, value] : pairs) {
    if (text.size() > 1) text += ", ";
    AppendJsonString(key.as_bytes(), text);
    text += " : ";
    if (value.is_null()) text += "null";
    else AppendJsonString(value.as_bytes(), text);
  }
  return SetText(text + "}", out);
}

Status JsonbObjectOfTexts(EvalContext&, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const auto pairs, PairsOf(args));
  JsonbWriter writer;
  writer.BeginObject();
  for (const auto& [key, value] : pairs) {
    writer.Key(key.as_bytes());
    if (value.is_null()) writer.Null();
    else writer.String(value.as_bytes());
  }
  writer.End();
  return SetJsonb(writer, out);
}

Status JsonbPretty(EvalContext&, Args args, Datum* out) {
  std::string text;
  AppendJsonb(Jsonb::Of(args[0]), text, JsonLayout::kPretty);
  return SetText(text, out);
}

// ---- casts from jsonb ----

Status CannotCast(const Jsonb& value, std::string_view type) {
  constexpr std::string_view kNames[] = {"null", "string", "numeric", "boolean", "boolean", "array", "object"};
  return InvalidParameter("cannot cast jsonb " + std::string(kNames[size_t(value.kind())]) + " to type " +
                          std::string(type));
}

Status JsonbToBool(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.kind() != JsonKind::kTrue && value.kind() != JsonKind::kFalse) return CannotCast(value, "boolean");
  *out = Datum::Bool(value.kind() == JsonKind::kTrue);
  return OkStatus();
}

Status JsonbToNumeric(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.kind() != JsonKind::kNumber) return CannotCast(value, "numeric");
  *out = Datum::PackedNumeric(value.number());
  return OkStatus();
}

template <class T>
Status JsonbToInt(Args args, std::string_view type, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.kind() != JsonKind::kNumber) return CannotCast(value, type);
  ASSIGN_OR_RETURN(const int64_t number, Numeric::Unpack(value.number()).ToInt64(type));
  if (number != T(number)) return OutOfRange(type);
  *out = Datum::Int(number);
  return OkStatus();
}

template <Oid kType>
Status JsonbToFloat(EvalContext& context, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.kind() != JsonKind::kNumber) return CannotCast(value, kType == oid::kFloat4 ? "real" : "double precision");
  ASSIGN_OR_RETURN(*out, ParseText({kType}, Numeric::Unpack(value.number()).ToString(), context.format));
  return OkStatus();
}

std::strong_ordering CompareJsonbDatums(const Datum& a, const Datum& b) {
  return CompareJsonb(Jsonb::Of(a), Jsonb::Of(b));
}

Status HashOfJsonb(EvalContext&, Args args, Datum* out) {
  const uint64_t seed = args.size() > 1 ? uint64_t(args[1].as_int()) : 0;
  const uint64_t hash = HashJsonb(Jsonb::Of(args[0]), seed);
  *out = Datum::Int(args.size() > 1 ? int64_t(hash) : int64_t(int32_t(hash)));
  return OkStatus();
}

void RegisterBuilders(EvaluatorTable& table) {
  table.AddTyped("to_json", &ToJson);
  table.AddTyped("array_to_json", &ToJson);
  table.AddTyped("row_to_json", &ToJson);
  table.AddTyped("array_to_json_pretty", &ToJsonPretty);
  table.AddTyped("row_to_json_pretty", &ToJsonPretty);
  table.AddTyped("to_jsonb", &ToJsonb);
  table.AddTyped("json_build_array", &BuildJsonArray);
  table.AddTyped("json_build_object", &BuildJsonObject);
  table.AddTyped("jsonb_build_array", &BuildJsonbArray);
  table.AddTyped("jsonb_build_object", &BuildJsonbObject);
  table.Add("json_build_array_noargs", &BuildJsonArray);
  table.Add("json_build_object_noargs", &BuildJsonObject);
  table.Add("jsonb_build_array_noargs", &BuildJsonbArray);
  table.Add("jsonb_build_object_noargs", &BuildJsonbObject);
  table.Add("json_object", &JsonObjectOfTexts);
  table.Add("json_object_two_arg", &JsonObjectOfTexts);
  table.Add("jsonb_object", &JsonbObjectOfTexts);
  table.Add("jsonb_object_two_arg", &JsonbObjectOfTexts);
}

}  // namespace

void RegisterJsonFunctions(EvaluatorTable& table) {
  RegisterBuilders(table);
  RegisterJsonAccess(table);
  RegisterJsonbChanges(table);
  RegisterJsonRows(table);
  RegisterJsonPathFunctions(table);
  table.Add("jsonb_pretty", &JsonbPretty);
  table.Add("jsonb_bool", &JsonbToBool);
  table.Add("jsonb_numeric", &JsonbToNumeric);
  table.Add("jsonb_int2", [](EvalContext&, Args a, Datum* out) { return JsonbToInt<int16_t>(a, "smallint", out); });
  table.Add("jsonb_int4", [](EvalContext&, Args a, Datum* out) { return JsonbToInt<int32_t>(a, "integer", out); });
  table.Add("jsonb_int8", [](EvalContext&, Args a, Datum* out) { return JsonbToInt<int64_t>(a, "bigint", out); });
  table.Add("jsonb_float4", &JsonbToFloat<oid::kFloat4>);
  table.Add("jsonb_float8", &JsonbToFloat<oid::kFloat8>);
  table.AddComparisons<&CompareJsonbDatums>("jsonb_");
  table.AddCmp<&CompareJsonbDatums>("jsonb_cmp");
  table.Add("jsonb_hash", &HashOfJsonb);
  table.Add("jsonb_hash_extended", &HashOfJsonb);
}

}  // namespace orrery::sql
