#include "sql/exec/chunks/column_cache.h"

#include <algorithm>
#include <utility>

namespace orrery::sql::columnar {

ChunkPtr ColumnCache::Use(kv::Span& span) {
  const runtime::MutexLock lock(mutex_);
  const auto at = entries_.upper_bound(span.start);
  if (at == entries_.end()) return nullptr;
  Entry& entry = at->second;
  const bool contains = entry.chunk->span.start <= span.start;
  span.end = std::min(span.end, contains ? at->first : entry.chunk->span.start);
  if (!contains) return nullptr;
  entry.used = clock_.MonoNow();
  entry.previous_use = std::exchange(entry.use, ++uses_);
  if (entry.value_bytes > 0) residents_.splice(residents_.end(), residents_, entry.place);
  return entry.chunk;
}

std::vector<ChunkPtr> ColumnCache::List(std::string_view key, size_t count) {
  const runtime::MutexLock lock(mutex_);
  std::vector<ChunkPtr> out;
  for (auto at = entries_.upper_bound(key); at != entries_.end() && out.size() < count; ++at)
    out.push_back(at->second.chunk);
  return out;
}

void ColumnCache::Put(const ChunkPtr& chunk) {
  const runtime::MutexLock lock(mutex_);
  InsertLocked(chunk);
}

void ColumnCache::PutIfVacant(const ChunkPtr& chunk) {
  const runtime::MutexLock lock(mutex_);
  const auto at = entries_.upper_bound(chunk->span.start);
  if (at == entries_.end() || at->second.chunk->span.start >= chunk->span.end) InsertLocked(chunk);
}

void ColumnCache::Update(const Chunk& before, const ChunkPtr& after, const Fragment& reader) {
  const runtime::MutexLock lock(mutex_);
  const auto at = FindLocked(before);
  if (at == entries_.end()) return;
  Entry& entry = at->second;
  const bool is_behind = entry.chunk->image == after->image && entry.chunk->mark.sequence > after->mark.sequence;
  if (is_behind || TryStoreLocked(entry, after)) return;
  const auto lean = std::make_shared<Chunk>(*after);
  lean->DropColumnsExceptOf(reader);
  if (lean->file) lean->keys.reset();
  if (TryStoreLocked(entry, lean)) return;
  SetLocked(entry, lean);
  EvictLocked(entry);
}

void ColumnCache::Remove(const Chunk& chunk) {
  const runtime::MutexLock lock(mutex_);
  if (const auto at = FindLocked(chunk); at != entries_.end()) EraseLocked(at);
}

bool ColumnCache::RemoveIdleFiles(Duration idle, uint64_t disk_bytes) {
  const MonoTime now = clock_.MonoNow();
  const runtime::MutexLock lock(mutex_);
  std::vector<Entries::iterator> candidates;
  for (auto at = entries_.begin(); at != entries_.end(); ++at)
    if (at->second.chunk->file && now - at->second.used >= idle) candidates.push_back(at);
  std::ranges::stable_sort(candidates, {}, [](Entries::iterator at) { return at->second.use; });
  for (uint64_t freed = 0; const Entries::iterator at : candidates) {
    if (freed >= disk_bytes) break;
    freed += at->second.chunk->file->disk_bytes();
    EraseLocked(at);
  }
  return !candidates.empty();
}

uint64_t ColumnCache::bytes() {
  const runtime::MutexLock lock(mutex_);
  return value_bytes_ + other_bytes_;
}

bool ColumnCache::HasSpaceForFiles() {
  const runtime::MutexLock lock(mutex_);
  return other_bytes_ < bytes_max_ / 2;
}

ColumnCache::Entries::iterator ColumnCache::FindLocked(const Chunk& chunk) {
  const auto at = entries_.find(chunk.span.end);
  if (at == entries_.end()) return at;
  const Chunk& present = *at->second.chunk;
  return present.span == chunk.span && present.file == chunk.file && present.image == chunk.image ? at : entries_.end();
}

void ColumnCache::InsertLocked(const ChunkPtr& chunk) {
  Entry entry{.used = clock_.MonoNow(), .use = ++uses_};
  auto at = entries_.upper_bound(chunk->span.start);
  for (; at != entries_.end() && at->second.chunk->span.start < chunk->span.end; at = EraseLocked(at))
    entry.previous_use = std::max(entry.previous_use, at->second.previous_use);
  Entry& placed = entries_.emplace_hint(at, chunk->span.end, std::move(entry))->second;
  if (TryStoreLocked(placed, chunk)) return;
  SetLocked(placed, chunk);
  EvictLocked(placed);
}

bool ColumnCache::TryStoreLocked(Entry& entry, const ChunkPtr& chunk) {
  constexpr Duration kIdle = 1min;
  const uint64_t wanted = chunk->value_bytes();
  while (wanted > entry.value_bytes && value_bytes_ - entry.value_bytes + wanted + other_bytes_ > bytes_max_) {
    Entry* const victim = residents_.empty() ? &entry : residents_.front();
    if (victim == &entry || (victim->use > entry.previous_use && entry.used - victim->used < kIdle)) return false;
    EvictLocked(*victim);
  }
  SetLocked(entry, chunk);
  return true;
}

void ColumnCache::SetLocked(Entry& entry, ChunkPtr chunk) {
  if (entry.value_bytes > 0) residents_.erase(entry.place);
  value_bytes_ -= entry.value_bytes;
  if (entry.chunk) other_bytes_ -= entry.chunk->other_bytes();
  entry.chunk = std::move(chunk);
  entry.value_bytes = entry.chunk ? entry.chunk->value_bytes() : 0;
  value_bytes_ += entry.value_bytes;
  if (entry.chunk) other_bytes_ += entry.chunk->other_bytes();
  if (entry.value_bytes > 0) entry.place = residents_.insert(residents_.end(), &entry);
}

void ColumnCache::EvictLocked(Entry& entry) {
  const ChunkPtr chunk = entry.chunk;
  if (!chunk->file && other_bytes_ > bytes_max_ / 4) {
    EraseLocked(entries_.find(chunk->span.end));
    return;
  }
  Chunk bare = chunk->file ? Chunk::OfFile(chunk->file) : Chunk{.span = chunk->span};
  if (chunk->file) bare.image = chunk->image;
  SetLocked(entry, std::make_shared<const Chunk>(std::move(bare)));
}

ColumnCache::Entries::iterator ColumnCache::EraseLocked(Entries::iterator at) {
  SetLocked(at->second, nullptr);
  return entries_.erase(at);
}

}  // namespace orrery::sql::columnar
