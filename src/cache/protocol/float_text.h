// Floating-point numbers as Redis reads and writes them. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace orrery::cache {

// As INCRBYFLOAT takes them: also with an exponent, in hexadecimal digits, or "inf"; no blanks.
std::optional<long double> ParseFloat(std::string_view text);
// As ZADD takes scores: what a double holds.
std::optional<double> ParseScore(std::string_view text);
// 17 digits, as Redis 7 answers them: 1.1000000000000001.
std::string ScoreText(double value);
// Up to 17 digits after the point, without zeros at the end.
std::string FloatText(long double value);

}  // namespace orrery::cache
