#include "cache/protocol/float_text.h"

#include <array>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>

namespace orrery::cache {

// The largest number has 4,933 digits before its point.
constexpr size_t kTextBytesMax = 5120;

std::optional<long double> ParseFloat(std::string_view text) {
  if (text.empty() || text.size() >= kTextBytesMax) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text[0]))) return std::nullopt;
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const long double value = std::strtold(copy.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != copy.c_str() + copy.size() || is_out_of_range || std::isnan(value)) return std::nullopt;
  return value;
}

std::optional<double> ParseScore(std::string_view text) {
  if (text.empty() || text.size() >= kTextBytesMax || std::isspace(static_cast<unsigned char>(text[0])))
    return std::nullopt;
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const double value = std::strtod(copy.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != copy.c_str() + copy.size() || is_out_of_range || std::isnan(value)) return std::nullopt;
  return value;
}

std::string ScoreText(double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  std::array<char, 40> buffer{};
  const int size = std::snprintf(buffer.data(), buffer.size(), "%.17g", value);
  return {buffer.data(), size_t(size)};
}

std::string FloatText(long double value) {
  std::array<char, kTextBytesMax> buffer{};
  const int size = std::snprintf(buffer.data(), buffer.size(), "%.17Lf", value);
  std::string text(buffer.data(), size_t(size));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace orrery::cache
