#include "sql/exec/fragments/column_cache.h"

namespace orrery::sql::columnar {

ChunkPtr ColumnCache::Find(std::string_view key) {
  const runtime::MutexLock lock(mutex_);
  const auto at = chunks_.entries().upper_bound(key);
  return at != chunks_.entries().end() && at->second.value->image->span().start <= key ? chunks_.Use(at) : nullptr;
}

void ColumnCache::Put(const ChunkPtr& chunk) {
  const kv::Span& span = chunk->image->span();
  const runtime::MutexLock lock(mutex_);
  auto at = chunks_.entries().upper_bound(span.start);
  while (at != chunks_.entries().end() && at->second.value->image->span().start < span.end) at = chunks_.Erase(at);
  chunks_.Put(span.end, chunk, chunk->bytes());
}

uint64_t ColumnCache::bytes() {
  const runtime::MutexLock lock(mutex_);
  return chunks_.bytes();
}

}  // namespace orrery::sql::columnar
