// Compares what a schema change has locked with its ChangeBasis. Each check returns the error of an outdated run, and
// passes if the statement has no basis.
#pragma once

#include <cstdint>

#include "orrery/base/status.h"
#include "orrery/kv/api/responses.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"

namespace orrery::sql {

// For the catalog of a database, or with kAllDatabases that of the cluster. `locked` has its present version.
Status CheckLockedCatalog(const CatalogScope& scope, DescriptorId database, const CatalogSet& locked);

// `locked` is the response to the locking read of the relation's descriptor.
Status CheckLockedDescriptor(const runtime::Context& context, const CatalogScope& scope, DescriptorId relation,
                             const kv::GetResponse& locked);

// Taking a lease refreshes the node's copy of the catalog; taking a strong lock does not.
enum class CatalogCache : uint8_t { kMayLag, kIsFresh };
// Checks that a schema still has its name, its owner and the role's privileges, once a relation in it has been locked
// or found missing. The transaction that held or dropped the relation may have changed the schema as well.
Status CheckSchema(const runtime::Context& context, const CatalogScope& scope, const DescriptorChanges& changes,
                   DescriptorId schema, CatalogCache cache = CatalogCache::kMayLag);

// Records the qualified name of a relation that was found by its ID, because generated SQL may use that name.
void NoteNameOf(const CatalogScope& scope, const Table& relation);

// Checks that a name still means the same relation, unless the transaction itself has changed that. `found` is null
// if the name means none.
Status CheckMeaning(const CatalogScope& scope, const DescriptorChanges& changes, const TableName& name,
                    const TablePtr& found);

}  // namespace orrery::sql
