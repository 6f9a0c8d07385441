// Decides whether the entries of a table's indexes can be computed outside the session's task.
#pragma once

#include "orrery/sql/optimizer/physical_changes.h"

namespace orrery::sql {

// Whether the indexes refer to objects that only the session can look up, or that its transaction may have changed.
bool IndexesNeedCatalog(const Table& table);
// The same, or their bound expressions call a role's code.
bool IndexesNeedSession(const Table& table, const PhysicalRowRules& rules);

}  // namespace orrery::sql
