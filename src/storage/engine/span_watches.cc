#include "orrery/storage/engine/span_watches.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/engine/mvcc_ops.h"

namespace orrery::storage {

void SpanWatches::LimitTotal(size_t bytes_max) {
  const runtime::MutexLock lock(mutex_);
  bytes_max_ = bytes_max;
}

SpanWatches::Handle SpanWatches::Start(std::string lower, std::string upper, size_t bytes_max) {
  const runtime::MutexLock lock(mutex_);
  auto next = FirstEndingAfterLocked(lower);
  if (next != watches_.end() && next->first <= lower) next = EndLocked(next);
  if (next != watches_.end()) upper = std::min(upper, next->first);
  watches_[lower] = {.upper = upper, .id = ++last_id_, .bytes_max = bytes_max, .written = {}};
  is_empty_ = false;
  std::atomic_thread_fence(std::memory_order_seq_cst);  // either a writer sees the watch, or the caller the write
  return {std::move(lower), std::move(upper), last_id_};
}

void SpanWatches::Narrow(const Handle& handle, size_t bytes_max) {
  const runtime::MutexLock lock(mutex_);
  const auto found = FindLocked(handle);
  if (found == watches_.end()) return;
  bytes_ -= found->second.bytes;
  const Watch wide = std::exchange(found->second, {.upper = handle.upper, .id = handle.id, .bytes_max = bytes_max});
  for (const auto& [key, sequence] : wide.written) RecordLocked(key);
}

void SpanWatches::Record(const Handle& handle, const std::vector<std::string>& keys) {
  if (keys.empty()) return;
  const runtime::MutexLock lock(mutex_);
  if (FindLocked(handle) == watches_.end()) return;
  for (const std::string& key : keys) RecordLocked(key);
}

void SpanWatches::Stop(const Handle& handle) {
  const runtime::MutexLock lock(mutex_);
  if (const auto found = FindLocked(handle); found != watches_.end()) EndLocked(found);
}

void SpanWatches::StopOverlapping(std::string_view lower, std::string_view upper) {
  const runtime::MutexLock lock(mutex_);
  EndOverlappingLocked(lower, upper);
}

SpanWatches::Load SpanWatches::LoadOf(const Handle& handle) {
  const runtime::MutexLock lock(mutex_);
  const auto found = FindLocked(handle);
  if (found == watches_.end()) return Load::kEnded;
  const Watch& watch = found->second;
  const bool crowds_others = bytes_ > bytes_max_ / 2 && watch.bytes * watches_.size() >= bytes_;
  return watch.bytes > watch.bytes_max / 2 || crowds_others ? Load::kHeavy : Load::kLight;
}

std::optional<SpanWatches::Written> SpanWatches::WrittenAfter(const Handle& handle, uint64_t sequence,
                                                              std::string_view lower, std::string_view upper) {
  const runtime::MutexLock lock(mutex_);
  const auto found = FindLocked(handle);
  if (found == watches_.end()) return std::nullopt;
  const Watch& watch = found->second;
  Written out{.sequence = watch.sequence};
  if (watch.sequence <= sequence) return out;
  for (auto at = watch.written.lower_bound(lower); at != watch.written.end() && at->first < upper; ++at)
    if (at->second > sequence) out.keys.push_back(at->first);
  return out;
}

void SpanWatches::OnWrite(const MvccOps& ops) {
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (is_empty_) return;
  const runtime::MutexLock lock(mutex_);
  ops.ForEach([&](const MvccOp& op) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    op.kind == WriteBatch::OpKind::kDeleteRange ? EndOverlappingLocked(op.key, op.value) : RecordLocked(op.prefix);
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

SpanWatches::Watches::iterator SpanWatches::EndLocked(Watches::iterator watch) {
  bytes_ -= watch->second.bytes;
  return watches_.erase(watch);
}

void SpanWatches::EndOverlappingLocked(std::string_view lower, std::string_view upper) {
  for (auto at = FirstEndingAfterLocked(lower); at != watches_.end() && at->first < upper;) at = EndLocked(at);
}

void SpanWatches::RecordLocked(std::string_view key) {
  constexpr size_t kNodeBytes = 80;
  const auto found = FirstEndingAfterLocked(key);
  if (found == watches_.end() || key < found->first) return;
  Watch& watch = found->second;
  if (!watch.written.insert_or_assign(std::string(key), ++watch.sequence).second) return;
  watch.bytes += kNodeBytes + key.size();
  bytes_ += kNodeBytes + key.size();
  if (watch.bytes > watch.bytes_max || bytes_ > bytes_max_) EndLocked(found);
}

}  // namespace orrery::storage
