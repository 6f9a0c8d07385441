// Columns that nothing reads are removed, so that indexes can replace tables. So are left joins that then contribute
// nothing, as is common below views.
//
// Counter-examples: a left join that may match twice multiplies rows; DISTINCT and UNION compare unread columns too;
// and a volatile expression must run even if its value is not used.
#pragma once

#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

// An equivalent relation for a reader of `required`. Some other columns remain.
RelationPtr Pruned(const RelationPtr& relation, const ColumnSet& required);

}  // namespace orrery::sql::optimizer
