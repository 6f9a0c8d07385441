// ColumnCache holds disjoint chunks of this node's store. It needs no invalidation, since readers validate each chunk
// through its image. Thread-safe.
#pragma once

#include <string_view>

#include "orrery/runtime/sync.h"
#include "orrery/sql/exec/lru_map.h"
#include "sql/exec/fragments/chunk.h"

namespace orrery::sql::columnar {

class ColumnCache {
 public:
  explicit ColumnCache(uint64_t bytes_max) : chunks_(bytes_max) {}

  // The chunk whose span contains the key, or null.
  ChunkPtr Find(std::string_view key);
  // Replaces the chunks that it overlaps.
  void Put(const ChunkPtr& chunk);
  uint64_t bytes();

 private:
  runtime::Mutex mutex_{"column cache"};
  LruMap<ChunkPtr> chunks_ ABSL_GUARDED_BY(mutex_);  // by the end of their spans
};

}  // namespace orrery::sql::columnar
