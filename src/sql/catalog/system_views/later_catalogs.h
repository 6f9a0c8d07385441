// The system catalogs in the shapes of PostgreSQL 17, derived from those of 15. Pure.
#pragma once

#include <vector>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// A relation whose columns are the same in both releases is shared. The others keep their OIDs and read their rows
// from the earlier form, whose maker appends what only the later one shows if VirtualContext asks for that.
std::vector<TablePtr> LaterCatalogs(const std::vector<TablePtr>& earlier);

}  // namespace orrery::sql
