// Small pieces that string functions share: ASCII classes and case (the C locale knows no other) and SQL
// quoting.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace orrery::sql {

inline bool IsSpace(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
inline bool IsDigit(char c) { return c >= '0' && c <= '9'; }
inline bool IsAlpha(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
inline char AsciiLower(char c) { return c >= 'A' && c <= 'Z' ? char(c + 32) : c; }
inline char AsciiUpper(char c) { return c >= 'a' && c <= 'z' ? char(c - 32) : c; }

inline bool EqualsIgnoringCase(std::string_view text, std::string_view lower_case) {
  return std::ranges::equal(text, lower_case, {}, &AsciiLower);
}

// An identifier in double quotes unless it needs none (quote_ident).
std::string QuoteIdent(std::string_view name);
// A literal in single quotes; with backslashes it becomes an E'' literal (quote_literal).
std::string QuoteLiteral(std::string_view text);

}  // namespace orrery::sql
