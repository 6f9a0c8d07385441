// The effect of quote_all_identifiers and of the dialect on SQL text that the server generates. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

bool QuotesAllIdentifiers(const FormatContext& format);

// `sql` with every identifier in double quotes. It must be generated text: key words are in upper case, except in the
// names of SQL's own types, and identifiers are already quoted where they have to be.
std::string WithAllIdentifiersQuoted(std::string_view sql);

// Whether PostgreSQL 17 quotes the name, although 15 does not.
bool IsLaterQuotedWord(std::string_view name);
// Generated text with those names in double quotes. In a list of types, a lone `json` is taken for the type.
enum class GeneratedText : uint8_t { kStatement, kTypes };
std::string WithLaterKeywordsQuoted(std::string_view sql, GeneratedText kind);

}  // namespace orrery::sql
