// Reading and writing the records of the cluster's and the databases' catalogs (docs/formats/catalog.md).
#pragma once

#include <functional>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog_set.h"

namespace orrery::sql {

using RunBatch = std::function<Status(kv::Batch&)>;

// Returns `known` with the newer stored versions of the cluster's catalog and of those in the database's scope, and
// registers their types. It reads only the records that have changed, unless `known` is far behind. Dropped databases
// may remain in the result.
StatusOr<CatalogSet> ReadCatalogs(CatalogSet known, DescriptorId database, const RunBatch& run);

// The version in a stored ClusterDescriptor or AccessDescriptor.
struct CatalogHead {
  uint64_t version = 0;
  bool is_divided = false;
  template <class V>
  void Visit(V& v) {
    v(1, version);
    v(14, is_divided);
  }
};

// Collects the writes that turn one version of the catalogs into the next. The caller holds their locks.
class CatalogWrites {
 public:
  // Each returns `after` as it is stored, with its new version.
  ClusterCatalogPtr PutCluster(const ClusterCatalog& before, const ClusterCatalog& after);
  DatabaseCatalogPtr PutDatabase(const DatabaseCatalog& before, const DatabaseCatalog& after);
  // Both sets have all databases. `first` is that of CatalogSet::Union.
  ClusterCatalogPtr PutUndivided(const CatalogSet& before, const CatalogSet& after, DescriptorId first);
  void DeleteDatabase(const DatabaseCatalog& before);
  Status Run(const runtime::Context& context, kv::Txn& txn);

 private:
  // Returns the ids of the records.
  std::vector<DescriptorId> PutTypesAndRoutines(const DatabaseCatalog& before, const DatabaseCatalog& after);

  std::map<std::string, std::optional<std::string>> records_;  // without a value: deleted
};

// Gives each database its own records, unless that has been done. Nodes need no notification, as no object changes.
// Fails if a schema change holds the undivided record for long. Precondition: Feature::kDatabaseCatalogs.
Status DivideCatalog(const runtime::Context& context, kv::Database& db);

}  // namespace orrery::sql
