// Compactions that RocksDB would not schedule, and its backlog (docs/design/storage.md, "Compaction").
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "orrery/runtime/sync.h"
#include "rocksdb/db.h"

namespace orrery::storage {

// TombstoneRuns compacts long runs of tombstones without a live entry, which a scan would step over one by one. A
// file's own share of tombstones says little: in a steady state, half of all writes are deletions. Thread-safe.
class TombstoneRuns {
 public:
  static constexpr size_t kDeletionsPerSample = 256;

  // A deleted key, around which there may be a run.
  void AddSample(std::string_view key);
  // Examines the samples until it finds a run, and waits for its compaction. False: there was none.
  bool CompactNext(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

 private:
  runtime::Mutex mutex_{"tombstone runs"};
  std::set<std::string, std::less<>> samples_ ABSL_GUARDED_BY(mutex_);
  std::string examined_to_ ABSL_GUARDED_BY(mutex_);
};

// If the family has more than `files_min` small files, merges one group of adjacent ones. False: it did not.
bool MergeSmallFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, size_t files_min);

// The part of Engine::Backlog that is due to the family's files.
double CompactionBacklog(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

}  // namespace orrery::storage
