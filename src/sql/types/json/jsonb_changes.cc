// Functions and operators that change jsonb: ||, -, #-, jsonb_set, jsonb_insert, strip_nulls, and what an assignment to
// column['key'] does. Each writes the new value from parts of the old one.
#include <algorithm>
#include <climits>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/json/json_paths.h"

namespace orrery::sql {
namespace {

Status FinishedJsonb(JsonbWriter& writer, Datum* out) {
  ASSIGN_OR_RETURN(*out, writer.Finish());
  return OkStatus();
}

// ---- || ----

void CopyElements(const Jsonb& value, JsonbWriter& out) {
  for (size_t i = 0; i < value.size(); ++i) out.Value(value.element(i));
}
void CopyPairs(const Jsonb& value, JsonbWriter& out) {
  for (size_t i = 0; i < value.size(); ++i) {
    out.Key(value.key(i));
    out.Value(value.value(i));
  }
}

Status ConcatJsonb(EvalContext&, Args args, Datum* out) {
  const Jsonb a = Jsonb::Of(args[0]);
  const Jsonb b = Jsonb::Of(args[1]);
  JsonbWriter writer;
  if (a.is_object() && b.is_object()) {
    writer.BeginObject();
    CopyPairs(a, writer);
    CopyPairs(b, writer);
  } else {  // what is no array counts as an array of it
    writer.BeginArray();
    for (const Jsonb* const side : {&a, &b}) {
      if (side->is_array()) CopyElements(*side, writer);
      else writer.Value(*side);
    }
  }
  writer.End();
  return FinishedJsonb(writer, out);
}

// ---- - ----

bool IsOneOfKeys(std::string_view text, std::span<const Datum> keys) {
  SpendWork(keys.size());
  return std::ranges::any_of(keys, [&](const Datum& key) { return !key.is_null() && key.as_bytes() == text; });
}

// Without the pairs of these keys, or the elements that are these strings.
Status WithoutKeys(const Jsonb& value, std::span<const Datum> keys, Datum* out) {
  if (value.is_scalar()) return InvalidParameter("cannot delete from scalar");
  JsonbWriter writer;
  value.is_object() ? writer.BeginObject() : writer.BeginArray();
  for (size_t i = 0; i < value.size(); ++i) {
    if (value.is_object()) {
      if (IsOneOfKeys(value.key(i), keys)) continue;
      writer.Key(value.key(i));
      writer.Value(value.value(i));
    } else {
      const Jsonb element = value.element(i);
      if (element.kind() != JsonKind::kString || !IsOneOfKeys(element.string(), keys)) writer.Value(element);
    }
  }
  writer.End();
  return FinishedJsonb(writer, out);
}

Status DeleteKey(EvalContext&, Args args, Datum* out) { return WithoutKeys(Jsonb::Of(args[0]), args.subspan(1), out); }

Status DeleteKeys(EvalContext&, Args args, Datum* out) {
  const Array keys = Array::Unpack(args[1]);
  if (keys.dimensions.size() > 1) return {Code::kInvalidArgument, "2202E", "wrong number of array subscripts"};
  return WithoutKeys(Jsonb::Of(args[0]), keys.elements, out);
}

Status DeleteIndex(EvalContext&, Args args, Datum* out) {
  const Jsonb value = Jsonb::Of(args[0]);
  if (value.is_scalar()) return InvalidParameter("cannot delete from scalar");
  if (value.is_object()) return InvalidParameter("cannot delete from object using integer index");
  const auto position = JsonPosition(args[1].as_int(), value.size());
  if (!position) {
    *out = args[0];
    return OkStatus();
  }
  JsonbWriter writer;
  writer.BeginArray();
  for (size_t i = 0; i < value.size(); ++i) {
    if (i != *position) writer.Value(value.element(i));
  }
  writer.End();
  return FinishedJsonb(writer, out);
}

// ---- along a path ----

// What is to happen where the path ends.
enum class PathChange : uint8_t {
  kDelete,
  kReplace,       // nothing where there is nothing
  kSet,           // replaces or adds
  kInsertBefore,  // of an element; adds a pair, and replaces none
  kInsertAfter,
  kAssign,  // as kSet, and makes the arrays and objects on the way
};

class PathChanger {
 public:
  PathChanger(std::span<const Datum> path, PathChange change, const Jsonb& value, JsonbWriter& out)
      : path_(path), change_(change), value_(value), out_(out) {}

  Status Change(const Jsonb& at, size_t level) {
    if (path_[level].is_null()) {
      return Status(Code::kInvalidArgument, "22004",
                    "path element at position " + std::to_string(level + 1) + " is null");
    }
    if (at.is_object()) return Object(at, level);
    if (at.is_array()) return Elements(at, level);
    if (change_ == PathChange::kAssign) {
      return InvalidParameter("cannot replace existing key")
          .WithDetail("The path assumes key is a composite object, but it is a scalar value.");
    }
    out_.Value(at);
    return OkStatus();
  }

  // The arrays and objects that the path names from `level` on, around the value.
  Status Make(size_t level) {
    if (level == path_.size()) {
      out_.Value(value_);
      return OkStatus();
    }
    if (path_[level].is_null()) return Change({}, level);
    const auto index = JsonIndexOf(path_[level].as_bytes());
    if (index) {
      if (*index > kNullsMax) return TooManyNulls();
      out_.BeginArray();
      for (int32_t i = 0; i < *index; ++i) out_.Null();
    } else {
      out_.BeginObject();
      out_.Key(path_[level].as_bytes());
    }
    RETURN_IF_ERROR(Make(level + 1));
    out_.End();
    return OkStatus();
  }

 private:
  bool is_last(size_t level) const { return level + 1 == path_.size(); }
  bool adds() const { return change_ != PathChange::kDelete && change_ != PathChange::kReplace; }
  bool inserts() const { return change_ == PathChange::kInsertBefore || change_ == PathChange::kInsertAfter; }

  Status Object(const Jsonb& at, size_t level) {
    const std::string_view key = path_[level].as_bytes();
    bool found = false;
    out_.BeginObject();
    for (size_t i = 0; i < at.size(); ++i) {
      const bool is_it = at.key(i) == key;
      found = found || is_it;
      if (is_it && is_last(level)) {
        if (inserts()) {
          return InvalidParameter("cannot replace existing key")
              .WithHint("Try using the function jsonb_set to replace key value.");
        }
        if (change_ == PathChange::kDelete) continue;
        out_.Key(key);
        out_.Value(value_);
        continue;
      }
      out_.Key(at.key(i));
      if (is_it) RETURN_IF_ERROR(Change(at.value(i), level + 1));
      else out_.Value(at.value(i));
    }
    const bool makes = is_last(level) ? adds() : change_ == PathChange::kAssign;
    if (!found && makes) {
      out_.Key(key);
      RETURN_IF_ERROR(Make(level + 1));
    }
    out_.End();
    return OkStatus();
  }

  Status Elements(const Jsonb& at, size_t level) {
    const auto count = int64_t(at.size());
    const auto given = JsonIndexOf(path_[level].as_bytes());
    if (!given) {
      return Status(Code::kInvalidArgument, "22P02",
                    "path element at position " + std::to_string(level + 1) + " is not an integer: \"" +
                        std::string(path_[level].as_bytes()) + "\"");
    }
    const int64_t index = *given < 0 ? *given + count : *given;
    if (index < 0 && change_ == PathChange::kAssign) {
      return InvalidParameter("path element at position " + std::to_string(level + 1) +
                              " is out of range: " + std::to_string(*given));
    }
    out_.BeginArray();
    if (index < 0 && is_last(level) && adds()) out_.Value(value_);
    for (int64_t i = 0; i < count; ++i) {
      const Jsonb element = at.element(size_t(i));
      if (i != index) out_.Value(element);
      else if (!is_last(level)) RETURN_IF_ERROR(Change(element, level + 1));
      else Element(element);
    }
    const bool makes = is_last(level) ? adds() : change_ == PathChange::kAssign;
    if (index >= count && makes) {
      if (change_ == PathChange::kAssign) {
        if (index - count > kNullsMax) return TooManyNulls();
        for (int64_t i = count; i < index; ++i) out_.Null();
      }
      RETURN_IF_ERROR(Make(level + 1));
    }
    out_.End();
    return OkStatus();
  }

  // The element that the path leads to.
  void Element(const Jsonb& element) {
    if (change_ == PathChange::kInsertAfter) out_.Value(element);
    if (change_ != PathChange::kDelete) out_.Value(value_);
    if (change_ == PathChange::kInsertBefore) out_.Value(element);
  }

  static constexpr int64_t kNullsMax = 1'000'000;
  static Status TooManyNulls() {
    return {Code::kResourceExhausted, "54000", "an assignment to a jsonb subscript cannot add so many elements"};
  }

  const std::span<const Datum> path_;
  const PathChange change_;
  const Jsonb value_;
  JsonbWriter& out_;
};

Status ChangePath(const Datum& target, const Array& path, PathChange change, const Jsonb& value, Datum* out) {
  if (path.dimensions.size() > 1) return {Code::kInvalidArgument, "2202E", "wrong number of array subscripts"};
  const Jsonb root = Jsonb::Of(target);
  if (root.is_scalar()) {
    return InvalidParameter(change == PathChange::kDelete ? "cannot delete path in scalar"
                                                          : "cannot set path in scalar");
  }
  const bool needs_parts = change == PathChange::kDelete || change == PathChange::kReplace;
  if (path.elements.empty() || (root.size() == 0 && needs_parts)) {
    *out = target;
    return OkStatus();
  }
  JsonbWriter writer;
  RETURN_IF_ERROR(PathChanger(path.elements, change, value, writer).Change(root, 0));
  return FinishedJsonb(writer, out);
}

Status DeletePath(EvalContext&, Args args, Datum* out) {
  return ChangePath(args[0], Array::Unpack(args[1]), PathChange::kDelete, {}, out);
}

Status SetJsonbPath(EvalContext&, Args args, Datum* out) {
  const bool creates = args.size() < 4 || args[3].as_bool();
  return ChangePath(args[0], Array::Unpack(args[1]), creates ? PathChange::kSet : PathChange::kReplace,
                    Jsonb::Of(args[2]), out);
}

Status InsertAtPath(EvalContext&, Args args, Datum* out) {
  const bool after = args.size() > 3 && args[3].as_bool();
  return ChangePath(args[0], Array::Unpack(args[1]), after ? PathChange::kInsertAfter : PathChange::kInsertBefore,
                    Jsonb::Of(args[2]), out);
}

// jsonb_set_lax: like jsonb_set, but for a NULL value the last argument says what it means.
Status SetJsonbPathLax(EvalContext& context, Args args, Datum* out) {
  *out = Datum();
  const bool has_creates = args.size() > 3;
  if (args[0].is_null() || args[1].is_null() || (has_creates && args[3].is_null())) return OkStatus();
  if (!args[2].is_null()) return SetJsonbPath(context, args.first(std::min<size_t>(args.size(), 4)), out);
  const bool is_given = args.size() > 4;
  if (is_given && args[4].is_null()) {
    return InvalidParameter(
        "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"");
  }
  const std::string_view treatment = is_given ? args[4].as_bytes() : "use_json_null";
  if (treatment == "raise_exception") {
    return Status(Code::kInvalidArgument, "22004", "JSON value must not be null")
        .WithDetail("Exception was raised because null_value_treatment is \"raise_exception\".")
        .WithHint(
            "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.");
  }
  if (treatment == "use_json_null") {
    const bool creates = !has_creates || args[3].as_bool();
    return ChangePath(args[0], Array::Unpack(args[1]), creates ? PathChange::kSet : PathChange::kReplace, {}, out);
  }
  if (treatment == "delete_key") return DeletePath(context, args.first(2), out);
  if (treatment == "return_target") {
    *out = args[0];
    return OkStatus();
  }
  return InvalidParameter(
      "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"");
}

// ---- strip_nulls ----

void WriteWithoutNulls(const Jsonb& value, JsonbWriter& out) {
  if (value.is_scalar()) return out.Value(value);
  value.is_object() ? out.BeginObject() : out.BeginArray();
  for (size_t i = 0; i < value.size(); ++i) {
    const Jsonb part = value.is_object() ? value.value(i) : value.element(i);
    if (value.is_object() && part.is_null()) continue;
    if (value.is_object()) out.Key(value.key(i));
    WriteWithoutNulls(part, out);
  }
  out.End();
}

Status StripJsonbNulls(EvalContext&, Args args, Datum* out) {
  JsonbWriter writer;
  WriteWithoutNulls(Jsonb::Of(args[0]), writer);
  return FinishedJsonb(writer, out);
}

// Of json: the rest keeps its order and its numbers, but not its blanks.
Status StripJsonNulls(EvalContext&, Args args, Datum* out) {
  using Kind = JsonNode::Kind;
  ASSIGN_OR_RETURN(const JsonText json, JsonText::Parse(args[0].as_bytes(), JsonText::Strings::kUnescaped));
  std::string text;
  std::vector<const JsonNode*> open;
  const std::vector<JsonNode>& nodes = json.nodes();
  const auto close = [&] {
    text += open.back()->kind == Kind::kArray ? ']' : '}';
    open.pop_back();
  };
  for (size_t i = 0; i < nodes.size(); ++i) {
    while (!open.empty() && open.back()->next == i) close();
    const JsonNode& node = nodes[i];
    if (node.kind == Kind::kKey && nodes[i + 1].kind == Kind::kNull) {
      ++i;
      continue;
    }
    if (!text.empty() && text.back() != '[' && text.back() != '{' && text.back() != ':') text += ',';
    if (node.kind == Kind::kString || node.kind == Kind::kKey) {
      AppendJsonString(json.String(node), text);
      if (node.kind == Kind::kKey) text += ':';
    } else if (node.kind == Kind::kArray || node.kind == Kind::kObject) {
      text += node.kind == Kind::kArray ? '[' : '{';
      open.push_back(&node);
    } else {
      text += json.Written(node);
    }
  }
  while (!open.empty()) close();
  return SetText(text, out);
}

// ---- subscripts ----

// What subscripts mean: a text a key, a number an index.
Array PathOfSubscripts(const EvalContext& context, Args subscripts) {
  std::vector<Datum> path;
  for (size_t i = 0; i < subscripts.size(); ++i) {
    const bool is_index = context.argument_types[i] == oid::kInt4;
    const Datum& step = subscripts[i];
    path.push_back(step.is_null() || !is_index ? step : Datum::Bytes(std::to_string(step.as_int())));
  }
  return Array::OfList(oid::kText, std::move(path));
}

// column, the new value, subscripts…
Status AssignSubscript(EvalContext& context, Args args, Datum* out) {
  const std::span<const Oid> types = context.argument_types;
  context.argument_types = types.subspan(2);
  const Array path = PathOfSubscripts(context, args.subspan(2));
  context.argument_types = types;
  if (std::ranges::any_of(path.elements, &Datum::is_null)) {
    return Status(Code::kInvalidArgument, "22004", "jsonb subscript in assignment must not be null");
  }
  const Jsonb value = args[1].is_null() ? Jsonb() : Jsonb::Of(args[1]);
  JsonbWriter writer;
  PathChanger changer(path.elements, PathChange::kAssign, value, writer);
  if (!args[0].is_null()) {
    RETURN_IF_ERROR(changer.Change(Jsonb::Of(args[0]), 0));
    return FinishedJsonb(writer, out);
  }
  // A column without a value begins as an empty array or object, as the first subscript asks.
  const bool is_array = types[2] == oid::kInt4;
  JsonbWriter empty;
  is_array ? empty.BeginArray() : empty.BeginObject();
  empty.End();
  ASSIGN_OR_RETURN(const Datum start, empty.Finish());
  RETURN_IF_ERROR(changer.Change(Jsonb::Of(start), 0));
  return FinishedJsonb(writer, out);
}

}  // namespace

const Function& JsonbSubscriptAssignment() {
  static const Function kFunction = [] {
    Function f;
    f.name = "jsonb_subscript_assign";
    f.result = oid::kJsonb;
    f.variadic_any = true;
    f.strict = false;
    f.needs_argument_types = true;
    f.evaluate = &AssignSubscript;
    return f;
  }();
  return kFunction;
}

void RegisterJsonbChanges(EvaluatorTable& table) {
  table.Add("jsonb_concat", &ConcatJsonb);
  table.Add("jsonb_delete", &DeleteKey);
  table.Add("jsonb_delete_array", &DeleteKeys);
  table.Add("jsonb_delete_idx", &DeleteIndex);
  table.Add("jsonb_delete_path", &DeletePath);
  table.Add("jsonb_set", &SetJsonbPath);
  table.Add("jsonb_set_lax", &SetJsonbPathLax);
  table.Add("jsonb_insert", &InsertAtPath);
  table.Add("jsonb_strip_nulls", &StripJsonbNulls);
  table.Add("json_strip_nulls", &StripJsonNulls);
}

}  // namespace orrery::sql
