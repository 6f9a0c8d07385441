#include "sql/types/datetime/zone_abbreviations.h"

#include <utility>

#include "sql/types/text/string_helpers.h"

namespace orrery::sql {

std::string_view ZoneOfAbbreviation(std::string_view abbreviation) {
  static constexpr std::pair<std::string_view, std::string_view> kZones[] = {
      {"amst", "Asia/Yerevan"},
      {"anast", "Asia/Anadyr"},
      {"anat", "Asia/Anadyr"},
      {"arst", "America/Argentina/Buenos_Aires"},
      {"art", "America/Argentina/Buenos_Aires"},
      {"azst", "Asia/Baku"},
      {"azt", "Asia/Baku"},
      {"ckt", "Pacific/Rarotonga"},
      {"clt", "America/Santiago"},
      {"davt", "Antarctica/Davis"},
      {"easst", "Pacific/Easter"},
      {"east", "Pacific/Easter"},
      {"fkst", "Atlantic/Stanley"},
      {"fkt", "Atlantic/Stanley"},
      {"gest", "Asia/Tbilisi"},
      {"get", "Asia/Tbilisi"},
      {"gyt", "America/Guyana"},
      {"iot", "Indian/Chagos"},
      {"irkst", "Asia/Irkutsk"},
      {"irkt", "Asia/Irkutsk"},
      {"kgt", "Asia/Bishkek"},
      {"kost", "Pacific/Kosrae"},
      {"krast", "Asia/Krasnoyarsk"},
      {"krat", "Asia/Krasnoyarsk"},
      {"lhdt", "Australia/Lord_Howe"},
      {"lint", "Pacific/Kiritimati"},
      {"lkt", "Asia/Colombo"},
      {"magst", "Asia/Magadan"},
      {"magt", "Asia/Magadan"},
      {"mawt", "Antarctica/Mawson"},
      {"msk", "Europe/Moscow"},
      {"novst", "Asia/Novosibirsk"},
      {"novt", "Asia/Novosibirsk"},
      {"nut", "Pacific/Niue"},
      {"omsst", "Asia/Omsk"},
      {"omst", "Asia/Omsk"},
      {"petst", "Asia/Kamchatka"},
      {"pett", "Asia/Kamchatka"},
      {"pyt", "America/Asuncion"},
      {"sgt", "Asia/Singapore"},
      {"tkt", "Pacific/Fakaofo"},
      {"tmt", "Asia/Ashgabat"},
      {"ulat", "Asia/Ulaanbaatar"},
      {"vet", "America/Caracas"},
      {"vlast", "Asia/Vladivostok"},
      {"vlat", "Asia/Vladivostok"},
      {"volt", "Europe/Volgograd"},
      {"yakst", "Asia/Yakutsk"},
      {"yakt", "Asia/Yakutsk"},
      {"yekt", "Asia/Yekaterinburg"},
  };
  for (const auto& [name, zone] : kZones)
    if (EqualsIgnoringCase(abbreviation, name)) return zone;
  return {};
}

}  // namespace orrery::sql
