// Values of parameters as SET takes them and SHOW prints them: numbers with units, words of a list. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

Status InvalidSettingValue(std::string_view name, std::string_view value);

// As SHOW prints it: "90s", "1536kB". 22023 with PostgreSQL's text for what is no such number or out of range.
StatusOr<std::string> CanonicalNumber(const SettingDefinition& definition, std::string_view value);
// The number in the parameter's own unit: what pg_settings shows. The value is canonical.
std::string NumberInUnit(const SettingDefinition& definition, std::string_view value);
// Empty: it has none.
std::string_view UnitOf(const SettingDefinition& definition);
// Milliseconds of a canonical duration.
double MillisecondsOf(std::string_view value);

// A word of the definition's choices; booleans' other names stand for on and off.
StatusOr<std::string> CanonicalChoice(const SettingDefinition& definition, std::string_view value);
std::vector<std::string> ChoicesOf(const SettingDefinition& definition);

// For pg_settings.
std::vector<SettingRow> SettingRows(const Settings& settings);

}  // namespace orrery::sql
