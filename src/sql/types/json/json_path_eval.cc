#include "sql/types/json/json_path_eval.h"

#include <algorithm>
#include <cmath>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/numeric/numeric_packed.h"
#include "sql/types/text/patterns.h"

namespace orrery::sql {

using PathFound = JsonPathRun::Found;

StatusOr<PathFound> JsonPathRun::Query(Items* items) {
  Items unused;
  // A strict path may fail behind the first item: all of them are looked at.
  const bool reads_all = !path_.is_lax && items == nullptr;
  Found found = Execute(*path_.root, {root_}, reads_all ? &unused : items);
  if (!status_.ok()) return status_;
  if (reads_all && found != Found::kError) found = unused.empty() ? Found::kNone : Found::kSome;
  return found;
}

Datum JsonPathRun::ToDatum(const Item& item) const {
  if (!item.time) return item.json.ToDatum();
  return Jsonb(JsonKind::kString, PathTimeText(*item.time)).ToDatum();
}

void JsonPathRun::Write(const Item& item, JsonbWriter& out) const {
  if (item.time) out.String(PathTimeText(*item.time));
  else out.Value(item.json);
}

PathFound JsonPathRun::Fault(std::string_view sqlstate, const std::string& message) {
  if (raises_ && status_.ok()) status_ = Status(Code::kInvalidArgument, sqlstate, message);
  return Found::kError;
}

PathFound JsonPathRun::Fatal(Status status) {
  if (status_.ok()) status_ = std::move(status);
  return Found::kError;
}

JsonPathRun::Item JsonPathRun::Made(JsonKind kind, std::string bytes) {
  made_.push_back(std::move(bytes));
  return {Jsonb(kind, made_.back())};
}
JsonPathRun::Item JsonPathRun::MadeNumber(const Numeric& value) { return Made(JsonKind::kNumber, value.Pack()); }

// What is behind `node` in the path, of one of its results.
PathFound JsonPathRun::Next(const PathNode& node, const Item& item, Items* out) {
  return node.next ? Execute(*node.next, item, out) : Add(item, out);
}

PathFound JsonPathRun::Add(const Item& item, Items* out) {
  if (!out) return Found::kSome;
  if (out->size() >= kItemsMax) return Fatal({Code::kResourceExhausted, "54000", "a jsonpath finds too many items"});
  out->push_back(item);
  return Found::kSome;
}

PathFound JsonPathRun::Execute(const PathNode& node, const Item& item, Items* out, bool unwraps) {
  SpendWork(32);
  if (!status_.ok()) return Found::kError;
  if (++steps_ > kStepsMax) return Fatal({Code::kResourceExhausted, "54000", "a jsonpath takes too many steps"});
  if (IsPredicate(node.op)) {
    const Truth truth = Test(node, item);
    if (!status_.ok()) return Found::kError;
    const JsonKind kind = truth == Truth::kUnknown ? JsonKind::kNull
                          : truth == Truth::kTrue  ? JsonKind::kTrue
                                                   : JsonKind::kFalse;
    return Next(node, {Jsonb(kind, "")}, out);
  }
  const bool is_array = !item.time && item.json.is_array();
  switch (node.op) {
    case PathOp::kNull: return Next(node, {Jsonb()}, out);
    case PathOp::kTrue: return Next(node, {Jsonb(JsonKind::kTrue, "")}, out);
    case PathOp::kFalse: return Next(node, {Jsonb(JsonKind::kFalse, "")}, out);
    case PathOp::kString: return Next(node, {Jsonb(JsonKind::kString, node.text)}, out);
    case PathOp::kNumber: return Next(node, {Jsonb(JsonKind::kNumber, node.text)}, out);
    case PathOp::kVariable: return Variable(node, out);
    case PathOp::kRoot: return Next(node, {root_}, out);
    case PathOp::kCurrent: return Next(node, current_, out);
    case PathOp::kLast: return Next(node, MadeNumber(Numeric::FromInt(array_size_ - 1)), out);
    case PathOp::kPlus:
    case PathOp::kMinus: return Sign(node, item, out);
    case PathOp::kKey:
    case PathOp::kAnyKey: return Key(node, item, out, unwraps);
    case PathOp::kAnyArray:
      if (is_array) return Elements(node.next.get(), item, out, path_.is_lax);
      if (path_.is_lax) return Next(node, item, out);
      return lenient_ ? Found::kNone
                      : Fault("22039", "jsonpath wildcard array accessor can only be applied to an array");
    case PathOp::kIndexes: return Indexes(node, item, out);
    case PathOp::kAnyDepth: return AnyDepth(node, item, out);
    case PathOp::kFilter: {
      if (unwraps && is_array) return Elements(&node, item, out, false);
      const Item outer = current_;
      current_ = item;
      const Truth truth = Test(*node.args[0], item);
      current_ = outer;
      if (!status_.ok()) return Found::kError;
      return truth == Truth::kTrue ? Next(node, item, out) : Found::kNone;
    }
    default: return node.op >= PathOp::kType ? Method(node, item, out, unwraps) : Arithmetic(node, item, out);
  }
}

// Each element of an array, by `node` and what is behind it; null: as it is.
PathFound JsonPathRun::Elements(const PathNode* node, const Item& array, Items* out, bool unwraps) {
  return Descend(node, array.json, out, 1, {}, unwraps);
}

PathFound JsonPathRun::Descend(const PathNode* node, const Jsonb& container, Items* out, uint32_t level,
                               const Levels& levels, bool unwraps) {
  Found result = Found::kNone;
  if (level > levels.last) return result;
  const bool leaves_only = levels.first == PathNode::kLastLevel && levels.last == PathNode::kLastLevel;
  for (size_t i = 0; i < container.size(); ++i) {
    const Jsonb part = container.is_object() ? container.value(i) : container.element(i);
    if (level >= levels.first || (leaves_only && part.is_scalar())) {
      if (node) {
        const bool saved = lenient_;
        lenient_ = lenient_ || levels.lenient;
        result = Execute(*node, {part}, out, unwraps);
        lenient_ = saved;
        if (result == Found::kError || (result == Found::kSome && !out)) return result;
      } else {
        result = Add({part}, out);
        if (result == Found::kError || !out) return result;
      }
    }
    if (level < levels.last && !part.is_scalar()) {
      result = Descend(node, part, out, level + 1, levels, unwraps);
      if (result == Found::kError || (result == Found::kSome && !out)) return result;
    }
  }
  return result;
}

PathFound JsonPathRun::Key(const PathNode& node, const Item& item, Items* out, bool unwraps) {
  const bool is_any = node.op == PathOp::kAnyKey;
  if (!item.time && item.json.is_object()) {
    if (is_any) return Descend(node.next.get(), item.json, out, 1, {}, path_.is_lax);
    if (const auto value = item.json.Find(node.text)) return Next(node, {*value}, out);
    return lenient_ ? Found::kNone : Fault("2203A", "JSON object does not contain key \"" + node.text + "\"");
  }
  if (unwraps && !item.time && item.json.is_array()) return Elements(&node, item, out, false);
  if (lenient_) return Found::kNone;
  return is_any ? Fault("2203C", "jsonpath wildcard member accessor can only be applied to an object")
                : Fault("2203A", "jsonpath member accessor can only be applied to an object");
}

PathFound JsonPathRun::AnyDepth(const PathNode& node, const Item& item, Items* out) {
  Found result = Found::kNone;
  if (node.first == 0) {  // the value itself
    const bool saved = lenient_;
    lenient_ = true;
    result = Next(node, item, out);
    lenient_ = saved;
    if (result == Found::kError || (result == Found::kSome && !out)) return result;
  }
  if (item.time || item.json.is_scalar()) return result;
  return Descend(node.next.get(), item.json, out, 1, {node.first, node.last, true}, path_.is_lax);
}

PathFound JsonPathRun::Indexes(const PathNode& node, const Item& item, Items* out) {
  const bool is_array = !item.time && item.json.is_array();
  if (!is_array && !path_.is_lax) {
    return lenient_ ? Found::kNone : Fault("22039", "jsonpath array accessor can only be applied to an array");
  }
  const int64_t size = is_array ? int64_t(item.json.size()) : 1;
  const int64_t outer_size = array_size_;
  array_size_ = size;
  Found result = Found::kNone;
  for (size_t i = 0; i < node.args.size(); i += 2) {
    int64_t from = 0, to = 0;
    result = IndexOf(*node.args[i], item, from);
    to = from;
    if (result != Found::kError && node.args[i + 1]) result = IndexOf(*node.args[i + 1], item, to);
    if (result == Found::kError) break;
    if (!lenient_ && (from < 0 || from > to || to >= size)) {
      result = Fault("22033", "jsonpath array subscript is out of bounds");
      break;
    }
    result = Found::kNone;
    for (int64_t at = std::max<int64_t>(from, 0); at <= std::min(to, size - 1); ++at) {
      array_size_ = outer_size;  // what is behind the brackets knows nothing of them
      result = Next(node, is_array ? Item{item.json.element(size_t(at))} : item, out);
      array_size_ = size;
      if (result == Found::kError || (result == Found::kSome && !out)) break;
    }
    if (result == Found::kError || (result == Found::kSome && !out)) break;
  }
  array_size_ = outer_size;
  return result;
}

PathFound JsonPathRun::IndexOf(const PathNode& node, const Item& item, int64_t& index) {
  Items found;
  if (Execute(node, item, &found) == Found::kError) return Found::kError;
  if (found.size() != 1 || found[0].time || found[0].json.kind() != JsonKind::kNumber) {
    return Fault("22033", "jsonpath array subscript is not a single numeric value");
  }
  const auto value = Numeric::Unpack(found[0].json.number()).Truncate(0).ToInt64("integer");
  if (!value.ok() || *value != int32_t(*value)) {
    return Fault("22033", "jsonpath array subscript is out of integer range");
  }
  index = *value;
  return Found::kSome;
}

// ---- methods ----

PathFound JsonPathRun::Method(const PathNode& node, const Item& item, Items* out, bool unwraps) {
  if (node.op == PathOp::kType) {
    constexpr std::string_view kNames[] = {"null", "string", "number", "boolean", "boolean", "array", "object"};
    const std::string_view name = item.time ? PathTimeType(item.time->type) : kNames[size_t(item.json.kind())];
    return Next(node, {Jsonb(JsonKind::kString, name)}, out);
  }
  const bool is_array = !item.time && item.json.is_array();
  if (node.op == PathOp::kSize) {
    if (is_array) return Next(node, MadeNumber(Numeric::FromInt(int64_t(item.json.size()))), out);
    if (path_.is_lax) return Next(node, MadeNumber(Numeric::FromInt(1)), out);
    return lenient_ ? Found::kNone : Fault("22039", "jsonpath item method .size() can only be applied to an array");
  }
  if (unwraps && is_array) return Elements(&node, item, out, false);
  switch (node.op) {
    case PathOp::kDouble: return Double(node, item, out);
    case PathOp::kDatetime: return Datetime(node, item, out);
    case PathOp::kKeyvalue: return Keyvalue(node, item, out);
    default: return node.op >= PathOp::kBigint ? Convert(node, item, out) : NumberMethod(node, item, out);
  }
}

PathFound JsonPathRun::NumberMethod(const PathNode& node, const Item& item, Items* out) {
  if (item.time || item.json.kind() != JsonKind::kNumber) {
    return Fault("22036",
                 "jsonpath item method ." + std::string(NameOf(node.op)) + "() can only be applied to a numeric value");
  }
  const Numeric value = Numeric::Unpack(item.json.number());
  const Numeric result = node.op == PathOp::kAbs     ? value.Abs()
                         : node.op == PathOp::kFloor ? value.Floor()
                                                     : value.Ceil();
  return Next(node, MadeNumber(result), out);
}

PathFound JsonPathRun::Double(const PathNode& node, const Item& item, Items* out) {
  const bool is_number = !item.time && item.json.kind() == JsonKind::kNumber;
  if (!is_number && (item.time || item.json.kind() != JsonKind::kString)) {
    return Fault("22036", "jsonpath item method .double() can only be applied to a string or numeric value");
  }
  const std::string text = is_number ? Numeric::Unpack(item.json.number()).ToString() : std::string(item.json.string());
  const auto value = ParseText({oid::kFloat8}, text, context_.format);
  if (!value.ok() || !std::isfinite(value->as_float())) {
    if (context_.format.dialect == Dialect::k17) {
      const std::string method = "jsonpath item method .double()";
      return Fault("22036", value.ok()
                                ? "NaN or Infinity is not allowed for " + method
                                : "argument \"" + text + "\" of " + method + " is invalid for type double precision");
    }
    return Fault("22036", is_number ? "numeric argument of jsonpath item method .double() is out of range for type "
                                      "double precision"
                                    : "string argument of jsonpath item method .double() is not a valid "
                                      "representation of a double precision number");
  }
  return Next(node, is_number ? item : MadeNumber(Numeric::FromDouble(value->as_float())), out);
}

PathFound JsonPathRun::Datetime(const PathNode& node, const Item& item, Items* out) {
  if (item.time || item.json.kind() != JsonKind::kString) {
    return Fault("22031", "jsonpath item method .datetime() can only be applied to a string");
  }
  if (!node.args.empty()) {
    if (Status valid = CheckPathTimeTemplate(node.args[0]->text); !valid.ok()) return Fatal(std::move(valid));
    const StatusOr<PathTime> read = ParsePathTime(item.json.string(), node.args[0]->text);
    if (!read.ok()) return Fault(read.status().sqlstate(), std::string(read.status().message()));
    times_.push_back(*read);
    return Next(node, {Jsonb(), &times_.back()}, out);
  }
  const auto time = ParsePathTime(item.json.string());
  if (!time) {
    const std::string text(item.json.string());
    const Found result = Fault("22031", "datetime format is not recognized: \"" + text + "\"");
    if (raises_) status_ = status_.WithHint("Use a datetime template argument to specify the input data format.");
    return result;
  }
  times_.push_back(*time);
  return Next(node, {Jsonb(), &times_.back()}, out);
}

PathFound JsonPathRun::Keyvalue(const PathNode& node, const Item& item, Items* out) {
  if (item.time || !item.json.is_object()) {
    return Fault("2203C", "jsonpath item method .keyvalue() can only be applied to an object");
  }
  // The same for all pairs of one object, and another for each object.
  const char* const base = root_.bytes().data();
  const char* const here = item.json.bytes().data();
  const bool is_inside = here >= base && here < base + root_.bytes().size();
  const int64_t id = is_inside ? here - base : 10'000'000'000 + int64_t(made_.size());
  Found result = Found::kNone;
  for (size_t i = 0; i < item.json.size(); ++i) {
    if (!node.next && !out) return Found::kSome;
    JsonbWriter pair;
    pair.BeginObject();
    pair.Key("id");
    pair.Int(id);
    pair.Key("key");
    pair.String(item.json.key(i));
    pair.Key("value");
    pair.Value(item.json.value(i));
    pair.End();
    const auto value = pair.Finish();
    if (!value.ok()) return Fatal(value.status());
    made_.emplace_back(value->as_bytes());
    result = Next(node, {Jsonb::OfBytes(made_.back())}, out);
    if (result == Found::kError || (result == Found::kSome && !out)) return result;
  }
  return result;
}

PathFound JsonPathRun::Variable(const PathNode& node, Items* out) {
  for (const auto& [name, item] : named_items_)
    if (name == node.text) return Next(node, item, out);
  const auto value = variables_.is_object() ? variables_.Find(node.text) : std::nullopt;
  if (value) return Next(node, {*value}, out);
  return Fatal({Code::kInvalidArgument, "42704", "could not find jsonpath variable \"" + node.text + "\""});
}

// ---- arithmetic ----

PathFound JsonPathRun::Unwrapped(const PathNode& node, const Item& item, Items* out) {
  if (!path_.is_lax) return Execute(node, item, out);
  Items found;
  if (Execute(node, item, &found) == Found::kError) return Found::kError;
  for (const Item& one : found) {
    if (!one.time && one.json.is_array()) Elements(nullptr, one, out, false);
    else out->push_back(one);
  }
  return Found::kSome;
}

PathFound JsonPathRun::Arithmetic(const PathNode& node, const Item& item, Items* out) {
  Numeric values[2];
  for (size_t i = 0; i < 2; ++i) {
    Items found;
    if (Unwrapped(*node.args[i], item, &found) == Found::kError) return Found::kError;
    if (found.size() != 1 || found[0].time || found[0].json.kind() != JsonKind::kNumber) {
      return Fault("22038", std::string(i == 0 ? "left" : "right") + " operand of jsonpath operator " +
                                std::string(NameOf(node.op)) + " is not a single numeric value");
    }
    values[i] = Numeric::Unpack(found[0].json.number());
  }
  const auto result = node.op == PathOp::kAdd        ? Numeric::Add(values[0], values[1])
                      : node.op == PathOp::kSubtract ? Numeric::Subtract(values[0], values[1])
                      : node.op == PathOp::kMultiply ? Numeric::Multiply(values[0], values[1])
                      : node.op == PathOp::kDivide   ? Numeric::Divide(values[0], values[1])
                                                     : Numeric::Modulo(values[0], values[1]);
  if (!result.ok()) return raises_ ? Fatal(result.status()) : Found::kError;
  return Next(node, MadeNumber(*result), out);
}

PathFound JsonPathRun::Sign(const PathNode& node, const Item& item, Items* out) {
  Items found;
  if (Unwrapped(*node.args[0], item, &found) == Found::kError) return Found::kError;
  Found result = Found::kNone;
  for (const Item& one : found) {
    const bool is_number = !one.time && one.json.kind() == JsonKind::kNumber;
    if (!out && !node.next) {
      if (is_number) return Found::kSome;
      continue;
    }
    if (!is_number) {
      return Fault("2203B",
                   "operand of unary jsonpath operator " + std::string(NameOf(node.op)) + " is not a numeric value");
    }
    const Item value = node.op == PathOp::kMinus ? MadeNumber(Numeric::Unpack(one.json.number()).Negated()) : one;
    const Found next = Next(node, value, out);
    if (next == Found::kError || (next == Found::kSome && !out)) return next;
    if (next == Found::kSome) result = next;
  }
  return result;
}

// ---- predicates ----

PathFound JsonPathRun::Silently(const PathNode& node, const Item& item, bool unwraps, Items* out) {
  const bool raised = raises_;
  raises_ = false;
  const Found result = unwraps ? Unwrapped(node, item, out) : Execute(node, item, out);
  raises_ = raised;
  return result;
}

JsonPathRun::Truth JsonPathRun::Test(const PathNode& node, const Item& item) {
  switch (node.op) {
    case PathOp::kAnd:
    case PathOp::kOr: {
      const Truth decisive = node.op == PathOp::kAnd ? Truth::kFalse : Truth::kTrue;
      const Truth left = Test(*node.args[0], item);
      if (left == decisive) return left;
      const Truth right = Test(*node.args[1], item);
      return right == decisive || left != Truth::kUnknown ? right : left;
    }
    case PathOp::kNot: {
      const Truth truth = Test(*node.args[0], item);
      if (truth == Truth::kUnknown) return truth;
      return truth == Truth::kTrue ? Truth::kFalse : Truth::kTrue;
    }
    case PathOp::kIsUnknown: return Test(*node.args[0], item) == Truth::kUnknown ? Truth::kTrue : Truth::kFalse;
    case PathOp::kExists: {
      Items all;
      const Found found = Silently(*node.args[0], item, false, path_.is_lax ? nullptr : &all);
      if (found == Found::kError) return Truth::kUnknown;
      return (path_.is_lax ? found == Found::kSome : !all.empty()) ? Truth::kTrue : Truth::kFalse;
    }
    default: return TestPairs(node, item);
  }
}

// A test of two sequences holds if it does of any pair; of strict paths only if none fails.
JsonPathRun::Truth JsonPathRun::TestPairs(const PathNode& node, const Item& item) {
  Items left, right;
  if (Silently(*node.args[0], item, true, &left) == Found::kError) return Truth::kUnknown;
  const bool has_right = node.args.size() > 1;
  if (has_right && Silently(*node.args[1], item, node.op != PathOp::kStartsWith, &right) == Found::kError) {
    return Truth::kUnknown;
  }
  bool found = false;
  bool failed = false;
  for (const Item& a : left) {
    SpendWork(right.size());
    for (size_t i = 0; i < (has_right ? right.size() : 1); ++i) {
      const Truth truth = TestPair(node, a, has_right ? &right[i] : nullptr);
      if (truth == Truth::kFalse) continue;
      if ((truth == Truth::kTrue) == path_.is_lax) return truth;
      found = found || truth == Truth::kTrue;
      failed = failed || truth == Truth::kUnknown;
    }
  }
  return found ? Truth::kTrue : failed ? Truth::kUnknown : Truth::kFalse;
}

JsonPathRun::Truth JsonPathRun::TestPair(const PathNode& node, const Item& left, const Item* right) {
  if (node.op == PathOp::kLikeRegex) return Matches(node, left);
  if (node.op != PathOp::kStartsWith) return Compare(node.op, left, *right);
  const auto is_string = [](const Item& item) { return !item.time && item.json.kind() == JsonKind::kString; };
  if (!is_string(left) || !is_string(*right)) return Truth::kUnknown;
  return left.json.string().starts_with(right->json.string()) ? Truth::kTrue : Truth::kFalse;
}

JsonPathRun::Truth JsonPathRun::Matches(const PathNode& node, const Item& item) {
  if (item.time || item.json.kind() != JsonKind::kString) return Truth::kUnknown;
  const auto regex = CompileRegex(context_, node.text, RegexOptionsOf(node.flags));
  if (!regex.ok()) {
    Fatal(regex.status());
    return Truth::kUnknown;
  }
  const auto found = RegexSearch(**regex, item.json.string()).Find(0, {});
  if (!found.ok()) {
    Fatal(found.status());
    return Truth::kUnknown;
  }
  return *found ? Truth::kTrue : Truth::kFalse;
}

JsonPathRun::Truth JsonPathRun::Compare(PathOp op, const Item& left, const Item& right) {
  const auto is_bool = [](const Item& item) {
    return !item.time && (item.json.kind() == JsonKind::kTrue || item.json.kind() == JsonKind::kFalse);
  };
  const bool left_null = !left.time && left.json.is_null();
  const bool right_null = !right.time && right.json.is_null();
  // null differs from all else, and is neither less nor greater.
  if (left_null != right_null) return op == PathOp::kNotEqual ? Truth::kTrue : Truth::kFalse;
  auto order = std::strong_ordering::equal;
  if (left.time && right.time) {
    const auto compared = ComparePathTimes(context_, uses_zones_, *left.time, *right.time);
    if (!compared.ok()) Fatal(compared.status());
    if (!compared.ok() || !*compared) return Truth::kUnknown;
    order = **compared;
  } else {
    const bool alike = !left.time && !right.time && left.json.is_scalar() &&
                       (left.json.kind() == right.json.kind() || (is_bool(left) && is_bool(right)));
    if (!alike) return Truth::kUnknown;
    order = CompareJsonb(left.json, right.json);
  }
  bool holds = false;
  switch (op) {
    case PathOp::kEqual: holds = order == 0; break;
    case PathOp::kNotEqual: holds = order != 0; break;
    case PathOp::kLess: holds = order < 0; break;
    case PathOp::kLessOrEqual: holds = order <= 0; break;
    case PathOp::kGreater: holds = order > 0; break;
    default: holds = order >= 0; break;
  }
  return holds ? Truth::kTrue : Truth::kFalse;
}

}  // namespace orrery::sql
