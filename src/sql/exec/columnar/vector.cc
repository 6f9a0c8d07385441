#include "sql/exec/columnar/vector.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "sql/exec/columnar/loops.h"

namespace orrery::sql::columnar {
namespace {

constexpr auto kPowersOfTen = [] {
  std::array<int64_t, kDecimalScaleMax + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

// Packed numerics (docs/formats/rows.md): sign and display scale, weight, base-10000 digits; 16 bits each.
constexpr uint16_t kNegativeBit = 1 << 14;

bool TryAppendDecimal(Vector& to, const Datum& numeric) {
  int64_t value = 0;
  unsigned scale = 0;
  if (!ReadDecimal(numeric.as_packed_numeric(), value, scale)) return false;
  if (scale > to.scale) {
    const VectorPtr wider = Rescaled(to, scale);
    if (!wider) return false;
    to = *wider;
  }
  if (__builtin_mul_overflow(value, kPowersOfTen[to.scale - scale], &value)) return false;
  to.Push(value, uint8_t(to.scale - scale));
  return true;
}

Form FormOf(const Datum& value) {
  switch (value.kind()) {
    case Datum::Kind::kNull: return Form::kNull;
    case Datum::Kind::kBool: return Form::kBool;
    case Datum::Kind::kInt: return Form::kInt;
    case Datum::Kind::kFloat: return Form::kFloat;
    case Datum::Kind::kNumeric: return Form::kDecimal;
    default: return Form::kDatum;
  }
}

void EncodeByDictionary(Vector& vector) {
  absl::flat_hash_map<std::string_view, int64_t> codes;
  Vector dictionary{.form = Form::kDatum};
  Buffer<int64_t> words(vector.size(), 0);
  for (size_t i = 0; i < words.size(); ++i) {
    const Datum& value = vector.datums[i];
    if (value.is_null()) continue;
    if (value.kind() != Datum::Kind::kBytes || codes.size() >= kSmallDictionary) return;
    const auto [code, is_new] = codes.try_emplace(value.as_bytes(), int64_t(codes.size()));
    if (is_new) dictionary.Append(value);
    words[i] = code->second;
  }
  vector = {.form = Form::kCoded,
            .words = std::move(words),
            .tags = std::move(vector.tags),
            .dictionary = Share(std::move(dictionary))};
}

}  // namespace

bool ReadDecimal(std::string_view packed, int64_t& value, unsigned& scale) {
  const auto field = [&](size_t i) {
    uint16_t bits = 0;
    std::memcpy(&bits, packed.data() + 2 * i, 2);
    return bits;
  };
  scale = field(0) & ~unsigned{kNegativeBit};
  value = 0;
  if (scale > kDecimalScaleMax) return false;
  for (size_t i = 2; i < packed.size() / 2; ++i) {
    const int exponent = 4 * (int16_t(field(1)) + 2 - int(i)) + int(scale);
    if (exponent < -3 || exponent > 14) return false;
    // Constant divisors are much faster.
    const uint32_t digit = field(i);
    value += exponent >= 0    ? digit * kPowersOfTen[size_t(exponent)]
             : exponent == -1 ? digit / 10
             : exponent == -2 ? digit / 100
                              : digit / 1000;
  }
  if ((field(0) & kNegativeBit) != 0) value = -value;
  return true;
}

Datum DecimalDatum(__int128 value, unsigned scale, unsigned display_scale) {
  std::array<uint16_t, 14> fields{};
  size_t begin = fields.size();
  size_t end = fields.size();
  __uint128_t rest = value < 0 ? -__uint128_t(value) : __uint128_t(value);
  const auto take = [&rest](uint64_t base) {
    const __uint128_t before = std::exchange(rest, rest >> 64 == 0 ? uint64_t(rest) / base : rest / base);
    return uint16_t((before - rest * base) * (10000 / base));
  };
  if (scale % 4 != 0) fields[--begin] = scale % 4 == 1 ? take(10) : scale % 4 == 2 ? take(100) : take(1000);
  while (rest != 0) fields[--begin] = take(10000);
  const auto weight = uint16_t(end - begin - 1 - (scale + 3) / 4);
  while (end > begin && fields[end - 1] == 0) --end;
  if (value != 0) fields[--begin] = weight;
  fields[--begin] = uint16_t(display_scale | (value < 0 ? kNegativeBit : 0));
  return Datum::PackedNumeric({reinterpret_cast<const char*>(&fields[begin]), 2 * (end - begin)});
}

Datum Vector::Convert(size_t i) const {
  if (IsNull(i)) return {};
  switch (form) {
    case Form::kNull: return {};
    case Form::kBool: return Datum::Bool(words[i] != 0);
    case Form::kInt: return Datum::Int(words[i]);
    case Form::kFloat: return Datum::Float(std::bit_cast<double>(words[i]));
    case Form::kDecimal: return DecimalDatum(words[i], scale, scale - tag(i));
    default: return Stored(i);
  }
}

uint64_t Vector::bytes() const {
  return sizeof(Vector) + words.size() * 8 + tags.size() + offsets.size() + datums.size() * sizeof(Datum) + heap_bytes;
}

void Vector::AppendNumeric(std::string_view packed) {
  int64_t value = 0;
  unsigned own_scale = 0;
  if (form == Form::kDecimal && ReadDecimal(packed, value, own_scale) && own_scale == scale) return Push(value, 0);
  AppendAny(Datum::BorrowedNumeric(packed));
}

void Vector::AppendAny(const Datum& value) {
  if (form != Form::kDatum) {
    const Form wanted = FormOf(value);
    if (wanted == Form::kNull) return Push(0, kNullTag);
    if (form == Form::kNull && wanted != Form::kDatum) form = wanted;
    if (form == wanted && form == Form::kBool) return Push(value.as_bool(), 0);
    if (form == wanted && form == Form::kInt) return Push(value.as_int(), 0);
    if (form == wanted && form == Form::kFloat) return Push(std::bit_cast<int64_t>(value.as_float()), 0);
    if (form == wanted && TryAppendDecimal(*this, value)) return;
    const Vector before = std::exchange(*this, {.form = Form::kDatum});
    datums.reserve(before.words.capacity());
    AppendAll(before);
  }
  if (value.is_null() || !tags.empty()) {
    tags.resize(datums.size());
    tags.push_back(value.is_null() ? kNullTag : 0);
  }
  heap_bytes += datums.emplace_back(value.Owned()).heap_bytes();
}

void Vector::AppendAll(const Vector& from) {
  if (form == Form::kNull && !from.has_datums()) {
    form = from.form;
    scale = from.scale;
  }
  if (form == Form::kDecimal && from.form == Form::kDecimal && scale != from.scale) {
    if (const VectorPtr wider = scale < from.scale ? Rescaled(*this, from.scale) : Rescaled(from, scale)) {
      if (scale > from.scale) return AppendAll(*wider);
      *this = *wider;
    }
  }
  if (!HasWordsLike(from)) {
    for (size_t i = 0; i < from.size(); ++i) AppendAny(from.At(i));
    return;
  }
  if (!tags.empty() || !from.tags.empty()) {
    tags.resize(size() + from.size());
    std::ranges::copy(from.tags, tags.begin() + ptrdiff_t(size()));
  }
  words.resize(words.size() + from.size());
  std::copy_backward(from.words.begin(), from.words.end(), words.end());
}

std::shared_ptr<Vector> NewVector(Form form, size_t size) {
  return std::make_shared<Vector>(Vector{.form = form, .words = Buffer<int64_t>(size)});
}

VectorPtr Repeat(const Datum& value, size_t size) {
  Vector one;
  one.Append(value);
  const auto out = NewVector(one.has_datums() ? Form::kCoded : one.form, size);
  out->scale = one.scale;
  FillWords(one.has_datums() ? 0 : one.words[0], out->words);
  if (value.is_null()) out->tags.assign(size, kNullTag);
  if (one.has_datums()) out->dictionary = Share(std::move(one));
  return out;
}

VectorPtr Gather(const VectorPtr& from, size_t offset, const uint32_t* rows, size_t size) {
  if (rows == nullptr && from->width == 0 && size == from->size()) return from;
  const auto out = NewVector(from->has_datums() ? Form::kCoded : from->form, size);
  out->scale = from->scale;
  out->dictionary = from->form == Form::kDatum ? from : from->dictionary;
  if (from->form == Form::kDatum) {
    for (size_t i = 0; i < size; ++i) out->words[i] = int64_t(offset + (rows != nullptr ? rows[i] : i));
  } else if (from->width == 0) {
    WidenWords(from->words.data() + offset, 8, 0, rows, out->words);
  } else {
    WidenWords(from->offsets.data() + offset * from->width, from->width, from->bounds.first, rows, out->words);
  }
  if (from->tags.empty()) return out;
  out->tags.resize(size);
  const uint8_t* const tags = from->tags.data() + offset;
  uint8_t* const taken = out->tags.data();
  uint8_t any = 0;
  for (size_t i = 0; i < size; ++i) any |= taken[i] = tags[rows != nullptr ? rows[i] : i];
  if (any == 0) out->tags.clear();
  return out;
}

VectorPtr Pack(Vector vector) {
  static_assert(std::endian::native == std::endian::little);
  if (vector.form == Form::kDatum) EncodeByDictionary(vector);
  if (vector.form == Form::kDatum) return Share(std::move(vector));
  vector.bounds = BoundsOf(vector);
  const uint64_t range = uint64_t(vector.bounds.second) - uint64_t(vector.bounds.first);
  vector.width = uint8_t(std::bit_ceil((unsigned(std::bit_width(range)) + 7) / 8));
  vector.offsets.resize(vector.size() * vector.width + 8);
  for (size_t i = 0; i < vector.tags.size(); ++i)
    if (vector.tags[i] == kNullTag) vector.words[i] = vector.bounds.first;
  const auto base = uint64_t(vector.bounds.first);
  const size_t width = vector.width;
  for (uint8_t* to = vector.offsets.data(); const int64_t word : vector.words) {
    const uint64_t offset = uint64_t(word) - base;
    std::memcpy(std::exchange(to, to + width), &offset, 8);
  }
  vector.words = Buffer<int64_t>();
  return Share(std::move(vector));
}

VectorPtr Rescaled(const Vector& decimals, unsigned scale) {
  const auto out = NewVector(Form::kDecimal, decimals.size());
  const unsigned shift = scale - decimals.scale;
  out->scale = uint8_t(scale);
  FillWords(kPowersOfTen[shift], out->words);
  if (!MultiplyWords(decimals.words.data(), out->words.data(), out->words)) return nullptr;
  out->tags = decimals.tags;
  out->tags.resize(out->size());
  for (uint8_t& tag : out->tags) tag = tag == kNullTag ? tag : uint8_t(tag + shift);
  return out;
}

std::pair<int64_t, int64_t> BoundsOf(const Vector& vector) {
  if (vector.tags.empty()) return BoundsOfWords(vector.words);
  std::pair<int64_t, int64_t> bounds{INT64_MAX, INT64_MIN};
  for (size_t i = 0; i < vector.size(); ++i) {
    if (!vector.IsNull(i)) bounds = {std::min(bounds.first, vector.words[i]), std::max(bounds.second, vector.words[i])};
  }
  return bounds;
}

std::optional<Repetitions> FindRepetitions(std::span<const VectorPtr> columns, size_t size) {
  const uint64_t codes_max = 2 * size;
  Repetitions out{{}, Selection(size, 0)};
  uint32_t* const codes = out.first_of.data();
  uint32_t count = 1;
  for (const VectorPtr& column : columns) {
    if (column->form == Form::kDatum) return std::nullopt;
    const auto [min, max] = BoundsOf(*column);
    const uint64_t range = uint64_t(max) - uint64_t(min);
    const uint64_t values = range + (column->tags.empty() ? 1 : 2);
    if (range > codes_max || count * values > codes_max) return std::nullopt;
    const int64_t* const words = column->words.data();
    if (column->tags.empty()) {
      for (size_t i = 0; i < size; ++i) codes[i] += count * uint32_t(words[i] - min);
    } else {
      for (size_t i = 0; i < size; ++i) codes[i] += column->IsNull(i) ? 0 : count * uint32_t(words[i] - min + 1);
    }
    count *= uint32_t(values);
  }
  Selection positions(count, UINT32_MAX);
  for (uint32_t i = 0; i < size; ++i) {
    uint32_t& position = positions[codes[i]];
    if (position == UINT32_MAX) {
      position = uint32_t(out.firsts.size());
      out.firsts.push_back(i);
    }
    codes[i] = position;
  }
  return out;
}

}  // namespace orrery::sql::columnar
