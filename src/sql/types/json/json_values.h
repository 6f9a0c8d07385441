// JsonAny: a value within json or jsonb, for what does the same to both. It borrows the bytes, and the JsonText.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/type.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

class JsonAny {
 public:
  JsonAny(const JsonText& text, const JsonNode& node) : text_(&text), node_(&node) {}
  explicit JsonAny(const Jsonb& value) : binary_(value) {}

  bool is_null() const { return node_ ? node_->kind == JsonNode::Kind::kNull : binary_.is_null(); }
  bool is_string() const {
    return node_ ? node_->kind == JsonNode::Kind::kString : binary_.kind() == JsonKind::kString;
  }
  bool is_array() const { return node_ ? node_->kind == JsonNode::Kind::kArray : binary_.is_array(); }
  bool is_object() const { return node_ ? node_->kind == JsonNode::Kind::kObject : binary_.is_object(); }
  bool is_binary() const { return node_ == nullptr; }
  const Jsonb& binary() const { return binary_; }

  // As JSON; and as text: a string without its quotes.
  std::string Json() const;
  std::string Text() const;
  // In its own form: of type json or jsonb.
  Datum ToDatum() const { return node_ ? Datum::Bytes(Json()) : binary_.ToDatum(); }

  std::vector<JsonAny> Elements() const;
  struct Pair;
  std::vector<Pair> Pairs() const;  // json: as written, equal keys too
  std::optional<JsonAny> Find(std::string_view key) const;

 private:
  const JsonText* text_ = nullptr;
  const JsonNode* node_ = nullptr;  // null: `binary_` is the value
  Jsonb binary_;
};
struct JsonAny::Pair {
  std::string key;
  JsonAny value;
};

// The value as one of an SQL type, as json_populate_record has it. `key` is named in errors.
StatusOr<Datum> FromJson(EvalContext& context, Type type, const JsonAny& value, std::string_view key);

// A row of a composite type from an object: a field that has no key keeps what it has in `base`, which may be NULL.
StatusOr<Datum> RecordFromJson(EvalContext& context, const UserType& type, const Datum& base, const JsonAny& value);

}  // namespace orrery::sql
