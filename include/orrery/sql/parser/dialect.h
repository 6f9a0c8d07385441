// Dialect: the release of PostgreSQL by whose words a text is read. Pure and thread-safe.
//
// The grammar is always that of PostgreSQL 17. Under k15, a text that PostgreSQL 15 accepts has the meaning that it has
// there, and later syntax is recognised only in other texts. The functions of parser.h use k15.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

enum class Dialect : uint8_t {
  k15,  // system_user, json_value and the other keywords of 16 and 17 are ordinary names; E'\v' is the letter v
  k17,
};

StatusOr<std::vector<ParsedStatement>> Parse(std::string_view query, const ParserLimits& limits, Dialect dialect);

}  // namespace orrery::sql
