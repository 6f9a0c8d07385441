// Time zone abbreviations whose offset has changed over the years (PostgreSQL documentation, appendix B.4).
#pragma once

#include <string_view>

namespace orrery::sql {

// The zone whose history gives the abbreviation its meaning; empty if it has a fixed offset or is no abbreviation.
std::string_view ZoneOfAbbreviation(std::string_view abbreviation);

}  // namespace orrery::sql
