// Dialect is the release of PostgreSQL that a database behaves as: its reported version, its keywords, the columns of
// its catalogs and its rules for roles (docs/design/databases.md). Constants.
#pragma once

#include <cstdint>
#include <string_view>

namespace orrery::sql {

enum class Dialect : uint8_t {
  k15,  // system_user, json_value and the other keywords of 16 and 17 are ordinary names; E'\v' is the letter v
  k17,
};

// The setting of a database that chooses its dialect.
inline constexpr std::string_view kDialectSetting = "orrery.postgres_version";

constexpr std::string_view DialectName(Dialect dialect) { return dialect == Dialect::k17 ? "17" : "15"; }

}  // namespace orrery::sql
