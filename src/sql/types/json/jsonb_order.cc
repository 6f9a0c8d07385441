// Order, hash and key form of jsonb.
#include "orrery/base/hash.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/types/jsonb.h"
#include "sql/types/numeric/numeric_packed.h"

namespace orrery::sql {
namespace {

bool IsEmptyArray(const Jsonb& value) { return value.is_array() && value.size() == 0; }

std::strong_ordering CompareJsonParts(const Jsonb& a, const Jsonb& b) {
  if (a.kind() != b.kind()) return a.kind() <=> b.kind();
  if (a.kind() == JsonKind::kString) return a.string().compare(b.string()) <=> 0;
  if (a.kind() == JsonKind::kNumber) return ComparePacked(a.number(), b.number());
  if (a.size() != b.size()) return a.size() <=> b.size();
  for (size_t i = 0; i < a.size(); ++i) {
    if (a.is_object()) {
      if (const auto order = a.key(i).compare(b.key(i)) <=> 0; order != 0) return order;
    }
    const auto order =
        a.is_object() ? CompareJsonParts(a.value(i), b.value(i)) : CompareJsonParts(a.element(i), b.element(i));
    if (order != 0) return order;
  }
  return std::strong_ordering::equal;
}

// The first byte of a value in a key; an empty array that is the whole comes before all others.
constexpr uint8_t kEmptyWhole = 1;
constexpr uint8_t kFirstKind = 2;

ordered::Direction DirectionOf(uint8_t mask) {
  return mask == 0 ? ordered::Direction::kAscending : ordered::Direction::kDescending;
}

void AppendKeyPart(const Jsonb& value, std::string& out, uint8_t mask) {
  const ordered::Direction direction = DirectionOf(mask);
  out += char((uint8_t(value.kind()) + kFirstKind) ^ mask);
  if (value.kind() == JsonKind::kString) ordered::AppendBytes(out, value.string(), direction);
  if (value.kind() == JsonKind::kNumber) AppendNumericKey(out, value.number(), mask);
  if (value.is_scalar()) return;
  ordered::AppendUint(out, value.size(), direction);
  for (size_t i = 0; i < value.size(); ++i) {
    if (value.is_object()) ordered::AppendBytes(out, value.key(i), direction);
    AppendKeyPart(value.is_object() ? value.value(i) : value.element(i), out, mask);
  }
}

bool ReadKeyPart(std::string_view& in, uint8_t mask, size_t depth, JsonbWriter& out) {
  const ordered::Direction direction = DirectionOf(mask);
  if (in.empty() || depth > kJsonDepthMax) return false;
  const auto kind = uint8_t(uint8_t(in.front()) ^ mask);
  in.remove_prefix(1);
  if (kind < kFirstKind || kind > uint8_t(JsonKind::kObject) + kFirstKind) return false;
  std::string bytes;
  switch (JsonKind(kind - kFirstKind)) {
    case JsonKind::kNull: out.Null(); return true;
    case JsonKind::kFalse: out.Bool(false); return true;
    case JsonKind::kTrue: out.Bool(true); return true;
    case JsonKind::kString:
      if (!ordered::ReadBytes(in, bytes, direction)) return false;
      out.String(bytes);
      return true;
    case JsonKind::kNumber:
      if (!ReadNumericKey(in, bytes, mask)) return false;
      out.Number(bytes);
      return true;
    case JsonKind::kArray:
    case JsonKind::kObject: break;
  }
  const bool is_object = JsonKind(kind - kFirstKind) == JsonKind::kObject;
  uint64_t count = 0;
  if (!ordered::ReadUint(in, count, direction) || count > in.size()) return false;
  is_object ? out.BeginObject() : out.BeginArray();
  for (uint64_t i = 0; i < count; ++i) {
    if (is_object) {
      if (!ordered::ReadBytes(in, bytes, direction)) return false;
      out.Key(bytes);
    }
    if (!ReadKeyPart(in, mask, depth + 1, out)) return false;
  }
  out.End();
  return true;
}

}  // namespace

std::strong_ordering CompareJsonb(const Jsonb& a, const Jsonb& b) {
  if (IsEmptyArray(a) != IsEmptyArray(b)) {
    return IsEmptyArray(a) ? std::strong_ordering::less : std::strong_ordering::greater;
  }
  return CompareJsonParts(a, b);
}

// Inverted indexes store it (docs/formats/rows.md).
uint64_t HashJsonb(const Jsonb& value, uint64_t seed) {
  const char kind = char(value.kind());
  uint64_t hash = Hash64(std::string_view(&kind, 1), seed);
  if (value.kind() == JsonKind::kString) return Hash64(value.string(), hash);
  if (value.kind() == JsonKind::kNumber) return Hash64(PackedWithoutScale(value.number()), hash);
  for (size_t i = 0; i < value.size(); ++i) {
    if (value.is_object()) hash = Hash64(value.key(i), hash);
    hash = HashJsonb(value.is_object() ? value.value(i) : value.element(i), hash);
  }
  return hash;
}

void AppendJsonbKey(const Jsonb& value, std::string& out, uint8_t mask) {
  if (IsEmptyArray(value)) out += char(kEmptyWhole ^ mask);
  else AppendKeyPart(value, out, mask);
}

bool ReadJsonbKey(std::string_view& in, uint8_t mask, Datum& out) {
  JsonbWriter writer;
  if (!in.empty() && uint8_t(uint8_t(in.front()) ^ mask) == kEmptyWhole) {
    in.remove_prefix(1);
    writer.BeginArray();
    writer.End();
  } else if (!ReadKeyPart(in, mask, 1, writer)) {
    return false;
  }
  auto value = writer.Finish();
  if (!value.ok()) return false;
  out = std::move(*value);
  return true;
}

bool JsonbKeyIsExact(const Jsonb& value) {
  if (value.kind() == JsonKind::kNumber) {
    const uint16_t head = PackedHead(value.number());
    return head >= kPackedSpecial || (head & kPackedScaleMask) == PackedMinScale(value.number());
  }
  for (size_t i = 0; i < value.size(); ++i) {
    if (!JsonbKeyIsExact(value.is_object() ? value.value(i) : value.element(i))) return false;
  }
  return true;
}

}  // namespace orrery::sql
