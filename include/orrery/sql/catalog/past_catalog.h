// The catalog as a transaction sees it that reads as of a moment of the past: tables have the columns, indexes and
// names that they had then. Schemas and types are those of now, and so are owners, privileges and row security: what
// somebody may not see any more is not to be had by asking for last week.
#pragma once

#include <memory>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

// `present`: a fresh transaction of the catalog. It holds each table's present version, so that no schema change takes
// the rows away while they are read. `then` reads at that moment, of `database`, which outlives the result. That
// changes nothing and runs no schema change. Unless `last_known` is zero, the node has no majority: that closed
// timestamp then stands for the present, no lease is taken, and roles are those of SetAccess.
std::unique_ptr<CatalogTxn> NewPastCatalog(std::unique_ptr<CatalogTxn> present, std::unique_ptr<kv::Txn> then,
                                           kv::Database& database, Timestamp last_known = {});

// Roles and privileges as of the closed timestamp `at`, for a node without a majority; `known` if that is no older.
StatusOr<AccessPtr> ReadLastKnownAccess(const runtime::Context& context, kv::Database& database, Timestamp at,
                                        DescriptorId scope, const AccessPtr& known);

}  // namespace orrery::sql
