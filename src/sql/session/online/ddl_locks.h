// The table lock that each schema change takes: PostgreSQL's, or SHARE UPDATE EXCLUSIVE where it takes less. Pure.
#pragma once

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

DdlLocking LockingOf(const ParsedNode& schema_change);
bool IsConcurrentRefresh(const ParsedNode& node);

}  // namespace orrery::sql
