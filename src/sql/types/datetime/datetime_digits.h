// Digits of dates, times and intervals.
#pragma once

#include <cstdint>
#include <string>

namespace orrery::sql {

inline void AppendDigits(int64_t value, size_t width, std::string& out) {
  const std::string digits = std::to_string(value);
  if (digits.size() < width) out.append(width - digits.size(), '0');
  out += digits;
}

// Seconds and their fraction, without zeros at its end.
inline void AppendSeconds(int64_t seconds, int64_t micros, size_t width, std::string& out) {
  AppendDigits(seconds, width, out);
  if (micros == 0) return;
  out += '.';
  AppendDigits(micros, 6, out);
  while (out.back() == '0') out.pop_back();
}

}  // namespace orrery::sql
