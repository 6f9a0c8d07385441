// The tables of a constraint can change between a write and its check: a deferred check outlasts ALTER TABLE, and a
// function of the statement can rename a column.
#pragma once

#include <optional>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/foreign_keys.h"

namespace orrery::sql {

// The constraint of `work` with its tables as the transaction sees them now, or nothing if it has been dropped.
// Fails with 55006 if a column of the key has another type than the values that were noted.
StatusOr<std::optional<ForeignKeyUse>> FindPresentUse(const runtime::Context& context, CatalogTxn& catalog,
                                                      const ForeignKeyWork& work);

}  // namespace orrery::sql
