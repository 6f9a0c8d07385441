// The words, constants and comments of a statement's text, for what has to be found there before, or without, the
// grammar. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace orrery::sql {

struct TextToken {
  enum class Kind : uint8_t { kWord, kString, kSpace, kOther };  // comments are space
  Kind kind = Kind::kOther;
  std::string_view text;
};
// The first one. Precondition: there is text.
TextToken NextTextToken(std::string_view text);

constexpr char LowerAscii(char c) { return c >= 'A' && c <= 'Z' ? char(c + ('a' - 'A')) : c; }
constexpr bool IsSpaceCharacter(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
constexpr bool IsWordCharacter(char c) {
  return (LowerAscii(c) >= 'a' && LowerAscii(c) <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '$' ||
         uint8_t(c) >= 0x80;
}
bool EqualsLower(std::string_view text, std::string_view lower);  // whatever the case of `text`

}  // namespace orrery::sql
