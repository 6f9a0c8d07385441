#include "sql/types/numeric/numeric_fixed.h"

#include <array>
#include <bit>
#include <cmath>
#include <utility>

#include "sql/types/numeric/numeric_packed.h"

namespace orrery::sql {
namespace {

using Uint128 = unsigned __int128;

constexpr int kFractionBits = 124;  // of numbers below 8
constexpr Uint128 kOne = Uint128(1) << kFractionBits;
constexpr int kLogBits = 104;       // of logarithms, which may be large
constexpr int kArgumentBits = 110;  // of exponents
constexpr int kScaleMax = 26;
constexpr int kTermsMax = 33;

constexpr Uint128 Make(uint64_t high, uint64_t low) { return Uint128(high) << 64 | low; }
constexpr Uint128 kLn2 = Make(0xb17217f7d1, 0xcf79abc9e3b39804);              // in kLogBits
constexpr Uint128 kLn10000 = Make(0x935d8dddaaa, 0x8ac16ea56d62b82d);         // in kLogBits
constexpr Uint128 kLn2OfArgument = Make(0x2c5c85fdf473, 0xde6af278ece600fd);  // in kArgumentBits

// 1/1, 1/3, 1/5 …
constexpr auto kOddReciprocals = [] {
  std::array<Uint128, kTermsMax> out{};
  for (size_t i = 0; i < out.size(); ++i) out[i] = kOne / (2 * i + 1);
  return out;
}();
// 1/0!, 1/1!, 1/2! …
constexpr auto kFactorialReciprocals = [] {
  std::array<Uint128, kTermsMax> out{kOne};
  for (size_t i = 1; i < out.size(); ++i) out[i] = out[i - 1] / i;
  return out;
}();
constexpr auto kTenTo = [] {
  std::array<Uint128, 39> out{1};
  for (size_t i = 1; i < out.size(); ++i) out[i] = out[i - 1] * 10;
  return out;
}();

struct Product {
  Uint128 high;
  Uint128 low;
};

Product Multiply(Uint128 a, Uint128 b) {
  const auto low_of = [](Uint128 v) { return uint64_t(v); };
  const auto high_of = [](Uint128 v) { return uint64_t(v >> 64); };
  const Uint128 low = Uint128(low_of(a)) * low_of(b);
  const Uint128 cross = Uint128(low_of(a)) * high_of(b) + high_of(low);
  const Uint128 other = Uint128(high_of(a)) * low_of(b) + low_of(cross);
  return {Uint128(high_of(a)) * high_of(b) + high_of(cross) + high_of(other), other << 64 | low_of(low)};
}

// Of numbers in kFractionBits.
Uint128 MultiplyFractions(Uint128 a, Uint128 b) {
  const Product p = Multiply(a, b);
  return p.high << (128 - kFractionBits) | p.low >> kFractionBits;
}

// `bits` bits behind the point of rest / divisor. Precondition: rest < divisor < 2^127.
Uint128 DivideRest(Uint128 rest, Uint128 divisor, int bits) {
  Uint128 quotient = 0;
  for (int i = 0; i < bits; ++i) {
    rest <<= 1;
    const bool fits = rest >= divisor;
    rest -= divisor & (Uint128(0) - Uint128(fits));
    quotient = quotient << 1 | Uint128(fits);
  }
  return quotient;
}

// |n| = value · 10000^exponent. False if it has more than 32 digits.
bool ReadDigits(const Numeric& n, Uint128& value, int& exponent) {
  constexpr size_t kGroupsMax = 8;
  if (n.digits().size() > kGroupsMax) return false;
  value = 0;
  for (const int16_t group : n.digits()) value = value * kNumericBase + Uint128(group);
  exponent = n.is_zero() ? 0 : n.weight() - int(n.digits().size()) + 1;
  return true;
}

Numeric FromUint128(bool negative, Uint128 value, int scale) {
  const int groups = (scale + kNumericBaseDigits - 1) / kNumericBaseDigits;  // after the point
  const int pad = groups * kNumericBaseDigits - scale;
  std::vector<int16_t> digits;
  digits.reserve(12);
  // The last group ends where the scale does.
  const auto cut = uint64_t(kTenTo[size_t(kNumericBaseDigits - pad)]);
  digits.push_back(int16_t(uint64_t(value % cut) * uint64_t(kTenTo[size_t(pad)])));
  value /= cut;
  while (value >> 64 != 0) {
    digits.push_back(int16_t(uint64_t(value % kNumericBase)));
    value /= kNumericBase;
  }
  for (auto rest = uint64_t(value); rest != 0; rest /= kNumericBase) digits.push_back(int16_t(rest % kNumericBase));
  const int weight = int(digits.size()) - 1 - groups;
  return Numeric::FromDigits(negative, weight, scale, {digits.rbegin(), digits.rend()});
}

// The product, `bits` bits of which are behind the point, as an integer; none if half a unit is too near to `error`.
std::optional<Uint128> RoundedProduct(const Product& p, int bits, double error) {
  if (error > 0.01) return std::nullopt;
  Uint128 whole = 0;
  Uint128 fraction = 0;  // of 2^128
  if (bits >= 128) {
    whole = bits == 128 ? p.high : p.high >> (bits - 128);
    fraction = bits == 128 ? p.low : p.high << (256 - bits) | p.low >> (bits - 128);
  } else {
    if (p.high >> (bits - 1) != 0) return std::nullopt;  // too large
    whole = p.high << (128 - bits) | p.low >> bits;
    fraction = p.low << (128 - bits);
  }
  const double part = std::ldexp(double(uint64_t(fraction >> 64)), -64);
  if (std::fabs(part - 0.5) < 2 * error + 1e-9) return std::nullopt;
  return whole + Uint128(part > 0.5);
}

int BitWidth(Uint128 v) {
  const auto high = uint64_t(v >> 64);
  return high != 0 ? 64 + int(std::bit_width(high)) : int(std::bit_width(uint64_t(v)));
}

}  // namespace

std::optional<Numeric> FixedSqrt(const Numeric& a, int scale) {
  Uint128 n = 0;
  int exponent = 0;
  if (!ReadDigits(a, n, exponent)) return std::nullopt;
  const int shift = 2 * scale + exponent * kNumericBaseDigits;  // the root of n · 10^shift is wanted
  if (shift < 0 || shift >= int(kTenTo.size())) return std::nullopt;
  constexpr int kBitsMax = 124;
  if (BitWidth(n) + BitWidth(kTenTo[size_t(shift)]) > kBitsMax) return std::nullopt;
  n *= kTenTo[size_t(shift)];
  auto root = Uint128(std::sqrt(double(n)));
  root = (root + n / root) / 2;  // from 50 right bits to all of 62, but for one
  while (root * root > n) --root;
  while ((root + 1) * (root + 1) <= n) ++root;
  return FromUint128(false, root + Uint128(n - root * root > root), scale);
}

// ln m for 3/4 <= m < 3/2 is 2 · atanh((m − 1) / (m + 1)); the rest are powers of 2 and 10000.
std::optional<Numeric> FixedLn(const Numeric& a, int scale) {
  Uint128 n = 0;
  int exponent = 0;
  if (scale > kScaleMax || !ReadDigits(a, n, exponent)) return std::nullopt;
  int twos = BitWidth(n) - 1;
  Uint128 m = n << (kFractionBits - twos);
  if (m >= kOne + kOne / 2) {
    m /= 2;
    ++twos;
  }
  const Uint128 distance = m >= kOne ? m - kOne : kOne - m;
  const Uint128 z = DivideRest(distance, m + kOne, kFractionBits);
  const Uint128 square = MultiplyFractions(z, z);
  constexpr size_t kTerms = 28;  // 0.2^(2 · 28) is below the last bit
  Uint128 sum = kOddReciprocals[kTerms];
  for (size_t i = kTerms; i-- > 0;) sum = MultiplyFractions(sum, square) + kOddReciprocals[i];
  const auto of_m = __int128(MultiplyFractions(sum, z) >> (kFractionBits - kLogBits - 1));
  const __int128 ln = (m >= kOne ? of_m : -of_m) + twos * __int128(kLn2) + exponent * __int128(kLn10000);
  const Uint128 magnitude = ln < 0 ? Uint128(-ln) : Uint128(ln);
  const double error = std::ldexp(double(std::abs(exponent) + twos + 4), -kLogBits) * double(kTenTo[size_t(scale)]);
  const auto value = RoundedProduct(Multiply(magnitude, kTenTo[size_t(scale)]), kLogBits, error);
  if (!value) return std::nullopt;
  return FromUint128(ln < 0, *value, scale);
}

// e^x = 2^twos · e^r with 0 <= r < ln 2.
std::optional<Numeric> FixedExp(const Numeric& x, int scale) {
  Uint128 n = 0;
  int exponent = 0;
  if (scale > kScaleMax || x.weight() > 0 || !ReadDigits(x, n, exponent)) return std::nullopt;
  if (-exponent * kNumericBaseDigits > 32) return std::nullopt;
  const Uint128 unit = kTenTo[-size_t(exponent) * kNumericBaseDigits];
  const Uint128 argument = n / unit << kArgumentBits | DivideRest(n % unit, unit, kArgumentBits);
  int twos = int(argument / kLn2OfArgument);
  Uint128 r = argument % kLn2OfArgument;
  if (x.Signum() < 0 && argument != 0) {
    twos = -twos - 1;
    r = kLn2OfArgument - r;
  }
  r <<= kFractionBits - kArgumentBits;
  Uint128 sum = kFactorialReciprocals[kTermsMax - 1];
  for (size_t i = kTermsMax - 1; i-- > 0;) sum = MultiplyFractions(sum, r) + kFactorialReciprocals[i];
  const int bits = kFractionBits - twos;
  if (bits < 2 || bits > 250) return std::nullopt;
  const double size = std::ldexp(double(sum >> 64), 64 - bits) * double(kTenTo[size_t(scale)]);
  const double error = size * std::ldexp(double(std::abs(twos) + 8), -kArgumentBits);
  const auto value = RoundedProduct(Multiply(sum, kTenTo[size_t(scale)]), bits, error);
  if (!value) return std::nullopt;
  return FromUint128(false, *value, scale);
}

}  // namespace orrery::sql
