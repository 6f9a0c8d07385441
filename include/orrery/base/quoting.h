// Quotes names and values for generated SQL. Pure. sql::QuoteIdentifier quotes a name only if that is necessary.
#pragma once

#include <string>
#include <string_view>

namespace orrery {

// Encloses the text in quotes, and doubles those within it.
inline std::string Enclosed(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

inline std::string QuotedName(std::string_view name) { return Enclosed(name, '"'); }
// A string constant for a session with standard_conforming_strings, or for a replication command.
inline std::string QuotedText(std::string_view text) { return Enclosed(text, '\''); }

// A string constant that has the same value under all settings.
inline std::string EscapeStringConstant(std::string_view text) {
  std::string out = "E";
  for (const char c : QuotedText(text)) out.append(c == '\\' ? 2 : 1, c);
  return out;
}

}  // namespace orrery
