// The locale of a new database: what its strings are sorted by, and what their letters are.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

bool IsAboutLocale(std::string_view option);
// LOCALE, LC_COLLATE, LC_CTYPE, LOCALE_PROVIDER and ICU_LOCALE; what is not said is the template's. Only template0 may
// have another locale, as in PostgreSQL: 22023.
Status ReadLocale(const std::vector<ParsedOption>& options, const DatabaseDescriptor& from,
                  DatabaseDescriptor& database);

// The canonical name of a locale of the provider `builtin`: "C" or "C.UTF-8". 42809 for any other.
StatusOr<std::string> BuiltinLocale(std::string_view locale);

}  // namespace orrery::sql
