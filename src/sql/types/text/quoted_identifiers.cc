#include "orrery/sql/types/quoted_identifiers.h"

#include <algorithm>
#include <iterator>

#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

bool IsGeneratedWordCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '$';
}

// Unreserved key words are told from identifiers by their neighbours: "character varying", "EXTRACT(year FROM".
bool ContinuesSyntax(std::string_view before, std::string_view word, std::string_view after) {
  constexpr std::string_view kFields[] = {"year", "month", "day", "hour", "minute", "second"};
  if (before.ends_with("EXTRACT(")) return true;
  if (word == "varying") return before.ends_with("character ") || before.ends_with("bit ");
  if (word == "double") return after.starts_with(" precision");
  if (word == "without") return after.starts_with(" time zone");
  if (word == "zone") return before.ends_with("time ");
  return std::ranges::find(kFields, word) != std::end(kFields) &&
         (before.ends_with("interval ") || before.ends_with(" to "));
}

// `json` is the type after a cast's colons, after RETURNING, and after the name that it declares.
bool IsTypePosition(std::string_view before) {
  if (before.ends_with("::") || before.ends_with("RETURNING ")) return true;
  if (before.size() < 2 || before.back() != ' ') return false;
  const char last = before[before.size() - 2];
  return last == '"' || (IsGeneratedWordCharacter(last) && !(last >= 'A' && last <= 'Z'));
}

// The name of a routine is followed by its parameters, and the name of a parameter by its type.
bool FollowsDeclaredName(std::string_view after) {
  if (after.size() < 2) return false;
  return after[0] == '(' ||
         (after[0] == ' ' && (after[1] == '"' || after[1] == '_' || (after[1] >= 'a' && after[1] <= 'z')));
}

// `is_quoted` receives each word outside quotes, between the text before and after it.
template <class IsQuoted>
std::string WithWordsQuoted(std::string_view sql, const IsQuoted& is_quoted) {
  std::string out;
  for (size_t at = 0; at < sql.size();) {
    size_t end = at + 1;
    if (sql[at] == '\'' || sql[at] == '"') {
      end = std::min(sql.find(sql[at], end), sql.size() - 1) + 1;
    } else if (IsGeneratedWordCharacter(sql[at])) {
      while (end < sql.size() && IsGeneratedWordCharacter(sql[end])) ++end;
    }
    const std::string_view word = sql.substr(at, end - at);
    if (IsGeneratedWordCharacter(sql[at]) && is_quoted(sql.substr(0, at), word, sql.substr(end)))
      out.append(1, '"').append(word).append(1, '"');
    else out += word;
    at = end;
  }
  return out;
}

}  // namespace

bool QuotesAllIdentifiers(const FormatContext& format) {
  return format.session != nullptr && format.session->Setting("quote_all_identifiers") == "on";
}

std::string WithAllIdentifiersQuoted(std::string_view sql) {
  return WithWordsQuoted(sql, [](std::string_view before, std::string_view word, std::string_view after) {
    return QuoteIdent(word) == word && !ContinuesSyntax(before, word, after);
  });
}

bool IsLaterQuotedWord(std::string_view name) {
  constexpr std::string_view kWords[] = {
      "json",        "json_array",     "json_arrayagg", "json_exists", "json_object",  "json_objectagg", "json_query",
      "json_scalar", "json_serialize", "json_table",    "json_value",  "merge_action", "system_user"};
  return std::ranges::binary_search(kWords, name);
}

std::string WithLaterKeywordsQuoted(std::string_view sql, GeneratedText kind) {
  return WithWordsQuoted(sql, [&](std::string_view before, std::string_view word, std::string_view after) {
    if (word != "json") return IsLaterQuotedWord(word);
    return kind == GeneratedText::kStatement ? !IsTypePosition(before) : FollowsDeclaredName(after);
  });
}

}  // namespace orrery::sql
