#include "sql/types/json/json_values.h"

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

std::string JsonAny::Json() const { return node_ ? std::string(text_->Written(*node_)) : JsonbToText(binary_); }

std::string JsonAny::Text() const {
  if (!is_string()) return Json();
  return std::string(node_ ? text_->String(*node_) : binary_.string());
}

std::vector<JsonAny> JsonAny::Elements() const {
  std::vector<JsonAny> out;
  if (!node_) {
    out.reserve(binary_.size());
    for (size_t i = 0; i < binary_.size(); ++i) out.emplace_back(binary_.element(i));
    return out;
  }
  const JsonNode* at = node_ + 1;
  for (uint32_t i = 0; i < node_->count; ++i) {
    out.emplace_back(*text_, *at);
    at = text_->nodes().data() + at->next;
  }
  return out;
}

std::vector<JsonAny::Pair> JsonAny::Pairs() const {
  std::vector<Pair> out;
  if (!node_) {
    out.reserve(binary_.size());
    for (size_t i = 0; i < binary_.size(); ++i) out.push_back({std::string(binary_.key(i)), JsonAny(binary_.value(i))});
    return out;
  }
  const JsonNode* at = node_ + 1;
  for (uint32_t i = 0; i < node_->count; ++i) {
    out.push_back({std::string(text_->String(*at)), JsonAny(*text_, at[1])});
    at = text_->nodes().data() + at[1].next;
  }
  return out;
}

std::optional<JsonAny> JsonAny::Find(std::string_view key) const {
  if (!node_) {
    const auto found = binary_.Find(key);
    return found ? std::optional<JsonAny>(JsonAny(*found)) : std::nullopt;
  }
  std::optional<JsonAny> found;  // the last of that name
  const JsonNode* at = node_ + 1;
  for (uint32_t i = 0; i < node_->count; ++i) {
    if (text_->String(*at) == key) found = JsonAny(*text_, at[1]);
    at = text_->nodes().data() + at[1].next;
  }
  return found;
}

namespace {

// Elements of nested arrays, which have to be as long as those beside them.
class JsonArrayReader {
 public:
  JsonArrayReader(EvalContext& context, Type element, std::string_view key)
      : context_(context), element_(element), key_(key) {}

  Status Read(const JsonAny& array, size_t level) {
    const std::vector<JsonAny> elements = array.Elements();
    if (lengths_.size() <= level) lengths_.push_back(int32_t(elements.size()));
    if (lengths_[level] != int32_t(elements.size())) return Malformed();
    if (elements.empty() && depth_ == 0) depth_ = level + 1;
    for (const JsonAny& element : elements) {
      const bool is_inner = element.is_array() && (depth_ == 0 || level + 1 < depth_);
      if (is_inner) {
        if (level + 1 >= Array::kDimensionsMax) {
          return {Code::kResourceExhausted, "54000", "number of array dimensions (7) exceeds the maximum allowed (6)"};
        }
        RETURN_IF_ERROR(Read(element, level + 1));
        continue;
      }
      if (depth_ == 0) depth_ = level + 1;
      if (depth_ != level + 1) return Expected(level + 1);
      ASSIGN_OR_RETURN(Datum value, FromJson(context_, element_, element, key_));
      values_.push_back(std::move(value));
    }
    return OkStatus();
  }

  Datum Result() {
    Array out;
    out.element = element_.oid;
    out.elements = std::move(values_);
    if (!out.elements.empty()) {
      for (const int32_t length : lengths_) out.dimensions.push_back({length, 1});
    }
    return out.Pack();
  }

  Status Expected(size_t level) const {
    const Status fault(Code::kInvalidArgument, "22P02", "expected JSON array");
    if (level == 0) return fault.WithHint("See the value of key \"" + std::string(key_) + "\".");
    return fault.WithHint("See the array element of key \"" + std::string(key_) + "\".");
  }

 private:
  static Status Malformed() {
    return Status(Code::kInvalidArgument, "22P02", "malformed JSON array")
        .WithDetail("Multidimensional arrays must have sub-arrays with matching dimensions.");
  }

  EvalContext& context_;
  const Type element_;
  const std::string_view key_;
  std::vector<int32_t> lengths_;  // by level
  size_t depth_ = 0;              // 0: not known yet
  std::vector<Datum> values_;
};

// The composite type that `type` is, or is a domain over; null for other types.
const UserType* CompositeBelow(Oid type) {
  const Oid base = BaseTypeOf(type);
  const UserType* const made = FindUserType(base);
  return made != nullptr && made->info.kind == 'c' && made->info.oid == base ? made : nullptr;
}

}  // namespace

StatusOr<Datum> RecordFromJson(EvalContext& context, const UserType& type, const Datum& base, const JsonAny& value) {
  std::vector<RowField> fields;
  if (!base.is_null()) fields = FieldsOf(base);
  for (size_t i = 0; i < type.fields.size(); ++i) {
    if (i >= fields.size()) fields.push_back({type.fields[i].type.oid, Datum()});
    fields[i].name.clear();
    if (type.fields[i].dropped) continue;
    const auto part = value.Find(type.fields[i].name);
    if (!part) continue;
    const UserType* const nested = part->is_object() ? CompositeBelow(type.fields[i].type.oid) : nullptr;
    ASSIGN_OR_RETURN(fields[i].value, nested != nullptr
                                          ? RecordFromJson(context, *nested, fields[i].value, *part)
                                          : FromJson(context, type.fields[i].type, *part, type.fields[i].name));
  }
  return PackFields(fields);
}

StatusOr<Datum> FromJson(EvalContext& context, Type type, const JsonAny& value, std::string_view key) {
  if (value.is_null()) return Datum();
  if (type.oid >= kFirstUserOid) {
    const UserType* const composite = value.is_object() ? CompositeBelow(type.oid) : nullptr;
    if (composite != nullptr) return RecordFromJson(context, *composite, Datum(), value);
    const UserType* const made = FindUserType(type.oid);
    if (made != nullptr && BaseTypeOf(type.oid) != type.oid) return FromJson(context, made->base, value, key);
  }
  if (type.oid == oid::kJsonb && value.is_binary()) return value.binary().ToDatum();
  if (type.oid == oid::kJson || type.oid == oid::kJsonb) return ParseText(type, value.Json(), context.format);
  if (const Oid element = ElementTypeOf(type.oid); element != oid::kInvalid && !value.is_string()) {
    JsonArrayReader reader(context, {element, type.typmod}, key);
    if (!value.is_array()) return reader.Expected(0);
    RETURN_IF_ERROR(reader.Read(value, 0));
    return reader.Result();
  }
  return ParseText(type, value.Text(), context.format);
}

}  // namespace orrery::sql
