// Virtual keys: columns by which a system catalog finds its rows, as pg_class does by oid and relname.
#pragma once

#include <optional>
#include <vector>

#include "orrery/sql/binder/relation.h"
#include "orrery/sql/optimizer/virtual_scan.h"

namespace orrery::sql::optimizer {

// What the conjuncts over a scan of a virtual table say of such a column: values that read none of the scan's own
// columns. They stay conditions, since the table may give more rows. None: nothing.
std::optional<PhysicalFindingScan::Key> FindVirtualKey(const Relation& scan, const std::vector<ExprPtr>& conjuncts);
// That key, or else the values of a column that only filters. Estimates must not expect few rows from it.
std::optional<PhysicalFindingScan::Key> FindVirtualFilter(const Relation& scan, const std::vector<ExprPtr>& conjuncts);

}  // namespace orrery::sql::optimizer
