#include "sql/parser/number_literals.h"

#include <cstdint>
#include <vector>

#include "orrery/base/work_limits.h"
#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

// Returns 0 for a decimal literal.
int BitsPerDigit(std::string_view literal) {
  const char letter = literal.size() > 1 ? LowerAscii(literal[1]) : '0';
  return letter == 'x' ? 4 : letter == 'o' ? 3 : letter == 'b' ? 1 : 0;
}

std::optional<std::string> DecimalOfDigits(std::string_view digits, int bits_per_digit) {
  constexpr size_t kLimbDigits = 9;
  constexpr uint64_t kLimbBase = 1'000'000'000;
  constexpr size_t kLimbsMax = 131'072 / kLimbDigits + 1;
  constexpr size_t kDigitsPerStep = 8;
  std::vector<uint32_t> limbs = {0};  // the least significant first
  for (size_t at = 0; at < digits.size(); at += kDigitsPerStep) {
    const std::string_view step = digits.substr(at, kDigitsPerStep);
    uint64_t carry = 0;
    for (const char c : step) carry = carry << bits_per_digit | uint64_t(c <= '9' ? c - '0' : LowerAscii(c) - 'a' + 10);
    for (uint32_t& limb : limbs) {
      carry += uint64_t{limb} << (step.size() * size_t(bits_per_digit));
      limb = uint32_t(carry % kLimbBase);
      carry /= kLimbBase;
    }
    for (; carry > 0; carry /= kLimbBase) limbs.push_back(uint32_t(carry % kLimbBase));
    if (limbs.size() > kLimbsMax || MustStop(4 * limbs.size())) return std::nullopt;
  }
  std::string out = std::to_string(limbs.back());
  for (size_t i = limbs.size() - 1; i > 0; --i) out += std::to_string(kLimbBase + limbs[i - 1]).substr(1);
  return out;
}

}  // namespace

bool IsPlainDecimal(std::string_view literal) {
  return BitsPerDigit(literal) == 0 && literal.find('_') == std::string_view::npos;
}

std::optional<std::string> AsPlainDecimal(std::string_view literal) {
  std::string digits(literal);
  std::erase(digits, '_');
  const int bits_per_digit = BitsPerDigit(literal);
  if (bits_per_digit == 0) return digits;
  return DecimalOfDigits(std::string_view(digits).substr(2), bits_per_digit);
}

}  // namespace orrery::sql
