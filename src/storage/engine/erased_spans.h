// ErasedSpans frees the disk space of large range deletions. RocksDB would keep it until new writes happen to cause a
// compaction there. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/sync.h"
#include "rocksdb/db.h"
#include "storage/engine/disk_room.h"

namespace orrery::storage {

class ErasedSpans {
 public:
  void Add(std::string_view begin, std::string_view end);
  // Call it every few seconds. It schedules a flush or compactions, and waits only for those of a small store.
  void Reclaim(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const DiskRoom& room);
  // For a full disk, where compactions cannot start. Deletes the files of the last level that hold only erased entries,
  // in this call or a later one. One task at a time.
  void DeleteWholeFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);
  // Whether a span was added since the last call.
  bool TakeNews() { return has_news_.exchange(false); }

 private:
  struct Span {
    std::string begin, end;
    int rounds = 0;
    uint64_t since = 0;  // from the first round on: a sequence number that is not before the erasure
  };
  static uint64_t DroppableBytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, std::vector<Span> spans);
  void FindDeadFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

  // Invariant: no snapshot at or above `dead_since_` sees an entry of these files.
  std::vector<std::string> dead_files_;
  uint64_t dead_since_ = 0;
  std::atomic<bool> has_news_{false};
  runtime::Mutex mutex_{"erased spans"};
  std::vector<Span> spans_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::storage
