// Parsing by the keywords of a dialect. Pure and thread-safe.
//
// The grammar is always that of PostgreSQL 17. Under k15, a text that PostgreSQL 15 accepts has the meaning that it has
// there, and later syntax is recognised only in other texts. The functions of parser.h use k15, as stored definitions
// do in every database.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/dialect.h"

namespace orrery::sql {

StatusOr<std::vector<ParsedStatement>> Parse(std::string_view query, const ParserLimits& limits, Dialect dialect);

std::span<const Keyword> Keywords(Dialect dialect);

// The first word or constant of the text whose meaning depends on the dialect; empty if there is none.
// The text may be SQL or PL/pgSQL.
std::string FindChangedMeaning(std::string_view text);

}  // namespace orrery::sql
