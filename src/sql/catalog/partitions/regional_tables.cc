#include "orrery/sql/catalog/regional_tables.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "orrery/base/assert.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/locality.h"
#include "orrery/sql/catalog/placement_options.h"

namespace orrery::sql {

const ColumnDescriptor* RegionColumnOf(const TableDescriptor& table) {
  if (table.strategy != PartitionStrategy::kList || std::ranges::count(table.options, kRegionalOption) == 0)
    return nullptr;
  const auto column = std::ranges::find(table.columns, table.partition_key[0].column_id, &ColumnDescriptor::id);
  return column == table.columns.end() ? nullptr : &*column;
}

StatusOr<std::vector<std::string>> ReadRegions(std::string_view list) {
  constexpr size_t kNameBytesMax = 32;  // it becomes part of the names of partitions
  RETURN_IF_ERROR(CheckPlacementValue(kPartitionRegionsSetting, list));
  std::vector<std::string> regions = kv::SplitLocations(list);
  const auto is_bad = [](const std::string& name) {
    return name.size() > kNameBytesMax || name.find('=') != std::string::npos;
  };
  if (regions.empty() || std::ranges::any_of(regions, is_bad)) {
    return Status(Code::kInvalidArgument, "22023",
                  "invalid value for parameter \"" + std::string(kPartitionRegionsSetting) + "\": \"" +
                      std::string(list) + "\"")
        .WithDetail("List one or more names of regions, each of at most 32 bytes and without \"=\".");
  }
  std::ranges::sort(regions);
  regions.erase(std::unique(regions.begin(), regions.end()), regions.end());
  return regions;
}

std::string RegionOfBound(const PartitionBound& bound) {
  if (bound.values.size() != 1) return "";
  const Datum value = DatumOf(oid::kText, bound.values[0]);
  return value.is_null() ? "" : std::string(value.as_bytes());
}

std::vector<DescriptorId> StoragesOfCopy(const TableDescriptor& target) {
  if (!target.is_partitioned()) return {target.storage};
  std::vector<DescriptorId> storages;
  storages.reserve(target.children.size());
  for (const ChildTable& child : target.children) storages.push_back(child.id);
  return storages;
}

std::string KeyInStorage(std::string_view key, DescriptorId storage) {
  ORRERY_ASSERT(key.starts_with(kv::kTableDataStart), "the key belongs to a table");
  key.remove_prefix(kv::kTableDataStart.size());
  uint64_t former = 0;
  const bool has_storage = ordered::ReadUint(key, former);
  ORRERY_ASSERT(has_storage, "the key of a table begins with a storage ID");
  return kv::TablePrefix(storage).append(key);
}

RegionRouter::RegionRouter(const Table& table)
    : table_(table),
      partitions_(table.descriptor),
      ordinal_(size_t(table.OrdinalOfId(table.descriptor.partition_key[0].column_id))) {}

StatusOr<DescriptorId> RegionRouter::Route(std::span<const Datum> row) const {
  const std::optional<uint32_t> position = partitions_.Route(row.subspan(ordinal_, 1));
  if (position) return table_.descriptor.children[*position].id;
  const std::string& column = table_.columns()[ordinal_].name;
  if (row[ordinal_].is_null()) {
    return Status(Code::kInvalidArgument, "23502",
                  "column \"" + column + "\" of relation \"" + table_.name() + "\" contains null values")
        .WithFields({.schema = table_.schema_name, .table = table_.name(), .column = column});
  }
  constexpr size_t kShownBytesMax = 64;
  const std::string_view value = row[ordinal_].as_bytes();
  return Status(Code::kInvalidArgument, "23514", "no partition of relation \"" + table_.name() + "\" found for row")
      .WithFields({.schema = table_.schema_name, .table = table_.name()})
      .WithDetail("Partition key of the failing row contains (" + column + ") = (" +
                  std::string(value.size() > kShownBytesMax ? "..." : value) + ").")
      .WithHint("Add the region to " + std::string(kPartitionRegionsSetting) + ", or correct the row.");
}

}  // namespace orrery::sql
