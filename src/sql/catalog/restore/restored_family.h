// RestoredFamily lists the relations that are restored with one table, as the backup has them, but without their links
// to relations that stay behind. Plain data.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "sql/catalog/restore/backed_up_catalog.h"

namespace orrery::sql {

struct RestoredFamily {
  std::vector<TableDescriptor> tables;     // the requested relation, then its partitions, each after its parent
  std::vector<TableDescriptor> sequences;  // that their columns own
  std::set<DescriptorId> ids;              // of both
  std::vector<std::string> notices;        // about what was removed

  bool Has(DescriptorId id) const { return ids.contains(id); }
};

// DataLoss if the backup lacks a partition.
StatusOr<RestoredFamily> FamilyOf(const BackedUpCatalog& backup, const TableDescriptor& root);

}  // namespace orrery::sql
