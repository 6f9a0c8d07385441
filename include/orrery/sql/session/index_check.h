// Whether the rows of a table are what its indexes and foreign keys say, for who is about to make a table public whose
// rows have come from elsewhere.
#pragma once

#include "orrery/base/status.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// Each index has exactly the entries that the rows say. DataLoss names the first fault. `table` need not be committed:
// `catalog` is of the transaction that makes it.
// Definitions are resolved in the table's database, whose extensions are added to `functions`.
// The table must be in the current database of `catalog`.
Status CheckIndexes(const runtime::Context& context, kv::Database& database, const FunctionCatalog& functions,
                    const TimeZoneDatabase* time_zones, CatalogTxn& catalog, const TablePtr& table,
                    ComputedEntries computed);
// Each row has the parents that it needs: 23503 names the first that has not. Keys that are NOT VALID are passed by,
// and those whose parent has columns of other types.
Status CheckForeignKeys(const runtime::Context& context, kv::Database& database, CatalogReader& catalog,
                        const TablePtr& table);

}  // namespace orrery::sql
