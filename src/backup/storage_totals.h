// StorageTotals: how many keys each index of a table has, and a checksum of them, to compare what is restored with what
// was backed up, and indexes with their table. Not thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::backup {

class StorageTotals {
 public:
  explicit StorageTotals(const sql::Table& table);
  explicit StorageTotals(const std::vector<std::string>& prefixes);
  std::vector<std::string> prefixes() const;

  // `key`: without the table's prefix. False: it belongs to no index that the table has, and does not count.
  bool Add(std::string_view key, std::string_view value);

  // What an earlier try has counted. False: the table has no such index.
  bool AddCounted(std::string_view prefix, uint64_t count, uint64_t checksum);

  struct OfIndex {
    std::string prefix;  // of its keys, without the table's
    uint64_t count = 0;
    uint64_t checksum = 0;  // the sum of RowChecksum: in whatever order they come
    friend bool operator==(const OfIndex&, const OfIndex&) = default;
  };
  const OfIndex& rows() const { return indexes_[0]; }
  const std::vector<OfIndex>& indexes() const { return indexes_; }  // as Table::indexes

 private:
  std::vector<OfIndex> indexes_;
  size_t last_ = 0;  // whose key came last: the next one's as well, mostly
};

// DataLoss if an index that has one entry of each row has another number of them.
// If entries may be stale, expression indexes are skipped.
Status CheckEntryCounts(const sql::Table& table, const StorageTotals& totals, bool may_be_stale);

}  // namespace orrery::backup
