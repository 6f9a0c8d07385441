// The totals of tables, computed from the cluster and from a backup's objects, for comparing the two
// (docs/design/verification.md). Unlike those of a manifest, they are never derived from other totals, and their
// checksums include large values.
#pragma once

#include <string>
#include <vector>

#include "orrery/backup/service.h"

namespace orrery::backup {

// A permanent table or materialized view.
struct StoredTable {
  TableTotals totals;  // its ID and names; the rest is zero until it is computed
  kv::Span storage;
  std::string row_prefix;
};

// Ordered by storage. Here and below, `at` lies in the past by more than clocks differ.
StatusOr<std::vector<StoredTable>> ListTables(const runtime::Context& context, kv::Database& database, Timestamp at);

// These call `pace` with the size of each page or object that they have read.
using PaceReads = std::function<Status(uint64_t bytes)>;
Status AddTotalsOfCluster(const runtime::Context& context, kv::Database& database, Timestamp at, StoredTable& table,
                          const PaceReads& pace);
// Reads the backup and its parents. It holds one object at a time, and 18 MiB of key hashes.
Status AddTotalsOfBackup(const runtime::Context& context, Repository& repository, const std::string& id,
                         std::vector<StoredTable>& tables, const PaceReads& pace);

// The IDs of the most recent backups, in all locations. Some may have been deleted, or never published.
StatusOr<std::vector<std::string>> ReadRecordedBackups(const runtime::Context& context, kv::Database& database);

}  // namespace orrery::backup
