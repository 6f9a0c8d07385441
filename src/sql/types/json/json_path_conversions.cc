// The methods of a jsonpath that convert an item to another type, which PostgreSQL 17 added.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/json/json_path_eval.h"

namespace orrery::sql {
namespace {

std::string MethodSubject(PathOp op) { return "jsonpath item method ." + std::string(NameOf(op)) + "()"; }

std::optional<int32_t> IntegerOfPathNode(const PathNode& node) {
  const StatusOr<int64_t> value = Numeric::Unpack(node.text).ToInt64();
  return value.ok() && *value == int32_t(*value) ? std::optional(int32_t(*value)) : std::nullopt;
}

Oid TypeOfPathMethod(PathOp op) {
  switch (op) {
    case PathOp::kBigint: return oid::kInt8;
    case PathOp::kInteger: return oid::kInt4;
    case PathOp::kBoolean: return oid::kBool;
    case PathOp::kDate: return oid::kDate;
    case PathOp::kTime: return oid::kTime;
    case PathOp::kTimeTz: return oid::kTimetz;
    case PathOp::kTimestamp: return oid::kTimestamp;
    case PathOp::kTimestampTz: return oid::kTimestamptz;
    default: return oid::kNumeric;
  }
}

bool HasPathMethodFrom(const PathNode* node, PathOp first) {
  for (; node != nullptr; node = node->next.get()) {
    const auto has_method = [&](const PathNodePtr& arg) { return HasPathMethodFrom(arg.get(), first); };
    if (node->op >= first || std::ranges::any_of(node->args, has_method)) return true;
  }
  return false;
}

// Finds comparisons that may mix times with and without a zone.
class ZoneUseFinder {
 public:
  explicit ZoneUseFinder(const SpecialForm& form) : form_(form) {}

  bool Find(const PathNode& root) {
    ZoningOf(&root, Zoning::kNoTime);
    return uses_zone_;
  }

 private:
  enum class Zoning : uint8_t { kNoTime, kUnknown, kZoned, kLocal };

  static Zoning ZoningOfType(Oid type) {
    if (type == oid::kTimetz || type == oid::kTimestamptz) return Zoning::kZoned;
    return type == oid::kDate || type == oid::kTime || type == oid::kTimestamp ? Zoning::kLocal : Zoning::kNoTime;
  }

  Zoning ZoningOfVariable(std::string_view name) const {
    for (const FormArgument& argument : form_.arguments)
      if (argument.role == FormRole::kVariable && argument.name == name) return ZoningOfType(argument.type.oid);
    return Zoning::kNoTime;
  }

  // `current` is that of @.
  Zoning ZoningOf(const PathNode* node, Zoning current) {
    Zoning zoning = Zoning::kNoTime;
    for (; node != nullptr; node = node->next.get()) {
      std::vector<Zoning> sides;
      for (const PathNodePtr& arg : node->args)
        sides.push_back(ZoningOf(arg.get(), node->op == PathOp::kFilter ? zoning : current));
      if (node->op >= PathOp::kEqual && node->op <= PathOp::kGreaterOrEqual &&
          std::ranges::count(sides, Zoning::kNoTime) == 0)
        uses_zone_ = uses_zone_ || sides[0] != sides[1] || sides[0] == Zoning::kUnknown;
      if (node->op == PathOp::kCurrent) zoning = current;
      else if (node->op == PathOp::kVariable) zoning = ZoningOfVariable(node->text);
      else if (node->op == PathOp::kDatetime && node->args.empty()) zoning = Zoning::kUnknown;
      else if (node->op == PathOp::kDatetime)
        zoning = HasZoneField(node->args[0]->text) ? Zoning::kZoned : Zoning::kLocal;
      else if (node->op != PathOp::kFilter) zoning = Zoning::kNoTime;
    }
    return zoning;
  }

  const SpecialForm& form_;
  bool uses_zone_ = false;
};

}  // namespace

bool HasLaterPathMethod(std::string_view path) {
  const auto parsed = ParseJsonPath(path);
  return parsed.ok() && HasPathMethodFrom((*parsed)->root.get(), PathOp::kBigint);
}

bool DependsOnTimeZone(std::string_view path, const SpecialForm& form) {
  const auto parsed = ParseJsonPath(path);
  if (!parsed.ok()) return true;
  return HasPathMethodFrom((*parsed)->root.get(), PathOp::kDate) || ZoneUseFinder(form).Find(*(*parsed)->root);
}

JsonPathRun::Found JsonPathRun::Convert(const PathNode& node, const Item& item, Items* out) {
  if (node.op >= PathOp::kDate) return ConvertToTime(node, item, out);
  const JsonKind kind = item.time != nullptr ? JsonKind::kNull : item.json.kind();
  const bool is_boolean = kind == JsonKind::kTrue || kind == JsonKind::kFalse;
  const bool is_text = kind == JsonKind::kString || kind == JsonKind::kNumber;
  std::string text = kind == JsonKind::kString ? std::string(item.json.string()) : "";
  if (is_boolean || kind == JsonKind::kNumber) text = JsonbToText(item.json);
  if (node.op == PathOp::kToString) {
    if (item.time != nullptr) return Next(node, Made(JsonKind::kString, PathTimeText(*item.time)), out);
    if (is_boolean || is_text) return Next(node, Made(JsonKind::kString, std::move(text)), out);
    return Fault("22036",
                 MethodSubject(node.op) + " can only be applied to a boolean, string, numeric, or datetime value");
  }
  if (node.op == PathOp::kBoolean && is_boolean) return Next(node, item, out);
  if (!is_text) {
    return Fault("22036", MethodSubject(node.op) + " can only be applied to a " +
                              (node.op == PathOp::kBoolean ? "boolean, string, or" : "string or") + " numeric value");
  }
  const Oid type = TypeOfPathMethod(node.op);
  if (type == oid::kNumeric) return ConvertToDecimal(node, text, out);
  const bool is_number = kind == JsonKind::kNumber;
  const bool rounds = is_number && type != oid::kBool;
  const StatusOr<Datum> value =
      ParseText({is_number && type == oid::kBool ? oid::kInt4 : type},
                rounds ? Numeric::Unpack(item.json.number()).Round(0).ToString() : text, context_.format);
  const bool is_padded = type == oid::kBool && text.find_first_of(" \t\n\r") != std::string::npos;
  if (!value.ok() || is_padded) return InvalidArgument(node, text);
  if (type != oid::kBool) return Next(node, MadeNumber(Numeric::FromInt(value->as_int())), out);
  const bool truth = is_number ? value->as_int() != 0 : value->as_bool();
  return Next(node, {Jsonb(truth ? JsonKind::kTrue : JsonKind::kFalse, "")}, out);
}

JsonPathRun::Found JsonPathRun::InvalidArgument(const PathNode& node, const std::string& text) {
  return Fault("22036", "argument \"" + text + "\" of " + MethodSubject(node.op) + " is invalid for type " +
                            std::string(TypeName(TypeOfPathMethod(node.op))));
}

JsonPathRun::Found JsonPathRun::ConvertToDecimal(const PathNode& node, const std::string& text, Items* out) {
  const StatusOr<Datum> parsed = ParseText({oid::kNumeric}, text, context_.format);
  if (!parsed.ok()) return InvalidArgument(node, text);
  StatusOr<Numeric> value = Numeric::FromDatum(*parsed);
  if (value->is_special()) return Fault("22036", "NaN or Infinity is not allowed for " + MethodSubject(node.op));
  std::vector<int32_t> modifiers;
  for (const PathNodePtr& arg : node.args) {
    const std::optional<int32_t> modifier = IntegerOfPathNode(*arg);
    if (!modifier) {
      return Fault("22036", (modifiers.empty() ? "precision of " : "scale of ") + MethodSubject(node.op) +
                                " is out of range for type integer");
    }
    modifiers.push_back(*modifier);
  }
  if (!modifiers.empty()) {
    const StatusOr<int32_t> typmod = MakeTypmod(oid::kNumeric, modifiers);
    if (!typmod.ok()) return Fatal(typmod.status());
    value = value->ApplyTypmod(*typmod);
  }
  return value.ok() ? Next(node, MadeNumber(*value), out) : InvalidArgument(node, text);
}

JsonPathRun::Found JsonPathRun::ConvertToTime(const PathNode& node, const Item& item, Items* out) {
  if (item.time != nullptr || item.json.kind() != JsonKind::kString)
    return Fault("22031", MethodSubject(node.op) + " can only be applied to a string");
  const std::optional<int32_t> precision = node.args.empty() ? -1 : IntegerOfPathNode(*node.args[0]);
  if (!precision)
    return Fault("22031", "time precision of " + MethodSubject(node.op) + " is out of range for type integer");
  std::optional<PathTime> time = ParsePathTime(item.json.string());
  if (time) {
    const auto converted = ConvertPathTime(context_, uses_zones_, *time, {TypeOfPathMethod(node.op), *precision});
    if (!converted.ok()) return Fatal(converted.status());
    time = *converted;
  }
  if (!time) {
    return Fault("22031", std::string(NameOf(node.op)) + " format is not recognized: \"" +
                              std::string(item.json.string()) + "\"");
  }
  return Next(node, {Jsonb(), &times_.emplace_back(*time)}, out);
}

}  // namespace orrery::sql
