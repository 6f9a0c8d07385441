// A regional table is list-partitioned by a column of region names, and has the storage parameter "regional=on"
// (docs/design/regional_tables.md). Pure functions, and RegionRouter, which is immutable.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/partitions.h"

namespace orrery::sql {

inline constexpr std::string_view kRegionalOption = "regional=on";
inline constexpr std::string_view kDefaultRegionColumn = "region";
inline constexpr std::string_view kPartitionRegionsSetting = "orrery.partition_regions";

// Null unless the table is regional.
const ColumnDescriptor* RegionColumnOf(const TableDescriptor& table);
// The regions in a list that is separated by commas, sorted and distinct. 22023 if there is none, or for a bad name.
StatusOr<std::vector<std::string>> ReadRegions(std::string_view list);
// Of a regional table's partition; empty unless its bound is a single value.
std::string RegionOfBound(const PartitionBound& bound);

// The storage IDs that hold the copy of a table, given the target of its pending change.
std::vector<DescriptorId> StoragesOfCopy(const TableDescriptor& target);
// The same key under another storage ID. Precondition: it is a key of some table.
std::string KeyInStorage(std::string_view key, DescriptorId storage);

class RegionRouter {
 public:
  // The table must be regional, and outlive the router.
  explicit RegionRouter(const Table& table);

  // The ChildTable::id for a full row of the table. 23502 or 23514 if there is none.
  StatusOr<DescriptorId> Route(std::span<const Datum> row) const;

 private:
  const Table& table_;
  const PartitionMap partitions_;
  const size_t ordinal_;
};

}  // namespace orrery::sql
