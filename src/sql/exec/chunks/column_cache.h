// ColumnCache is the directory of this node's chunks, which are disjoint, and bounds their memory. It needs no
// invalidation, since readers validate each chunk through its image. Thread-safe.
//
// A chunk takes memory from another only if that one has not been used since its own previous use, or is idle. A scan
// that exceeds the cache therefore keeps hitting one part of it, and a one-time scan evicts nothing that is in use.
// An evicted chunk keeps its file and image. Without a file only its span remains, as a record of its last use.
#pragma once

#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/clock.h"
#include "orrery/runtime/sync.h"
#include "sql/exec/chunks/chunk.h"

namespace orrery::sql::columnar {

class ColumnCache {
 public:
  ColumnCache(runtime::Clock& clock, uint64_t bytes_max) : clock_(clock), bytes_max_(bytes_max) {}

  // The chunk that contains the span's start, or null. Shortens the span to that chunk, or to the gap before the next.
  ChunkPtr Use(kv::Span& span);
  // Up to `count` chunks that end after the key, in order. They do not count as used.
  std::vector<ChunkPtr> List(std::string_view key, size_t count);

  // Replaces the chunks that it overlaps.
  void Put(const ChunkPtr& chunk);
  void PutIfVacant(const ChunkPtr& chunk);
  // Does nothing unless `before` or its evicted form is there. If memory is short, only the reader's columns are kept.
  void Update(const Chunk& before, const ChunkPtr& after, const Fragment& reader);
  void Remove(const Chunk& chunk);
  // Removes the least recently used chunks that have a file and were unused for so long, until their files add up to
  // `disk_bytes`. False if there were none.
  bool RemoveIdleFiles(Duration idle, uint64_t disk_bytes);

  uint64_t bytes();
  // Whether the directory leaves enough memory for values.
  bool HasSpaceForFiles();

 private:
  struct Entry {
    ChunkPtr chunk;
    uint64_t value_bytes = 0;
    MonoTime used = {};
    uint64_t use = 0;                        // counts all uses of the cache
    uint64_t previous_use = 0;               // 0: none
    std::list<Entry*>::iterator place = {};  // in `residents_`, if it has values
  };
  using Entries = std::map<std::string, Entry, std::less<>>;  // by the end of their spans

  Entries::iterator FindLocked(const Chunk& chunk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void InsertLocked(const ChunkPtr& chunk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool TryStoreLocked(Entry& entry, const ChunkPtr& chunk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetLocked(Entry& entry, ChunkPtr chunk) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EvictLocked(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Entries::iterator EraseLocked(Entries::iterator at) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Clock& clock_;
  const uint64_t bytes_max_;
  runtime::Mutex mutex_{"column cache"};
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  std::list<Entry*> residents_ ABSL_GUARDED_BY(mutex_);  // the least recently used first
  uint64_t value_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t other_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t uses_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::sql::columnar
