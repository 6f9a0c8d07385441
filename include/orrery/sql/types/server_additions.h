// The functions about the server, its extensions and Unicode that cluster version 26 adds. Pure.
#pragma once

#include <string_view>

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// generate_series() with a time zone. The binder knows the other forms by their name alone.
inline constexpr std::string_view kSeriesInZone = "generate_series_in_zone";
// pg_get_publication_tables() as PostgreSQL 17 has it, which takes several publications.
inline constexpr std::string_view kTablesOfPublications = "pg_get_tables_of_publications";

// The commands of VolatileSource::Administer. The arguments are separated by a zero byte.
inline constexpr std::string_view kPutExtensionFile = "extension.put";  // the name, and the text unless it is NULL
inline constexpr std::string_view kDumpConfiguration =
    "extension.config_dump";  // the relation's OID, and the condition

}  // namespace orrery::sql
