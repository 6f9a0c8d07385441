// AccessWriter changes the cluster's and the databases' catalogs. Each has a lock, which a transaction holds from its
// first change until it ends; readers do not wait for it. An undivided catalog has only the cluster's lock. An instance
// serves one command, in one task.
#pragma once

#include <functional>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class AccessWriter {
 public:
  explicit AccessWriter(const DdlContext& ddl) : ddl_(ddl) {}

  // These lock the current database's catalog or the cluster's, and return both. 55000 while older nodes are running.
  StatusOr<AccessPtr> FindAccessForChange() { return LockDatabase(ddl_.scope.database()); }
  StatusOr<AccessPtr> FindClusterForChange();
  // 3D000 if it has been dropped meanwhile.
  StatusOr<AccessPtr> LockDatabase(DescriptorId database);
  // The latest catalogs of all databases, without locking them.
  StatusOr<CatalogSet> FindAll();

  // Replaces the objects of `before`, which must come from FindAccessForChange.
  Status PublishAccess(const Access& before, AccessDescriptor descriptor, std::vector<TypeDescriptor> types);
  // These lock and publish, for a change that affects neither roles nor types.
  Status ChangeAccess(const std::function<void(AccessDescriptor&)>& change);
  Status ChangeCluster(const std::function<void(ClusterDescriptor&)>& change);
  // Writes the catalogs in `changes`, which are locked or new. A null database is dropped.
  Status Publish(CatalogSet changes);

 private:
  // The cached catalogs with the transaction's changes.
  StatusOr<CatalogSet> Find(DescriptorId database);
  // Locks the database's record, or with kAllDatabases the cluster's, and brings the cache up to its version.
  Status LockRecord(DescriptorId database);
  // Keeps the roles that only `after` names from being dropped. 42704 if it is too late.
  Status HoldRoles(const DatabaseCatalog& before, const DatabaseCatalog& after);
  void KnowOwnTypes(const Access& before, const Access& after);

  const DdlContext ddl_;
};

}  // namespace orrery::sql
