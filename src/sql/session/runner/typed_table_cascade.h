// ALTER TYPE … CASCADE changes the typed tables of a composite type through ordinary statements in its transaction.
#pragma once

#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// Returns the statements that dissociate the tables from the type, change the type and the tables, and associate them
// again. The result is empty for any other statement, and if the type has no typed tables.
StatusOr<std::vector<ParsedStatement>> CascadeToTypedTables(const runtime::Context& context, CatalogTxn& catalog,
                                                            RoleId role, const ParsedStatement& statement);

}  // namespace orrery::sql
