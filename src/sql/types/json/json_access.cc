// Operators and functions that look into json and jsonb: ->, ->>, #>, #>>, ?, ?|, ?&, @>, typeof, lengths.
#include <algorithm>
#include <charconv>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/jsonb.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/json/json_paths.h"

namespace orrery::sql {

std::optional<int32_t> JsonIndexOf(std::string_view text) {
  while (!text.empty() && (text[0] == ' ' || (text[0] >= '\t' && text[0] <= '\r'))) text.remove_prefix(1);
  if (text.size() > 1 && text[0] == '+' && text[1] != '-') text.remove_prefix(1);
  int32_t index = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), index);
  if (text.empty() || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return index;
}

std::optional<size_t> JsonPosition(int64_t index, size_t count) {
  if (index < 0) index += int64_t(count);
  if (index < 0 || index >= int64_t(count)) return std::nullopt;
  return size_t(index);
}

namespace {

enum class JsonAs : uint8_t { kJson, kText };

// ---- json ----

StatusOr<JsonText> ParsedJson(const Datum& value) {
  return JsonText::Parse(value.as_bytes(), JsonText::Strings::kUnescaped);
}

const JsonNode* FieldNode(const JsonText& json, const JsonNode& object, std::string_view key) {
  if (object.kind != JsonNode::Kind::kObject) return nullptr;
  const JsonNode* found = nullptr;  // the last of that name
  const JsonNode* at = &object + 1;
  for (uint32_t i = 0; i < object.count; ++i) {
    if (json.String(*at) == key) found = at + 1;
    at = json.nodes().data() + (at + 1)->next;
  }
  return found;
}

const JsonNode* ElementNode(const JsonText& json, const JsonNode& array, int64_t index) {
  if (array.kind != JsonNode::Kind::kArray) return nullptr;
  const auto position = JsonPosition(index, array.count);
  if (!position) return nullptr;
  const JsonNode* at = &array + 1;
  for (size_t i = 0; i < *position; ++i) at = json.nodes().data() + at->next;
  return at;
}

Status SetNode(const JsonText& json, const JsonNode* node, JsonAs as, Datum* out) {
  *out = Datum();
  if (node == nullptr || (as == JsonAs::kText && node->kind == JsonNode::Kind::kNull)) return OkStatus();
  const bool is_text = as == JsonAs::kText && node->kind == JsonNode::Kind::kString;
  return SetText(is_text ? json.String(*node) : json.Written(*node), out);
}

template <JsonAs kAs>
Status JsonField(EvalContext&, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const JsonText json, ParsedJson(args[0]));
  return SetNode(json, FieldNode(json, json.root(), args[1].as_bytes()), kAs, out);
}

template <JsonAs kAs>
Status JsonElement(EvalContext&, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const JsonText json, ParsedJson(args[0]));
  return SetNode(json, ElementNode(json, json.root(), args[1].as_int()), kAs, out);
}

template <JsonAs kAs>
Status JsonExtractPath(EvalContext&, Args args, Datum* out) {
  const Array path = Array::Unpack(args[1]);
  ASSIGN_OR_RETURN(const JsonText json, ParsedJson(args[0]));
  const JsonNode* at = &json.root();
  for (const Datum& step : path.elements) {
    if (step.is_null()) at = nullptr;
    if (at == nullptr) break;
    if (at->kind == JsonNode::Kind::kArray) {
      const auto index = JsonIndexOf(step.as_bytes());
      at = index ? ElementNode(json, *at, *index) : nullptr;
    } else {
      at = FieldNode(json, *at, step.as_bytes());
    }
  }
  return SetNode(json, at, kAs, out);
}

Status JsonTypeof(EvalContext&, Args args, Datum* out) {
  constexpr std::string_view kNames[] = {"null", "boolean", "boolean", "number", "string", "string", "array", "object"};
  ASSIGN_OR_RETURN(const JsonText json, JsonText::Parse(args[0].as_bytes(), JsonText::Strings::kAsWritten));
  return SetText(kNames[size_t(json.root().kind)], out);
}

Status JsonArrayLength(EvalContext&, Args args, Datum* out) {
  ASSIGN_OR_RETURN(const JsonText json, JsonText::Parse(args[0].as_bytes(), JsonText::Strings::kAsWritten));
  if (json.root().kind == JsonNode::Kind::kObject) return InvalidParameter("cannot get array length of a non-array");
  if (json.root().kind != JsonNode::Kind::kArray) return InvalidParameter("cannot get array length of a scalar");
  *out = Datum::Int(json.root().count);
  return OkStatus();
}

// ---- jsonb ----

template <JsonAs kAs>
Status SetPart(const std::optional<Jsonb>& part, Datum* out) {
  *out = Datum();
  if (!part || (kAs == JsonAs::kText && part->is_null())) return OkStatus();
  if (kAs == JsonAs::kJson) {
    *out = part->ToDatum();
    return OkStatus();
  }
  return SetText(part->kind() == JsonKind::kString ? std::string(part->string()) : JsonbToText(*part), out);
}

std::optional<Jsonb> JsonbPartAt(const Jsonb& array, int64_t index) {
  const auto position = JsonPosition(index, array.size());
  return array.is_array() && position ? std::optional(array.element(*position)) : std::nullopt;
}

template <JsonAs kAs>
Status JsonbField(EvalContext&, Args args, Datum* out) {
  return SetPart<kAs>(Jsonb::Of(args[0]).Find(args[1].as_bytes()), out);
}

template <JsonAs kAs>
Status JsonbElement(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  // A scalar is an array of one here, as in PostgreSQL.
  if (value.is_scalar())
    return SetPart<kAs>(JsonPosition(args[1].as_int(), 1) ? std::optional(value) : std::nullopt, out);
  return SetPart<kAs>(JsonbPartAt(value, args[1].as_int()), out);
}

template <JsonAs kAs>
Status JsonbPath(EvalContext&, Args args, Datum* out) {
  std::optional<Jsonb> at = Jsonb::Of(args[0]);
  for (const Datum& step : Array::Unpack(args[1]).elements) {
    if (step.is_null()) at.reset();
    if (!at) break;
    if (at->is_array()) {
      const auto index = JsonIndexOf(step.as_bytes());
      at = index ? JsonbPartAt(*at, *index) : std::nullopt;
    } else {
      at = at->Find(step.as_bytes());
    }
  }
  return SetPart<kAs>(at, out);
}

Status JsonbTypeof(EvalContext&, Args args, Datum* out) {
  constexpr std::string_view kNames[] = {"null", "string", "number", "boolean", "boolean", "array", "object"};
  return SetText(kNames[size_t(Jsonb::Of(args[0]).kind())], out);
}

Status JsonbArrayLength(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.is_object()) return InvalidParameter("cannot get array length of a non-array");
  if (!value.is_array()) return InvalidParameter("cannot get array length of a scalar");
  *out = Datum::Int(int64_t(value.size()));
  return OkStatus();
}

// Whether the text is a key of the object or a string in the array.
bool HasJsonKey(const Jsonb& value, std::string_view text) {
  const auto is_it = [&](const Jsonb& part) { return part.kind() == JsonKind::kString && part.string() == text; };
  if (value.is_object()) return value.Find(text).has_value();
  SpendWork(value.size());
  for (size_t i = 0; i < value.size(); ++i) {
    if (is_it(value.element(i))) return true;
  }
  return is_it(value);
}

Status JsonbExists(EvalContext&, Args args, Datum* out) {
  *out = Datum::Bool(HasJsonKey(Jsonb::Of(args[0]), args[1].as_bytes()));
  return OkStatus();
}

// ?| and ?&; nulls in the list count for nothing.
template <bool kAll>
Status JsonbExistsSome(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  const Array keys = Array::Unpack(args[1]);
  const bool differs = std::ranges::any_of(
      keys.elements, [&](const Datum& key) { return !key.is_null() && HasJsonKey(value, key.as_bytes()) != kAll; });
  *out = Datum::Bool(differs != kAll);
  return OkStatus();
}

Status JsonbContains(EvalContext&, Args args, Datum* out) {
  *out = Datum::Bool(JsonContains(Jsonb::Of(args[0]), Jsonb::Of(args[1])));
  return OkStatus();
}

bool ArrayContains(const Jsonb& array, const Jsonb& part) {
  SpendWork(array.size());
  for (size_t i = 0; i < array.size(); ++i) {
    const Jsonb element = array.element(i);
    if (element.kind() != part.kind()) continue;
    if (part.is_scalar() ? CompareJsonb(element, part) == 0 : JsonContains(element, part)) return true;
  }
  return false;
}

}  // namespace

bool JsonContains(const Jsonb& value, const Jsonb& part) {
  if (part.is_scalar()) {
    if (value.is_scalar()) return value.kind() == part.kind() && CompareJsonb(value, part) == 0;
    return value.is_array() && ArrayContains(value, part);  // [1, 2] contains 1
  }
  if (value.kind() != part.kind()) return false;
  if (part.is_array()) {
    for (size_t i = 0; i < part.size(); ++i) {
      if (!ArrayContains(value, part.element(i))) return false;
    }
    return true;
  }
  if (value.size() < part.size()) return false;
  for (size_t i = 0; i < part.size(); ++i) {
    const auto found = value.Find(part.key(i));
    const Jsonb wanted = part.value(i);
    if (!found || found->kind() != wanted.kind()) return false;
    if (wanted.is_scalar() ? CompareJsonb(*found, wanted) != 0 : !JsonContains(*found, wanted)) return false;
  }
  return true;
}

void RegisterJsonAccess(EvaluatorTable& table) {
  table.Add("json_object_field", &JsonField<JsonAs::kJson>);
  table.Add("json_object_field_text", &JsonField<JsonAs::kText>);
  table.Add("json_array_element", &JsonElement<JsonAs::kJson>);
  table.Add("json_array_element_text", &JsonElement<JsonAs::kText>);
  table.Add("json_extract_path", &JsonExtractPath<JsonAs::kJson>);
  table.Add("json_extract_path_text", &JsonExtractPath<JsonAs::kText>);
  table.Add("json_typeof", &JsonTypeof);
  table.Add("json_array_length", &JsonArrayLength);
  table.Add("jsonb_object_field", &JsonbField<JsonAs::kJson>);
  table.Add("jsonb_object_field_text", &JsonbField<JsonAs::kText>);
  table.Add("jsonb_array_element", &JsonbElement<JsonAs::kJson>);
  table.Add("jsonb_array_element_text", &JsonbElement<JsonAs::kText>);
  table.Add("jsonb_extract_path", &JsonbPath<JsonAs::kJson>);
  table.Add("jsonb_extract_path_text", &JsonbPath<JsonAs::kText>);
  table.Add("jsonb_typeof", &JsonbTypeof);
  table.Add("jsonb_array_length", &JsonbArrayLength);
  table.Add("jsonb_exists", &JsonbExists);
  table.Add("jsonb_exists_any", &JsonbExistsSome<false>);
  table.Add("jsonb_exists_all", &JsonbExistsSome<true>);
  table.Add("jsonb_contains", &JsonbContains);
  table.Add("jsonb_contained", [](EvalContext& context, Args args, Datum* out) {
    const Datum turned[] = {args[1], args[0]};
    return JsonbContains(context, turned, out);
  });
}

}  // namespace orrery::sql
