#include "sql/parser/later_clauses.h"

#include <algorithm>
#include <array>
#include <string>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

struct LaterClause {
  std::array<std::string_view, 3> words;  // before, at and after the error; an empty one matches any token
  std::string_view name;
};

constexpr LaterClause kClausesOf18[] = {
    {{"not", "enforced", ""}, "NOT ENFORCED"},
    {{")", "enforced", ""}, "ENFORCED"},
    {{"", "without", "overlaps"}, "WITHOUT OVERLAPS"},
    {{"period", "", ")"}, "PERIOD in a foreign key"},
    {{"null", "no", "inherit"}, "NOT NULL NO INHERIT"},
    {{")", "virtual", ""}, "a virtual generated column"},
    {{"returning", "with", "("}, "RETURNING WITH"},
    {{"on", "large", "objects"}, "ALTER DEFAULT PRIVILEGES ON LARGE OBJECTS"},
};

// `position` counts characters from 1.
std::array<std::string_view, 3> TokensAround(std::string_view text, int position) {
  std::array<std::string_view, 3> tokens;
  for (int at = 1; !text.empty() && tokens[2].empty();) {
    const TextToken token = NextTextToken(text);
    if (token.kind != TextToken::Kind::kSpace) tokens[at < position ? 0 : at == position ? 1 : 2] = token.text;
    at += int(std::ranges::count_if(token.text, [](char c) { return (uint8_t(c) & 0xC0) != 0x80; }));
    text.remove_prefix(token.text.size());
  }
  return tokens;
}

}  // namespace

Status NameLaterClause(std::string_view text, const Status& error) {
  const int position = error.fields().position;
  if (position == 0 || !error.message().starts_with("syntax error")) return error;
  const std::array<std::string_view, 3> tokens = TokensAround(text, position);
  const auto matches = [](std::string_view token, std::string_view word) {
    return word.empty() || EqualsLower(token, word);
  };
  for (const LaterClause& clause : kClausesOf18) {
    if (std::ranges::equal(tokens, clause.words, matches))
      return UnsupportedError(std::string(clause.name) + " of PostgreSQL 18").WithPosition(position);
  }
  return error;
}

}  // namespace orrery::sql
