// The relations that a schema change must take into account.
#pragma once

#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"

namespace orrery::sql {

// Like DescriptorLookup::ListTables, but as of now: a change also affects what was committed after its snapshot.
// Loading such a relation for a change fails with 40001.
inline StatusOr<std::vector<TablePtr>> LatestTablesOfDatabase(const DdlContext& ddl) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl.lookup.LatestTables(ddl.context));
  if (ddl.scope.database() != kAllDatabases)
    std::erase_if(tables, [&](const TablePtr& table) { return !ddl.schemas.IsOfDatabase(table->descriptor); });
  return tables;
}

}  // namespace orrery::sql
