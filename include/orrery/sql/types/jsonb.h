// jsonb: values in the binary form that a Datum and a row hold (docs/formats/jsonb.md). Objects have their keys sorted,
// by length and then by bytes, each once. A key or an element is found without reading the rest.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/json_text.h"

namespace orrery::sql {

enum class JsonKind : uint8_t { kNull, kString, kNumber, kFalse, kTrue, kArray, kObject };

// A value, or one within another. It borrows its bytes. Those of a disk may be anything: what does not hold together
// reads as null, and nothing is read outside of them. Invariant: depth() is less than that of the value around it.
class Jsonb {
 public:
  Jsonb() = default;  // null
  Jsonb(JsonKind kind, std::string_view bytes);
  // `value` must outlive it, where it is.
  static Jsonb Of(const Datum& value) { return OfBytes(value.as_bytes()); }
  static Jsonb OfBytes(std::string_view bytes);

  JsonKind kind() const { return kind_; }
  bool is_array() const { return kind_ == JsonKind::kArray; }
  bool is_object() const { return kind_ == JsonKind::kObject; }
  bool is_scalar() const { return kind_ < JsonKind::kArray; }
  bool is_null() const { return kind_ == JsonKind::kNull; }
  std::string_view bytes() const { return bytes_; }
  Datum ToDatum() const;                              // of it alone
  std::string_view string() const { return bytes_; }  // requires kString
  std::string_view number() const;                    // requires kNumber; a packed numeric
  size_t depth() const;                               // 0 of a scalar

  // Elements of an array, pairs of an object; 0 of a scalar.
  size_t size() const { return count_; }
  Jsonb element(size_t i) const;
  std::string_view key(size_t i) const;
  Jsonb value(size_t i) const;
  std::optional<Jsonb> Find(std::string_view key) const;

 private:
  uint32_t Word(size_t at) const;
  Jsonb Part(size_t begin, uint32_t end_and_kind) const;

  JsonKind kind_ = JsonKind::kNull;
  uint32_t count_ = 0;
  uint32_t table_ = 0;  // where the table of the parts begins; they stand before it
  std::string_view bytes_;
};

// Makes a value from its parts, in their order: Begin…, for objects Key before each value, End. What went wrong says
// Finish alone. Of equal keys the last one counts.
class JsonbWriter {
 public:
  void Null() { Scalar(JsonKind::kNull, ""); }
  void Bool(bool value) { Scalar(value ? JsonKind::kTrue : JsonKind::kFalse, ""); }
  void Number(std::string_view packed) { Scalar(JsonKind::kNumber, packed); }
  void Int(int64_t value);
  void String(std::string_view text) { Scalar(JsonKind::kString, text); }
  void Value(const Jsonb& value);  // as it is
  void BeginArray() { Begin(JsonKind::kArray); }
  void BeginObject() { Begin(JsonKind::kObject); }
  void Key(std::string_view key);
  void End();
  // 54001: too deep; 54000: too large. Requires one whole value.
  StatusOr<Datum> Finish();
  size_t heap_bytes() const { return out_.capacity() + parts_.capacity() * sizeof(Part); }

 private:
  struct Part {
    uint32_t key = 0;  // where it begins
    uint32_t begin = 0;
    uint32_t end_and_kind = 0;
  };
  struct Open {
    JsonKind kind = JsonKind::kArray;
    size_t begin = 0;  // in `out_`
    size_t first_part = 0;
    size_t depth = 1;
    uint32_t key = 0;
  };
  void Scalar(JsonKind kind, std::string_view bytes);
  void Begin(JsonKind kind);
  void Add(JsonKind kind, size_t begin, size_t depth);
  void SortParts(size_t first);

  std::string out_;
  std::vector<Open> open_;
  std::vector<Part> parts_;  // of all that are open
  JsonKind root_ = JsonKind::kNull;
  Status fault_;
};

// The value that the text means: 22P02, or 22003 for numbers beyond numeric.
StatusOr<Datum> ParseJsonb(std::string_view text);
Status WriteJson(const JsonText& text, JsonbWriter& out);

enum class JsonLayout : uint8_t { kLine, kPretty };
void AppendJsonb(const Jsonb& value, std::string& out, JsonLayout layout = JsonLayout::kLine);
std::string JsonbToText(const Jsonb& value);

// PostgreSQL's order (jsonb_cmp): objects, arrays, booleans, numbers, strings, null, from the greatest; more parts
// above fewer ones. An empty array alone is below all.
std::strong_ordering CompareJsonb(const Jsonb& a, const Jsonb& b);
// Equal values, equal hashes.
uint64_t HashJsonb(const Jsonb& value, uint64_t seed);
// The form for keys (docs/formats/rows.md), without its marker, and back. False if malformed.
void AppendJsonbKey(const Jsonb& value, std::string& out, uint8_t mask);
bool ReadJsonbKey(std::string_view& in, uint8_t mask, Datum& out);
bool JsonbKeyIsExact(const Jsonb& value);  // KeyIsExact

// UPDATE t SET column['key'][1] = value: (column, value, subscripts…), each of type text or int4.
const Function& JsonbSubscriptAssignment();

}  // namespace orrery::sql
