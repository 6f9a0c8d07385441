// Plans the index expressions of a table outside a session.
#pragma once

#include <memory>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

struct IndexPlan {
  std::shared_ptr<const FunctionCatalog> functions;  // that the plan refers to, if the database has its own
  PhysicalPlanPtr plan;                              // of a table job from the table to itself
  Dialect dialect = Dialect::k15;                    // of the database; the plan must be evaluated with it
};

// The table must be in the current database of `catalog`, whose extensions and routines are added to `functions`.
StatusOr<IndexPlan> PlanIndexes(const runtime::Context& context, const FunctionCatalog& functions,
                                const FormatContext& format, CatalogTxn& catalog, const TablePtr& table);

}  // namespace orrery::sql
