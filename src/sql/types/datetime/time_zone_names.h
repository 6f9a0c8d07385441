// Names of time zones as PostgreSQL knows them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace orrery::sql {

struct ZoneAbbreviation {
  std::string_view name;  // in lower case
  int32_t offset_seconds = 0;
  bool is_daylight = false;
};

// By name.
std::span<const ZoneAbbreviation> ZoneAbbreviations();
// Zones that are not spelt with a capital for each word or in capitals: America/Port-au-Prince.
std::span<const std::string_view> IrregularZoneNames();
std::span<const std::string_view> AllZoneNames();

}  // namespace orrery::sql
