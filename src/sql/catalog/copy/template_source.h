// TemplateSource reads a database of this cluster in one snapshot, as a restore reads a backup. It takes no lock, and
// keeps what it needs from being erased while it exists. An instance serves one command, in one task.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "orrery/kv/client/held_protection.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"

namespace orrery::sql {

class TemplateSource {
 public:
  // `as_of` is zero for the present.
  TemplateSource(const DdlContext& ddl, DatabaseDescriptor database, Timestamp as_of)
      : ddl_(ddl), database_(std::move(database)), as_of_(as_of) {}

  // The database's objects, with the roles of `present`. 3D000 if it did not exist, 55000 if rows have been erased.
  StatusOr<BackedUpCatalog> ReadCatalog(const Access& present);
  // Loads rows, sequence counters and statistics. Indexes that have been erased since become jobs of the command.
  Status Load(const BackedUpCatalog& catalog, std::vector<RestoredStorage> storages);

 private:
  // Passes the records of the spans to `take`, with the position of their span, and in order within it.
  using Take = std::function<Status(size_t span, std::string_view key, std::string_view value)>;
  Status Scan(const std::vector<kv::Span>& spans, const Take& take);
  Status ReadRecords(std::vector<kv::Span> spans, CatalogImage& image);
  Status CheckRetained(TableDescriptor& relation);
  Status LoadRows(const BackedUpCatalog& catalog, const std::vector<RestoredStorage>& storages);
  Status CopyStatistics(const std::vector<RestoredStorage>& storages);
  Status RetryError() const;

  const DdlContext ddl_;
  const DatabaseDescriptor database_;
  const Timestamp as_of_;
  std::unique_ptr<kv::HeldProtection> protection_;
  std::unique_ptr<kv::Txn> snapshot_;
  std::set<std::pair<DescriptorId, uint64_t>> erased_;  // tables and numbers of indexes
};

}  // namespace orrery::sql
