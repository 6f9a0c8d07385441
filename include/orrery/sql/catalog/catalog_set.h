// CatalogSet is the cluster's catalog with those of some or all databases, and CatalogRecords decodes one from stored
// records (docs/design/databases.md). Neither is thread-safe, but the catalogs in them are immutable.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/base/status.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/routines.h"

namespace orrery::sql {

struct CatalogSet {
  ClusterCatalogPtr cluster;
  std::map<DescriptorId, DatabaseCatalogPtr> databases;

  // An empty catalog if the set lacks the database.
  DatabaseCatalogPtr Of(DescriptorId database) const;
  // The union of all databases. What each has a version of, such as the privileges on system schemas, is `first`'s.
  DatabaseCatalogPtr Union(DescriptorId first = kDatabaseId) const;
  // Pairs the cluster's catalog with the database's, or with the union for kAllDatabases.
  AccessPtr View(DescriptorId database) const;
  // The view that the database's sessions need: kAllDatabases if it may use the types of another database.
  DescriptorId ScopeOf(DescriptorId database) const;
  // Takes the catalogs that `changes` has. A null database is dropped.
  void Apply(const CatalogSet& changes);
  bool operator==(const CatalogSet&) const = default;
};

class CatalogRecords {
 public:
  // Both ignore the records of other system tables. DataLoss if one is malformed.
  Status Add(std::string_view key, std::string_view value);
  Status Add(const KvBlock& records);
  // An undivided record is distributed over the databases. Without any record, the result is that of a new cluster.
  CatalogSet Take();

 private:
  struct Objects {
    AccessDescriptor descriptor;
    std::vector<TypeDescriptor> types;
    std::vector<RoutinePtr> routines;
  };
  void Distribute(const ClusterCatalogPtr& cluster, const Objects& all);

  ClusterDescriptor cluster_;
  std::vector<RoleDescriptor> roles_;
  std::map<DescriptorId, Objects> objects_;
};

// The databases and schemas in the records of AllAccessRecords().
StatusOr<AccessPtr> DecodeNames(const KvBlock& records);

}  // namespace orrery::sql
