// The effect of quote_all_identifiers on SQL text that the server generates. Pure.
#pragma once

#include <string>
#include <string_view>

#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

bool QuotesAllIdentifiers(const FormatContext& format);

// `sql` with every identifier in double quotes. It must be generated text: key words are in upper case, except in the
// names of SQL's own types, and identifiers are already quoted where they have to be.
std::string WithAllIdentifiersQuoted(std::string_view sql);

}  // namespace orrery::sql
