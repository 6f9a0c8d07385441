#include "sql/exec/columnar/loops.h"

#include <algorithm>
#include <cstring>

namespace orrery::sql::columnar {

namespace {

template <class Narrow>
[[gnu::always_inline]] inline void WidenAs(const void* in, int64_t base, const uint32_t* rows, std::span<int64_t> out) {
  const auto load = [&](size_t i) {
    Narrow value;
    std::memcpy(&value, static_cast<const char*>(in) + i * sizeof value, sizeof value);
    return int64_t(uint64_t(base) + value);
  };
  if (rows == nullptr) {
    for (size_t i = 0; i < out.size(); ++i) out[i] = load(i);
  } else {
    for (size_t i = 0; i < out.size(); ++i) out[i] = load(rows[i]);
  }
}

}  // namespace

ORRERY_VECTORIZED void CompareWords(const int64_t* a, const int64_t* b, unsigned orders, std::span<int64_t> out) {
  const int64_t less = (orders & kLess) != 0;
  const int64_t equal = (orders & kEqual) != 0;
  const int64_t greater = (orders & kGreater) != 0;
  for (size_t i = 0; i < out.size(); ++i) out[i] = a[i] < b[i] ? less : a[i] == b[i] ? equal : greater;
}

ORRERY_VECTORIZED void MarkEqualWords(const int64_t* a, int64_t value, std::span<int64_t> out) {
  for (size_t i = 0; i < out.size(); ++i) out[i] |= int64_t{a[i] == value};
}

ORRERY_VECTORIZED bool AddWords(const int64_t* a, const int64_t* b, std::span<int64_t> out) {
  int64_t overflow = 0;  // in its sign
  for (size_t i = 0; i < out.size(); ++i) {
    const auto sum = int64_t(uint64_t(a[i]) + uint64_t(b[i]));
    overflow |= (a[i] ^ sum) & (b[i] ^ sum);
    out[i] = sum;
  }
  return overflow >= 0;
}

ORRERY_VECTORIZED bool SubtractWords(const int64_t* a, const int64_t* b, std::span<int64_t> out) {
  int64_t overflow = 0;
  for (size_t i = 0; i < out.size(); ++i) {
    const auto difference = int64_t(uint64_t(a[i]) - uint64_t(b[i]));
    overflow |= (a[i] ^ b[i]) & (a[i] ^ difference);
    out[i] = difference;
  }
  return overflow >= 0;
}

bool MultiplyWords(const int64_t* a, const int64_t* b, std::span<int64_t> out) {
  bool overflow = false;
  for (size_t i = 0; i < out.size(); ++i) overflow |= __builtin_mul_overflow(a[i], b[i], &out[i]);
  return !overflow;
}

ORRERY_VECTORIZED void FillWords(int64_t value, std::span<int64_t> out) {
  for (int64_t& word : out) word = value;
}

ORRERY_VECTORIZED std::pair<int64_t, int64_t> BoundsOfWords(std::span<const int64_t> words) {
  int64_t min = INT64_MAX;
  int64_t max = INT64_MIN;
  for (const int64_t word : words) {
    min = std::min(min, word);
    max = std::max(max, word);
  }
  return {min, max};
}

ORRERY_VECTORIZED void WidenWords(const void* in, unsigned width, int64_t base, const uint32_t* rows,
                                  std::span<int64_t> out) {
  switch (width) {
    case 1: return WidenAs<uint8_t>(in, base, rows, out);
    case 2: return WidenAs<uint16_t>(in, base, rows, out);
    case 4: return WidenAs<uint32_t>(in, base, rows, out);
    default: return WidenAs<uint64_t>(in, base, rows, out);
  }
}

}  // namespace orrery::sql::columnar
