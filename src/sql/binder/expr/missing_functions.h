// Functions that PostgreSQL has and this server has not, with all that belongs to them: text search, geometry, XML,
// large objects, files of the server. Whoever calls one is told that it is not supported, not that there is none.
#pragma once

#include <string_view>

namespace orrery::sql {

bool IsMissingFunction(std::string_view name);

}  // namespace orrery::sql
