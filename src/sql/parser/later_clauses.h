// The grammar is that of PostgreSQL 17, for which the clauses of 18 are syntax errors. Pure.
#pragma once

#include <string_view>

#include "orrery/base/status.h"

namespace orrery::sql {

// If `error` is a syntax error at such a clause of `text`, returns 0A000 with the clause's name, and otherwise `error`.
Status NameLaterClause(std::string_view text, const Status& error);

}  // namespace orrery::sql
