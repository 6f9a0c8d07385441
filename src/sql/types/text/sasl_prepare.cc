#include "sql/types/text/sasl_prepare.h"

#include <algorithm>
#include <optional>
#include <span>

#include "orrery/sql/types/text_io.h"
#include "sql/types/text/compatibility_form.h"
#include "sql/types/text/sasl_tables.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

bool IsAmong(std::span<const CodeRange> ranges, char32_t point) {
  const auto next = std::ranges::upper_bound(ranges, uint32_t(point), {}, &CodeRange::first);
  return next != ranges.begin() && point <= std::prev(next)->last;
}

// RFC 3454, section 6: a text with characters of scripts that run from right to left begins and ends with one, and has
// none of the other kind.
bool KeepsDirection(std::u32string_view text) {
  const auto is_right_to_left = [](char32_t c) { return IsAmong(SaslRightToLeft(), c); };
  if (std::none_of(text.begin(), text.end(), is_right_to_left)) return true;
  const auto is_left_to_right = [](char32_t c) { return IsAmong(SaslLeftToRight(), c); };
  return std::none_of(text.begin(), text.end(), is_left_to_right) && is_right_to_left(text.front()) &&
         is_right_to_left(text.back());
}

std::optional<std::string> Prepared(std::string_view text) {
  std::u32string mapped;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, Utf8CharBytes(text));
    text.remove_prefix(character.size());
    const char32_t point = Utf8CodePoint(character);
    if (IsAmong(SaslSpaces(), point)) mapped += U' ';
    else if (!IsAmong(SaslIgnored(), point)) mapped += point;
  }
  if (mapped.empty()) return std::nullopt;
  const std::u32string normal = CompatibilityForm(mapped);
  const auto is_forbidden = [](char32_t c) { return IsAmong(SaslForbidden(), c); };
  if (std::any_of(normal.begin(), normal.end(), is_forbidden) || !KeepsDirection(normal)) return std::nullopt;
  std::string out;
  for (const char32_t point : normal) AppendUtf8(out, point);
  return out;
}

}  // namespace

std::string SaslPrepare(std::string_view password) {
  const bool is_ascii = std::none_of(password.begin(), password.end(), [](char c) { return uint8_t(c) >= 0x80; });
  if (is_ascii || !CheckText(password).ok()) return std::string(password);
  return Prepared(password).value_or(std::string(password));
}

}  // namespace orrery::sql
