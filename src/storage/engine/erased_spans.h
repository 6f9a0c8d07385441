// ErasedSpans frees the disk space of large range deletions. RocksDB would keep it until new writes happen to cause a
// compaction there. Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/sync.h"
#include "rocksdb/db.h"

namespace orrery::storage {

class ErasedSpans {
 public:
  void Add(std::string_view begin, std::string_view end);
  // Call it every few seconds. It schedules a flush or compactions, and never waits for them.
  void Reclaim(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

 private:
  struct Span {
    std::string begin, end;
    int rounds = 0;
  };
  runtime::Mutex mutex_{"erased spans"};
  std::vector<Span> spans_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::storage
