// hashtext and its kin, whose values applications keep and compare: those of PostgreSQL, which hashes with Bob
// Jenkins' lookup3.
#include <array>
#include <bit>
#include <cmath>
#include <limits>
#include <optional>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/partition_hash.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/unicode.h"

namespace orrery::sql {
namespace {

class JenkinsHash {
 public:
  JenkinsHash(std::string_view bytes, uint64_t seed) {
    constexpr uint32_t kStart = 0x9E3779B9 + 3923095;
    a_ = b_ = c_ = kStart + uint32_t(bytes.size());
    if (seed != 0) {
      a_ += uint32_t(seed >> 32);
      b_ += uint32_t(seed);
      Mix();
    }
    for (; bytes.size() >= 12; bytes.remove_prefix(12)) {
      a_ += Word(bytes, 0);
      b_ += Word(bytes, 4);
      c_ += Word(bytes, 8);
      Mix();
    }
    a_ += Word(bytes, 0);
    b_ += Word(bytes, 4);
    c_ += Word(bytes, 8) << 8;  // the lowest byte belongs to the length
    Finish();
  }
  int32_t Short() const { return int32_t(c_); }
  int64_t Long() const { return int64_t(uint64_t(b_) << 32 | c_); }

 private:
  // Little-endian; bytes beyond the end are zero.
  static uint32_t Word(std::string_view bytes, size_t at) {
    uint32_t word = 0;
    for (size_t i = 0; i < 4 && at + i < bytes.size(); ++i) word |= uint32_t(uint8_t(bytes[at + i])) << (8 * i);
    return word;
  }
  static void Stir(uint32_t& x, uint32_t& y, uint32_t& z, int turn) {
    x -= z;
    x ^= std::rotl(z, turn);
    z += y;
  }
  void Mix() {
    Stir(a_, b_, c_, 4);
    Stir(b_, c_, a_, 6);
    Stir(c_, a_, b_, 8);
    Stir(a_, b_, c_, 16);
    Stir(b_, c_, a_, 19);
    Stir(c_, a_, b_, 4);
  }
  static void Settle(uint32_t& x, uint32_t y, int turn) {
    x ^= y;
    x -= std::rotl(y, turn);
  }
  void Finish() {
    Settle(c_, b_, 14);
    Settle(a_, c_, 11);
    Settle(b_, a_, 25);
    Settle(c_, b_, 16);
    Settle(a_, c_, 4);
    Settle(b_, a_, 14);
    Settle(c_, b_, 24);
  }

  uint32_t a_, b_, c_;
};

int32_t HashWord(uint32_t word) {
  char bytes[4];
  for (size_t i = 0; i < 4; ++i) bytes[i] = char(word >> (8 * i));
  return JenkinsHash({bytes, sizeof bytes}, 0).Short();
}

constexpr uint64_t kPartitionSeed = 0x7A5B22367996DCFD;

uint64_t SeededHash(std::string_view bytes) { return uint64_t(JenkinsHash(bytes, kPartitionSeed).Long()); }

uint64_t HashKeyInteger(const Datum& datum) {
  const int64_t value = datum.as_int();
  const auto high = uint32_t(uint64_t(value) >> 32);
  const uint32_t word = uint32_t(value) ^ (value >= 0 ? high : ~high);
  const char bytes[] = {char(word), char(word >> 8), char(word >> 16), char(word >> 24)};
  return SeededHash({bytes, sizeof bytes});
}

// The digits to base 10,000 and the weight of the first, which are both in the binary form.
uint64_t HashKeyNumeric(const Datum& value) {
  constexpr size_t kHeaderBytes = 8;
  constexpr uint8_t kNotFinite = 0xC0;
  std::string form;
  AppendBinary(oid::kNumeric, value, form);
  if (form.size() == kHeaderBytes) return kPartitionSeed - (uint8_t(form[4]) >= kNotFinite ? 0 : 1);
  for (size_t i = kHeaderBytes; i < form.size(); i += 2) std::swap(form[i], form[i + 1]);
  return SeededHash(std::string_view(form).substr(kHeaderBytes)) ^
         uint64_t(int16_t(uint8_t(form[2]) << 8 | uint8_t(form[3])));
}

// The family, the length of the mask and the address, which the binary form has among other bytes.
uint64_t HashKeyAddress(const Datum& value) {
  std::string form;
  AppendBinary(oid::kInet, value, form);
  return SeededHash(form.erase(2, 2));
}

uint64_t HashKeyFloat(const Datum& value) {
  if (value.as_float() == 0) return kPartitionSeed;
  const double number = std::isnan(value.as_float()) ? std::numeric_limits<double>::quiet_NaN() : value.as_float();
  const auto bytes = std::bit_cast<std::array<char, sizeof(number)>>(number);
  return SeededHash({bytes.data(), bytes.size()});
}

uint64_t HashKeyArray(const Datum& value);

using KeyHasher = uint64_t (*)(const Datum&);

KeyHasher KeyHasherOf(Oid type);

// For the types that nodes before cluster version 26 cannot hash.
KeyHasher LaterKeyHasherOf(Oid type) {
  if (const Oid element = ElementTypeOf(type); element != oid::kInvalid)
    return KeyHasherOf(element) != nullptr ? &HashKeyArray : nullptr;
  if (type == oid::kInet || type == oid::kCidr) return &HashKeyAddress;
  if (type == oid::kFloat4 || type == oid::kFloat8) return &HashKeyFloat;
  if (type == kCitext) return [](const Datum& value) { return SeededHash(ToLowerText(value.as_bytes())); };
  return nullptr;
}

KeyHasher KeyHasherOf(Oid type) {
  if (const KeyHasher later = LaterKeyHasherOf(BaseTypeOf(PlainType(type)))) return later;
  switch (RepresentedAs(PlainType(type))) {
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kOid:
    case oid::kDate:
    case oid::kTime:
    case oid::kTimestamp:
    case oid::kTimestamptz: return &HashKeyInteger;
    case oid::kBool: return [](const Datum& value) { return HashKeyInteger(Datum::Int(value.as_bool() ? 1 : 0)); };
    case oid::kNumeric: return &HashKeyNumeric;
    case oid::kText:
    case oid::kVarchar:
    case oid::kName:
    case oid::kBytea: return [](const Datum& value) { return SeededHash(value.as_bytes()); };
    case oid::kBpchar:
      return [](const Datum& value) {
        return SeededHash(value.as_bytes().substr(0, value.as_bytes().find_last_not_of(' ') + 1));
      };
    case oid::kUuid:
      return [](const Datum& value) {
        std::string bytes;
        AppendBinary(oid::kUuid, value, bytes);
        return SeededHash(bytes);
      };
    default: return nullptr;
  }
}

uint64_t HashKeyArray(const Datum& value) {
  const Array array = Array::Unpack(value);
  const KeyHasher hasher = KeyHasherOf(array.element);
  uint64_t hash = 1;
  for (const Datum& element : array.elements)
    hash = hash * 31 + (element.is_null() || hasher == nullptr ? 0 : hasher(element));
  return hash;
}

}  // namespace

bool HasPartitionHash(Oid type) { return KeyHasherOf(type) != nullptr; }
bool IsPartitionHashOfVersion26(Oid type) { return LaterKeyHasherOf(BaseTypeOf(type)) != nullptr; }

uint64_t PartitionHash(std::span<const Oid> types, std::span<const Datum> values) {
  constexpr uint64_t kIncrement = 0x49A0F4DD15E5A8E3;
  uint64_t hash = 0;
  for (size_t i = 0; i < values.size(); ++i)
    if (!values[i].is_null()) hash ^= KeyHasherOf(types[i])(values[i]) + kIncrement + (hash << 54) + (hash >> 7);
  return hash;
}

void RegisterHashFunctions(EvaluatorTable& table) {
  for (const char* symbol : {"hashtext", "hashname"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      *out = Datum::Int(JenkinsHash(a[0].as_bytes(), 0).Short());
      return OkStatus();
    });
  }
  table.Add("hashtextextended", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Int(JenkinsHash(a[0].as_bytes(), uint64_t(a[1].as_int())).Long());
    return OkStatus();
  });
  for (const char* symbol : {"hashint2", "hashint4", "hashoid"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      *out = Datum::Int(HashWord(uint32_t(a[0].as_int())));
      return OkStatus();
    });
  }
  // Equal to hashint4 for values that fit.
  table.Add("hashint8", [](EvalContext&, Args a, Datum* out) -> Status {
    const int64_t value = a[0].as_int();
    const auto high = uint32_t(uint64_t(value) >> 32);
    *out = Datum::Int(HashWord(uint32_t(value) ^ (value >= 0 ? high : ~high)));
    return OkStatus();
  });
}

}  // namespace orrery::sql
