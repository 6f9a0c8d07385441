// The entry point for restoring catalog objects from a backup.
#pragma once

#include "orrery/base/status.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct RestoreCommand;
struct RestoreResult;

// Implements CatalogTxn::Restore with ClusterRestore, DatabaseRestore or TableRestore.
Status RestoreCatalog(const DdlContext& ddl, const RestoreCommand& command, RestoreResult& result);

}  // namespace orrery::sql
