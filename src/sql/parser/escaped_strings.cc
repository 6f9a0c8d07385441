#include "orrery/sql/parser/escaped_strings.h"

#include <algorithm>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

struct EscapedString {
  size_t end = 0;
  char first_escape = 0;  // the character after the first backslash
  bool has_escaped_quote = false;
};

size_t EndOfLine(std::string_view sql, size_t at) { return std::min(sql.find_first_of("\r\n", at), sql.size()); }

// A string continues at a quote that is doubled, or that follows on a later line. Returns its position, or 0.
size_t ContinuingQuote(std::string_view sql, size_t after) {
  bool has_newline = false;
  size_t at = after;
  while (at < sql.size() && (IsSpaceCharacter(sql[at]) || sql.substr(at).starts_with("--"))) {
    has_newline |= sql[at] == '\n' || sql[at] == '\r';
    at = sql[at] == '-' ? EndOfLine(sql, at) : at + 1;
  }
  return sql.substr(at).starts_with('\'') && (has_newline || at == after) ? at : 0;
}

EscapedString ScanEscapedString(std::string_view sql) {
  EscapedString out{.end = sql.size()};
  for (size_t at = sql.find('\'') + 1; at < sql.size(); ++at) {
    if (sql[at] == '\\' && at + 1 < sql.size()) {
      out.has_escaped_quote |= sql[++at] == '\'';
      if (out.first_escape == 0) out.first_escape = sql[at];
    } else if (sql[at] == '\'') {
      const size_t next = ContinuingQuote(sql, at + 1);
      if (next == 0) return {at + 1, out.first_escape, out.has_escaped_quote};
      at = next;
    }
  }
  return out;
}

Status NonstandardEscape(char escaped) {
  const std::string what = escaped == '\'' || escaped == '\\' ? std::string{'\\', escaped} : "escape";
  return {Code::kInvalidArgument, "22P06", "nonstandard use of " + what + " in a string literal"};
}

}  // namespace

StatusOr<StandardText> WithStandardStrings(std::string_view sql, StringSyntax syntax) {
  constexpr size_t kWarningsMax = 100;
  StandardText out;
  for (size_t size = 0; !sql.empty(); sql.remove_prefix(size)) {
    const TextToken token = NextTextToken(sql);
    size = sql.starts_with("--") ? EndOfLine(sql, 0) : token.text.size();
    const char prefix = token.kind == TextToken::Kind::kString ? LowerAscii(sql[0]) : '\0';
    if (prefix == 'u' && !syntax.is_standard)
      return Status(Code::kUnimplemented, "0A000", "unsafe use of string constant with Unicode escapes");
    const bool is_old = !syntax.is_standard && (prefix == '\'' || prefix == 'n');
    const EscapedString string = is_old || prefix == 'e' ? ScanEscapedString(sql) : EscapedString{size};
    size = string.end;
    if (string.has_escaped_quote && !syntax.allows_escaped_quote)
      return Status(Code::kInvalidArgument, "22P06", "unsafe use of \\' in a string literal")
          .WithHint("Write a quote as ''.");
    std::string_view text = sql.substr(0, size);
    if (is_old && string.first_escape != 0) {
      if (!out.sql.empty() && IsWordCharacter(out.sql.back())) out.sql += ' ';
      out.sql += prefix == 'n' ? "NCHAR E" : "E";
      text.remove_prefix(text.find('\''));
      if (out.warnings.size() < kWarningsMax) out.warnings.push_back(NonstandardEscape(string.first_escape));
    }
    out.sql += text;
  }
  return out;
}

}  // namespace orrery::sql
