// Finds the words and constants whose meaning depends on the dialect.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/dialect.h"
#include "sql/parser/later_keywords.h"
#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

bool HasEscapedV(std::string_view constant) {
  for (size_t at = constant.find('\\'); at < constant.size() - 1; at = constant.find('\\', at + 2))
    if (constant[at + 1] == 'v') return true;
  return false;
}

// json(x) and json_object(x) give the same values in both dialects.
bool IsLaterCall(std::string_view word) {
  return (word.starts_with("json_") || word == "merge_action") && word != "json_object" && IsLaterKeyword(word);
}

}  // namespace

std::string FindChangedMeaning(std::string_view text) {
  // Under k15, a call with a clause such as RETURNING is still read as the later syntax.
  const std::vector<size_t> later = FindLaterSyntax(text);
  std::string previous, before_previous;
  size_t previous_offset = 0;
  for (size_t at = 0; at < text.size();) {
    const TextToken token = NextTextToken(text.substr(at));
    const size_t offset = at;
    at += token.text.size();
    if (token.kind == TextToken::Kind::kSpace) continue;
    std::string word(token.text);
    std::ranges::transform(word, word.begin(), LowerAscii);
    const bool has_escapes = word.starts_with("e'") || (previous == "e" && previous_offset + 1 == offset);
    if (token.kind == TextToken::Kind::kString && has_escapes && HasEscapedV(token.text)) return "E'\\v'";
    if (word == "system_user" && previous != "." && previous != "as") return word;
    if (word == "(" && IsLaterCall(previous) && before_previous != "." &&
        !std::ranges::binary_search(later, previous_offset))
      return previous + "()";
    before_previous = std::exchange(previous, std::move(word));
    previous_offset = offset;
  }
  return {};
}

}  // namespace orrery::sql
