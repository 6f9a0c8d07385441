#include "sql/parser/text_tokens.h"

#include <algorithm>
#include <cstring>

namespace orrery::sql {
namespace {

size_t EndOfString(std::string_view text, size_t quote, bool has_escapes) {
  for (size_t i = quote + 1; i < text.size(); ++i) {
    if (has_escapes && text[i] == '\\') ++i;
    else if (text[i] != '\'') continue;
    else if (i + 1 < text.size() && text[i + 1] == '\'') ++i;
    else return i + 1;
  }
  return text.size();
}

size_t EndOfComment(std::string_view text) {
  if (text[0] == '-') return std::min(text.find('\n'), text.size());
  int depth = 0;
  for (size_t i = 0; i + 1 < text.size(); ++i) {
    const std::string_view two = text.substr(i, 2);
    if (two == "/*") ++depth;
    else if (two == "*/") --depth;
    else continue;
    ++i;
    if (depth == 0) return i + 1;
  }
  return text.size();
}

// "$$ … $$", "$tag$ … $tag$"; 0: it does not begin so.
size_t EndOfDollars(std::string_view text) {
  const size_t second = text.find('$', 1);
  if (second == std::string_view::npos) return 0;
  const std::string_view tag = text.substr(0, second + 1);
  const auto is_tag = [](char c) { return c != '$' && IsWordCharacter(c); };
  const bool is_parameter = tag.size() > 2 && tag[1] >= '0' && tag[1] <= '9';
  if (is_parameter || !std::all_of(tag.begin() + 1, tag.end() - 1, is_tag)) return 0;
  const size_t end = text.find(tag, tag.size());
  return end == std::string_view::npos ? text.size() : end + tag.size();
}

}  // namespace

bool EqualsLower(std::string_view text, std::string_view lower) {
  return std::ranges::equal(text, lower, {}, LowerAscii);
}

TextToken NextTextToken(std::string_view text) {
  using Kind = TextToken::Kind;
  const char c = text[0];
  const auto token = [&](Kind kind, size_t size) { return TextToken{kind, text.substr(0, size)}; };
  if (IsSpaceCharacter(c)) {
    const auto* const end = std::find_if_not(text.begin(), text.end(), IsSpaceCharacter);
    return token(Kind::kSpace, size_t(end - text.begin()));
  }
  if (text.starts_with("--") || text.starts_with("/*")) return token(Kind::kSpace, EndOfComment(text));
  if (c == '\'') return token(Kind::kString, EndOfString(text, 0, /*has_escapes=*/false));
  if (text.size() > 1 && text[1] == '\'' && std::strchr("eEnNbBxX", c) != nullptr) {
    return token(Kind::kString, EndOfString(text, 1, LowerAscii(c) == 'e'));
  }
  if (LowerAscii(c) == 'u' && text.substr(1).starts_with("&'"))
    return token(Kind::kString, EndOfString(text, 2, false));
  if (c == '$') {
    if (const size_t end = EndOfDollars(text); end > 0) return token(Kind::kString, end);
  }
  if (c == '"') return token(Kind::kOther, std::min(text.find('"', 1), text.size() - 1) + 1);
  if (!IsWordCharacter(c)) return token(Kind::kOther, 1);
  const auto* const end = std::find_if_not(text.begin(), text.end(), IsWordCharacter);
  return token(Kind::kWord, size_t(end - text.begin()));
}

}  // namespace orrery::sql
