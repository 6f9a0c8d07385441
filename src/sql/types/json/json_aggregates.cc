// json_agg, json_object_agg, jsonb_agg, jsonb_object_agg. The types of the arguments come with the context.
#include <new>

#include "sql/types/aggregates/aggregate_states.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/forms/form_evaluators.h"
#include "sql/types/json/json_output.h"

namespace orrery::sql {
namespace {

enum class JsonShape : uint8_t { kArray, kObject };

StatusOr<std::string> KeyOf(const EvalContext& context, std::span<const Datum> args) {
  if (args[0].is_null()) return InvalidParameter("field name must not be null");
  return JsonKeyText(context, context.argument_types[0], args[0]);
}

// The list without its brackets. Rows and arrays begin a line each.
struct JsonListState {
  bool any = false;
  std::string text;

  Status Add(const EvalContext& context, JsonShape shape, std::span<const Datum> args) {
    if (any) text += ", ";
    if (shape == JsonShape::kObject) {
      ASSIGN_OR_RETURN(const std::string key, KeyOf(context, args));
      AppendJsonString(key, text);
      text += " : ";
    } else if (any && !args[0].is_null() && IsJsonStructure(context.argument_types[0])) {
      text += "\n ";
    }
    any = true;
    return AppendJson(context, context.argument_types.back(), args.back(), text);
  }
  void Merge(const JsonListState& other) {
    if (any && other.any) text += ", ";
    any = any || other.any;
    text += other.text;
  }
  StatusOr<Datum> Result(JsonShape shape) const {
    return Datum::Bytes(shape == JsonShape::kObject ? "{ " + text + " }" : "[" + text + "]");
  }
  size_t heap_bytes() const { return text.capacity(); }
  std::string Save() const { return text; }
  Status Load(std::string_view bytes, JsonShape) {
    text = bytes;
    return OkStatus();
  }
};

// The list, begun.
struct JsonbListState {
  bool any = false;
  JsonbWriter writer;

  void Begin(JsonShape shape) {
    if (!any) shape == JsonShape::kObject ? writer.BeginObject() : writer.BeginArray();
    any = true;
  }
  Status Add(const EvalContext& context, JsonShape shape, std::span<const Datum> args) {
    Begin(shape);
    if (shape == JsonShape::kObject) {
      ASSIGN_OR_RETURN(const std::string key, KeyOf(context, args));
      writer.Key(key);
    }
    return WriteJsonb(context, context.argument_types.back(), args.back(), writer);
  }
  void AddAll(const Jsonb& list) {
    for (size_t i = 0; i < list.size(); ++i) {
      if (list.is_object()) writer.Key(list.key(i));
      writer.Value(list.is_object() ? list.value(i) : list.element(i));
    }
  }
  StatusOr<Datum> Result(JsonShape) const {
    JsonbWriter whole = writer;
    whole.End();
    return whole.Finish();
  }
  void Merge(const JsonbListState& other) {
    const auto list = other.any ? other.Result(JsonShape::kArray) : StatusOr<Datum>(Datum());
    if (!other.any || !list.ok()) return;
    Begin(Jsonb::Of(*list).is_object() ? JsonShape::kObject : JsonShape::kArray);
    AddAll(Jsonb::Of(*list));
  }
  size_t heap_bytes() const { return writer.heap_bytes(); }
  std::string Save() const {
    const auto list = Result(JsonShape::kArray);
    return list.ok() ? std::string(list->as_bytes()) : std::string();
  }
  Status Load(std::string_view bytes, JsonShape shape) {
    any = false;
    Begin(shape);
    AddAll(Jsonb::OfBytes(bytes));
    return OkStatus();
  }
};

template <class State>
class JsonAggregate final : public Aggregate {
 public:
  explicit JsonAggregate(JsonShape shape) : shape_(shape) {}

  size_t state_bytes() const override { return (sizeof(State) + 7) / 8 * 8; }
  void Init(void* state) const override { new (state) State(); }
  void Destroy(void* state) const override { Get(state).~State(); }
  bool skips_nulls() const override { return false; }
  Status Update(EvalContext& context, void* state, std::span<const Datum> args) const override {
    if (context.argument_types.size() != args.size()) return InternalError("an aggregate of JSON without its types");
    return Get(state).Add(context, shape_, args);
  }
  Status Merge(EvalContext&, void* state, const void* other) const override {
    Get(state).Merge(*static_cast<const State*>(other));
    return OkStatus();
  }
  Status Final(EvalContext&, const void* state, Datum* out) const override {
    *out = Datum();
    const State& list = *static_cast<const State*>(state);
    if (!list.any) return OkStatus();
    ASSIGN_OR_RETURN(*out, list.Result(shape_));
    return OkStatus();
  }
  void Save(const void* state, std::string& out) const override {
    const State& list = *static_cast<const State*>(state);
    out += char(list.any);
    if (list.any) out += list.Save();
  }
  Status Load(std::string_view bytes, void* state) const override {
    Init(state);
    if (bytes.empty()) return DataLossError("aggregate state: malformed");
    if (bytes[0] == 0) return OkStatus();
    RETURN_IF_ERROR(Get(state).Load(bytes.substr(1), shape_));
    Get(state).any = true;
    return OkStatus();
  }
  size_t heap_bytes(const void* state) const override { return static_cast<const State*>(state)->heap_bytes(); }

 private:
  static State& Get(void* state) { return *static_cast<State*>(state); }
  const JsonShape shape_;
};

}  // namespace

const Aggregate* MakeJsonAggregate(std::string_view name, std::vector<std::unique_ptr<const Aggregate>>& keep) {
  const JsonShape shape = name.ends_with("_object_agg") ? JsonShape::kObject : JsonShape::kArray;
  if (name == "json_agg" || name == "json_object_agg") {
    keep.push_back(std::make_unique<JsonAggregate<JsonListState>>(shape));
  } else if (name == "jsonb_agg" || name == "jsonb_object_agg") {
    keep.push_back(std::make_unique<JsonAggregate<JsonbListState>>(shape));
  } else if (name.ends_with("_strict") || name.ends_with("_unique")) {
    keep.push_back(NewNamedJsonAggregate(name));
  } else {
    return nullptr;
  }
  return keep.back().get();
}

}  // namespace orrery::sql
