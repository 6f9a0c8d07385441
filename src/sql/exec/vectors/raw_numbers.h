// The numbers within centroids and codes, which are stored little-endian and unaligned. Pure functions.
#pragma once

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cstring>
#include <string>

namespace orrery::sql::raw_numbers {

static_assert(std::endian::native == std::endian::little);

template <class T>
T Load(const char* array, size_t position) {
  T value = 0;
  std::memcpy(&value, array + position * sizeof(T), sizeof(T));
  return value;
}

template <class T>
void Append(T value, std::string& out) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

inline float Saturated(double value) { return float(std::clamp<double>(value, -FLT_MAX, FLT_MAX)); }

}  // namespace orrery::sql::raw_numbers
