#include "backup/storage_totals.h"

#include <algorithm>

#include "orrery/backup/manifest.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/inverted_index.h"

namespace orrery::backup {

StorageTotals::StorageTotals(const sql::Table& table) {
  const size_t of_table = kv::TablePrefix(table.descriptor.storage).size();
  for (const sql::Table::Index& index : table.indexes)
    indexes_.push_back({.prefix = index.key_prefix.substr(of_table)});
  if (table.descriptor.values_apart) ordered::AppendUint(indexes_.emplace_back().prefix, 0);  // their chunks
}

StorageTotals::StorageTotals(const std::vector<std::string>& prefixes) {
  for (const std::string& prefix : prefixes) indexes_.push_back({.prefix = prefix});
}

std::vector<std::string> StorageTotals::prefixes() const {
  std::vector<std::string> all;
  all.reserve(indexes_.size());
  for (const OfIndex& index : indexes_) all.push_back(index.prefix);
  return all;
}

bool StorageTotals::Add(std::string_view key, std::string_view value) {
  for (size_t i = 0; i <= indexes_.size() && !indexes_.empty(); ++i) {
    const size_t candidate = i == 0 ? last_ : i - 1;
    OfIndex& index = indexes_[candidate];
    if (!key.starts_with(index.prefix)) continue;
    last_ = candidate;
    ++index.count;
    index.checksum += RowChecksum(key, value);
    return true;
  }
  return false;
}

bool StorageTotals::AddCounted(std::string_view prefix, uint64_t count, uint64_t checksum) {
  const auto index = std::ranges::find(indexes_, prefix, &OfIndex::prefix);
  if (index == indexes_.end()) return false;
  index->count += count;
  index->checksum += checksum;
  return true;
}

Status CheckEntryCounts(const sql::Table& table, const StorageTotals& totals, bool may_be_stale) {
  for (size_t i = 1; i < table.indexes.size(); ++i) {
    const sql::IndexDescriptor& index = table.indexes[i].descriptor;
    if (!index.predicate_sql.empty() || sql::IsInverted(index)) continue;
    if (may_be_stale && std::ranges::count(index.parts, 0U, &sql::IndexPart::column_id) > 0) continue;
    const uint64_t entries = totals.indexes()[i].count;
    if (entries == totals.rows().count) continue;
    return DataLossError("index " + index.name + " of table " + table.schema_name + "." + table.name() + " has " +
                         std::to_string(entries) + " entries for " + std::to_string(totals.rows().count) + " rows");
  }
  return OkStatus();
}

}  // namespace orrery::backup
