// A read-only transaction may write temporary tables.
#pragma once

#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql {

// Whether every table that the plan changes or locks is temporary.
bool WritesOnlyTemporaryTables(const PhysicalPlan& plan);

}  // namespace orrery::sql
