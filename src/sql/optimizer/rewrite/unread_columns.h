// Columns that a scan gives to nobody. The condition of a partial index is true for all its entries, so what it is
// about need not be looked at: `SELECT id FROM jobs WHERE state = 'ready'` by an index on id.
#pragma once

#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql::optimizer {

// Where only such columns make an index scan fetch its rows, it gives them up and reads the entries alone.
void DropUnreadColumns(PhysicalPlan& plan);

}  // namespace orrery::sql::optimizer
