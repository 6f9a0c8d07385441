// REFRESH MATERIALIZED VIEW CONCURRENTLY.
#pragma once

#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

// Makes the table hold exactly the rows that the plan, an INSERT, would add, and writes only those that differ. Returns
// false, having changed nothing, if the comparison does not fit in memory. Precondition: nobody else writes the table.
StatusOr<bool> RefreshByDifference(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                                   RowSink& sink);

}  // namespace orrery::sql
