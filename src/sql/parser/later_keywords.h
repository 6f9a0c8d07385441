// The keywords that PostgreSQL 16 and 17 added, which are ordinary names under Dialect::k15. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <vector>

namespace orrery::sql {

inline constexpr auto kLaterKeywords = std::to_array<std::string_view>(
    {"absent",         "conditional",   "empty",        "error",       "format",         "indent",       "json",
     "json_array",     "json_arrayagg", "json_exists",  "json_object", "json_objectagg", "json_query",   "json_scalar",
     "json_serialize", "json_table",    "json_value",   "keep",        "keys",           "merge_action", "nested",
     "omit",           "path",          "plan",         "quotes",      "scalar",         "source",       "string",
     "system_user",    "target",        "unconditional"});

constexpr bool IsLaterKeyword(std::string_view lower_case) {
  return std::binary_search(kLaterKeywords.begin(), kLaterKeywords.end(), lower_case);
}

// Returns the byte offsets, in ascending order, at which such a word is part of later syntax, as in IS JSON or
// JSON_OBJECT('a': 1). It judges by the neighbouring tokens, so call it only for a text that is invalid without them.
std::vector<size_t> FindLaterSyntax(std::string_view text);

}  // namespace orrery::sql
