// The constructors of SQL/JSON. Each builds JSON text, and then converts it to the type of RETURNING.
#include <algorithm>
#include <cstring>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/forms/form_evaluators.h"
#include "sql/types/json/json_output.h"
#include "sql/types/json/json_predicate.h"

namespace orrery::sql {
namespace {

bool IsJsonOrJsonb(Oid type) { return type == oid::kJson || type == oid::kJsonb; }

bool IsObjectForm(const SpecialForm& form) {
  return form.kind() == FormKind::kJsonObject || form.kind() == FormKind::kJsonObjectAgg;
}

Status DuplicateJsonKey(const SpecialForm& form, std::string_view quoted_key) {
  const bool shows_key = form.result.oid != oid::kJsonb && !quoted_key.empty();
  return {Code::kInvalidArgument, "22030",
          "duplicate JSON object key value" + (shows_key ? ": " + std::string(quoted_key) : "")};
}

Status NullJsonKey(const SpecialForm& form, size_t index) {
  if (form.result.oid != oid::kJsonb) return {Code::kInvalidArgument, "22004", "null value not allowed for object key"};
  return InvalidParameter(form.is_aggregate() ? "field name must not be null"
                                              : "argument " + std::to_string(index + 1) + ": key must not be null");
}

// With FORMAT JSON, a string is JSON text. Without it, the string becomes a JSON string.
Status AppendFormValue(const EvalContext& context, const FormArgument& argument, const Datum& value, std::string& out) {
  if (value.is_null() || argument.format == FormFormat::kNone || IsJsonOrJsonb(BaseTypeOf(argument.type.oid)))
    return AppendJson(context, argument.type.oid, value, out);
  ASSIGN_OR_RETURN(const std::string_view text, JsonTextOfString(argument, value));
  RETURN_IF_ERROR(JsonText::Parse(text, JsonText::Strings::kAsWritten).status());
  out += text;
  return OkStatus();
}

// The members of an array or object without the brackets. For WITH UNIQUE KEYS, it also has all keys, even those whose
// values are absent, each followed by a zero byte.
struct JsonMembers {
  std::string text;
  std::string keys;

  // `index` is that of the member's first argument.
  Status Add(const EvalContext& context, const SpecialForm& form, Args args, size_t index) {
    const bool is_object = IsObjectForm(form);
    std::string key;
    if (is_object) {
      if (args[index].is_null()) return NullJsonKey(form, index);
      ASSIGN_OR_RETURN(const std::string name, JsonKeyText(context, form.arguments[index].type.oid, args[index]));
      AppendJsonString(name, key);
      if (form.options.unique_keys) keys.append(key).push_back('\0');
      ++index;
    }
    const FormArgument& argument = form.arguments[index];
    if (args[index].is_null() && form.options.absent_on_null) return OkStatus();
    const bool breaks_line =
        form.kind() == FormKind::kJsonArrayAgg && !args[index].is_null() && IsJsonStructure(argument.type.oid);
    const size_t begin = text.size();
    if (!text.empty()) text += breaks_line ? ", \n " : ", ";
    if (is_object) text.append(key).append(" : ");
    const size_t value = text.size();
    RETURN_IF_ERROR(AppendFormValue(context, argument, args[index], text));
    // As in PostgreSQL, an object of the type jsonb omits JSON's null too.
    const bool omits_null = is_object && form.options.absent_on_null && form.result.oid == oid::kJsonb;
    if (omits_null && absl::StripAsciiWhitespace(absl::string_view(text).substr(value)) == "null") text.resize(begin);
    return OkStatus();
  }

  StatusOr<std::string> Finish(const SpecialForm& form) const {
    std::vector<std::string_view> sorted;
    for (std::string_view rest = keys; !rest.empty(); rest.remove_prefix(sorted.back().size() + 1))
      sorted.push_back(rest.substr(0, rest.find('\0')));
    SpendWork(keys.size());
    std::ranges::stable_sort(sorted);
    std::string_view twice;  // the first key that repeats an earlier one
    for (size_t i = 1; i < sorted.size(); ++i)
      if (sorted[i] == sorted[i - 1] && (twice.empty() || sorted[i].data() < twice.data())) twice = sorted[i];
    if (!twice.empty()) return DuplicateJsonKey(form, twice);
    if (!IsObjectForm(form)) return "[" + text + "]";
    return form.is_aggregate() ? "{ " + text + " }" : "{" + text + "}";
  }
};

Status SetFormResult(const EvalContext& context, Type type, std::string_view json, Datum* out) {
  if (type.oid == oid::kJson || type.oid == oid::kBytea) return SetText(json, out);
  ASSIGN_OR_RETURN(*out, ParseText(type, json, context.format));
  return OkStatus();
}

class JsonMembersAggregate : public Aggregate {
 public:
  size_t state_bytes() const override { return sizeof(State); }
  void Init(void* state) const override { new (state) State(); }
  void Destroy(void* state) const override { static_cast<State*>(state)->~State(); }
  bool skips_nulls() const override { return false; }

  Status Update(EvalContext& context, void* state, Args args) const override {
    State& own = *static_cast<State*>(state);
    if (own.form.empty()) own.form = args.back().as_bytes();
    return own.members.Add(context, FormOfArguments(args), args, 0);
  }

  Status Merge(EvalContext&, void* state, const void* other) const override {
    State& own = *static_cast<State*>(state);
    const State& added = *static_cast<const State*>(other);
    if (own.form.empty()) own.form = added.form;
    if (!own.members.text.empty() && !added.members.text.empty()) own.members.text += ", ";
    own.members.text += added.members.text;
    own.members.keys += added.members.keys;
    return OkStatus();
  }

  Status Final(EvalContext& context, const void* state, Datum* out) const override {
    const State& own = *static_cast<const State*>(state);
    *out = Datum();
    if (own.form.empty()) return OkStatus();
    const SpecialForm form = FormOfState(own);
    ASSIGN_OR_RETURN(const std::string json, own.members.Finish(form));
    return SetFormResult(context, form.result, json, out);
  }

  // A special form has no OID, so only the process that has encoded it loads such a state.
  void Save(const void* state, std::string& out) const override {
    const State& own = *static_cast<const State*>(state);
    for (const std::string* const part : {&own.form, &own.members.text, &own.members.keys}) {
      const size_t size = part->size();
      out.append(reinterpret_cast<const char*>(&size), sizeof(size)).append(*part);
    }
  }

  Status Load(std::string_view bytes, void* state) const override {
    State& own = *new (state) State();
    for (std::string* const part : {&own.form, &own.members.text, &own.members.keys}) {
      size_t size = 0;
      if (bytes.size() >= sizeof(size)) std::memcpy(&size, bytes.data(), sizeof(size));
      if (bytes.size() < sizeof(size) || size > bytes.size() - sizeof(size))
        return DataLossError("aggregate state: malformed");
      *part = bytes.substr(sizeof(size), size);
      bytes.remove_prefix(sizeof(size) + size);
    }
    return OkStatus();
  }

  size_t heap_bytes(const void* state) const override {
    const State& own = *static_cast<const State*>(state);
    return own.form.capacity() + own.members.text.capacity() + own.members.keys.capacity();
  }

 protected:
  struct State {
    std::string form;  // empty before the first row
    JsonMembers members;
  };

  virtual SpecialForm FormOfState(const State& state) const { return SpecialForm::Decode(state.form); }
};

// An aggregate such as json_agg_strict, whose name stands for the clauses. Its states may come from other nodes, so
// they contain no encoded form.
class NamedJsonAggregate final : public JsonMembersAggregate {
 public:
  explicit NamedJsonAggregate(std::string_view name) {
    const auto has = [&](std::string_view word) { return name.find(word) != std::string_view::npos; };
    form_.options = {.kind = has("_object_") ? FormKind::kJsonObjectAgg : FormKind::kJsonArrayAgg,
                     .absent_on_null = has("_strict"),
                     .unique_keys = has("_unique")};
    form_.result = {has("jsonb_") ? oid::kJsonb : oid::kJson};
  }

  Status Update(EvalContext& context, void* state, Args args) const override {
    if (context.argument_types.size() != args.size()) return InternalError("an aggregate of JSON without its types");
    State& own = *static_cast<State*>(state);
    own.form = "named";
    SpecialForm typed = form_;
    for (const Oid type : context.argument_types) typed.arguments.push_back({.type = {type}});
    return own.members.Add(context, typed, args, 0);
  }

 private:
  SpecialForm FormOfState(const State&) const override { return form_; }

  SpecialForm form_;
};

}  // namespace

StatusOr<std::string_view> JsonTextOfString(const FormArgument& argument, const Datum& value) {
  if (BaseTypeOf(argument.type.oid) == oid::kBytea) RETURN_IF_ERROR(CheckText(value.as_bytes()));
  return value.as_bytes();
}

Status EvaluateJsonConstructor(EvalContext& context, Args args, Datum* out) {
  const SpecialForm form = FormOfArguments(args);
  if (form.kind() == FormKind::kJsonObject || form.kind() == FormKind::kJsonArray) {
    JsonMembers members;
    for (size_t i = 0; i < form.arguments.size(); i += IsObjectForm(form) ? 2 : 1)
      RETURN_IF_ERROR(members.Add(context, form, args, i));
    ASSIGN_OR_RETURN(const std::string json, members.Finish(form));
    return SetFormResult(context, form.result, json, out);
  }
  *out = Datum();
  if (args[0].is_null()) return OkStatus();
  FormArgument argument = form.arguments[0];
  if (form.kind() != FormKind::kJsonScalar) argument.format = FormFormat::kJson;
  std::string json;
  RETURN_IF_ERROR(AppendFormValue(context, argument, args[0], json));
  if (form.options.unique_keys) {
    ASSIGN_OR_RETURN(const JsonText parsed, JsonText::Parse(json, JsonText::Strings::kUnescaped));
    if (!HasUniqueKeys(parsed)) return DuplicateJsonKey(form, "");
  }
  return SetFormResult(context, form.result, json, out);
}

std::unique_ptr<const Aggregate> NewNamedJsonAggregate(std::string_view name) {
  return std::make_unique<NamedJsonAggregate>(name);
}

const Aggregate& JsonFormAggregate() {
  static const JsonMembersAggregate kAggregate;
  return kAggregate;
}

}  // namespace orrery::sql
