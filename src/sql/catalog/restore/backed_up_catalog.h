// BackedUpCatalog: a backup's system tables, read: all objects that are there for good. Temporary ones are not, nor is
// anything that goes with them. Plain data.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/restore.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

struct BackedUpCatalog {
  CatalogSet catalogs;
  AccessPtr access;                        // their union
  std::vector<TableDescriptor> relations;  // by id
  std::vector<CommentRecord> comments;
  std::vector<DependencyRecord> dependencies;
  std::vector<std::pair<std::string, std::string>> extension_files;  // keys and values

  // Null if there is none.
  const TableDescriptor* Find(DescriptorId id) const;
  const TableDescriptor* Find(DescriptorId schema, std::string_view name) const;
  // No object has a later id, of those that are handed out one after the other.
  DescriptorId LastId() const;
};
// DataLoss where a record is damaged.
StatusOr<BackedUpCatalog> ReadImage(const CatalogImage& image);

// Takes out indexes that somebody was just making, which do not have all of their entries.
std::vector<IndexDescriptor> DropUnfinishedIndexes(TableDescriptor& table);

}  // namespace orrery::sql
