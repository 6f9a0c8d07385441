#include "orrery/sql/types/number_literals.h"

#include <cstdint>
#include <vector>

#include "absl/strings/ascii.h"
#include "orrery/base/work_limits.h"

namespace orrery::sql {
namespace {

// Returns 0 for a decimal literal.
int BitsPerDigit(std::string_view literal) {
  const char letter = literal.size() > 1 ? absl::ascii_tolower(uint8_t(literal[1])) : '0';
  return letter == 'x' ? 4 : letter == 'o' ? 3 : letter == 'b' ? 1 : 0;
}

// Returns 16 for a character that is no digit in any base.
int ValueOfLiteralDigit(char c) {
  if (!absl::ascii_isxdigit(uint8_t(c))) return 16;
  return c <= '9' ? c - '0' : absl::ascii_tolower(uint8_t(c)) - 'a' + 10;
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
    for (const char c : step) carry = carry << bits_per_digit | uint64_t(ValueOfLiteralDigit(c));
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

bool OverflowsEarly(std::string_view text, uint64_t magnitude_max) {
  while (!text.empty() && absl::ascii_isspace(uint8_t(text[0]))) text.remove_prefix(1);
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  const int bits = text.starts_with('0') ? BitsPerDigit(text) : 0;
  const uint64_t base = bits == 0 ? 10 : 1U << bits;
  uint64_t value = 0;
  for (size_t i = bits == 0 ? 0 : 2; i < text.size(); ++i) {
    if (text[i] == '_' && i > 0 && i + 1 < text.size()) ++i;
    const auto digit = uint64_t(ValueOfLiteralDigit(text[i]));
    if (digit >= base) break;
    if (value > magnitude_max / base) return true;
    value = value * base + digit;
  }
  return false;
}

std::optional<std::string> InputAsPlainDecimal(std::string_view text) {
  const absl::string_view trimmed = absl::StripAsciiWhitespace({text.data(), text.size()});
  text = {trimmed.data(), trimmed.size()};
  const std::string sign(text.substr(0, text.starts_with('-') || text.starts_with('+') ? 1 : 0));
  text.remove_prefix(sign.size());
  const int bits = BitsPerDigit(text);
  if (bits != 0 && (text[0] != '0' || text.size() == 2)) return std::nullopt;
  const int base = bits == 0 ? 10 : 1 << bits;
  const auto is_digit = [&](size_t i) { return i < text.size() && ValueOfLiteralDigit(text[i]) < base; };
  for (size_t i = bits == 0 ? 0 : 2; i < text.size(); ++i) {
    const bool fits = text[i] == '_' ? is_digit(i + 1) && (bits != 0 || is_digit(i - 1)) : bits == 0 || is_digit(i);
    if (!fits) return std::nullopt;
  }
  const std::optional<std::string> digits = AsPlainDecimal(text);
  return digits ? std::optional(sign + *digits) : std::nullopt;
}

}  // namespace orrery::sql
