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

}  // namespace

bool QuotesAllIdentifiers(const FormatContext& format) {
  return format.session != nullptr && format.session->Setting("quote_all_identifiers") == "on";
}

std::string WithAllIdentifiersQuoted(std::string_view sql) {
  std::string out;
  for (size_t at = 0; at < sql.size();) {
    size_t end = at + 1;
    if (sql[at] == '\'' || sql[at] == '"') {
      end = std::min(sql.find(sql[at], end), sql.size() - 1) + 1;
    } else if (IsGeneratedWordCharacter(sql[at])) {
      while (end < sql.size() && IsGeneratedWordCharacter(sql[end])) ++end;
    }
    const std::string_view word = sql.substr(at, end - at);
    const bool is_identifier = IsGeneratedWordCharacter(sql[at]) && QuoteIdent(word) == word &&
                               !ContinuesSyntax(sql.substr(0, at), word, sql.substr(end));
    if (is_identifier) out.append(1, '"').append(word).append(1, '"');
    else out += word;
    at = end;
  }
  return out;
}

}  // namespace orrery::sql
