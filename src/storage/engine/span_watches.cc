#include "orrery/storage/engine/span_watches.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/engine/mvcc_ops.h"

namespace orrery::storage {

SpanWatches::Handle SpanWatches::Start(std::string lower, std::string upper, size_t bytes_max) {
  const runtime::MutexLock lock(mutex_);
  auto next = FirstEndingAfterLocked(lower);
  if (next != watches_.end() && next->first <= lower) next = watches_.erase(next);
  if (next != watches_.end()) upper = std::min(upper, next->first);
  watches_[lower] = {.upper = upper, .id = ++last_id_, .bytes_max = bytes_max, .written = {}};
  is_empty_ = false;
  std::atomic_thread_fence(std::memory_order_seq_cst);  // either a writer sees the watch, or the caller the write
  return {std::move(lower), std::move(upper), last_id_};
}

void SpanWatches::Narrow(const Handle& handle, size_t bytes_max, const std::vector<std::string>& keys) {
  const runtime::MutexLock lock(mutex_);
  const auto found = FindLocked(handle);
  if (found == watches_.end()) return;
  const Watch wide = std::exchange(found->second, {handle.upper, handle.id, bytes_max, 0, {}});
  for (const std::string& key : wide.written) RecordLocked(key);
  for (const std::string& key : keys) RecordLocked(key);
}

void SpanWatches::Stop(const Handle& handle) {
  const runtime::MutexLock lock(mutex_);
  if (const auto found = FindLocked(handle); found != watches_.end()) watches_.erase(found);
}

bool SpanWatches::IsActive(const Handle& handle) {
  const runtime::MutexLock lock(mutex_);
  return FindLocked(handle) != watches_.end();
}

std::optional<std::vector<std::string>> SpanWatches::Written(const Handle& handle, std::string_view lower,
                                                             std::string_view upper) {
  const runtime::MutexLock lock(mutex_);
  const auto found = FindLocked(handle);
  if (found == watches_.end()) return std::nullopt;
  return std::vector(found->second.written.lower_bound(lower), found->second.written.lower_bound(upper));
}

void SpanWatches::OnWrite(const MvccOps& ops) {
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (is_empty_) return;
  const runtime::MutexLock lock(mutex_);
  ops.ForEach([&](const MvccOp& op) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (op.kind != WriteBatch::OpKind::kDeleteRange) return RecordLocked(op.prefix);
    for (auto at = FirstEndingAfterLocked(op.key); at != watches_.end() && at->first < op.value;)
      at = watches_.erase(at);
  });
  if (watches_.empty()) is_empty_ = true;
}

SpanWatches::Watches::iterator SpanWatches::FindLocked(const Handle& handle) {
  const auto found = watches_.find(handle.lower);
  return found != watches_.end() && found->second.id == handle.id ? found : watches_.end();
}

SpanWatches::Watches::iterator SpanWatches::FirstEndingAfterLocked(std::string_view key) {
  const auto next = watches_.upper_bound(key);
  return next != watches_.begin() && key < std::prev(next)->second.upper ? std::prev(next) : next;
}

void SpanWatches::RecordLocked(std::string_view key) {
  constexpr size_t kNodeBytes = 64;
  const auto found = FirstEndingAfterLocked(key);
  if (found == watches_.end() || key < found->first) return;
  Watch& watch = found->second;
  if (watch.written.emplace(key).second) watch.bytes += kNodeBytes + key.size();
  if (watch.bytes > watch.bytes_max) watches_.erase(found);
}

}  // namespace orrery::storage
