#include "storage/engine/sorted_on_demand.h"

#include "orrery/base/assert.h"

namespace orrery::storage {

void SortedOnDemand::Add(SortedList::Entry entry) {
  const size_t added = added_.load(std::memory_order_relaxed);
  if (added - sorted_.load(std::memory_order_acquire) == kWaitingMax) SortUpTo(added);
  ring_[added % kWaitingMax] = entry;
  added_.store(added + 1, std::memory_order_release);
}

void SortedOnDemand::SortUpTo(size_t added) {
  constexpr size_t kFetchedAhead = 4;
  while (is_sorting_.exchange(1, std::memory_order_acquire) != 0) is_sorting_.wait(1);
  size_t sorted = sorted_.load(std::memory_order_relaxed);
  for (; sorted < added; ++sorted) {
    if (sorted + kFetchedAhead < added) SortedList::Prefetch(ring_[(sorted + kFetchedAhead) % kWaitingMax]);
    list_.Insert(ring_[sorted % kWaitingMax]);
  }
  sorted_.store(sorted, std::memory_order_release);
  is_sorting_.store(0);
  is_sorting_.notify_all();
}

void* SortedOnDemand::AllocateNode(size_t bytes) {
  constexpr size_t kChunkBytes = 16 << 10;
  ORRERY_ASSERT(bytes <= kChunkBytes && bytes % alignof(SortedList::Link) == 0, "nodes fit a chunk, side by side");
  if (chunk_free_bytes_ < bytes) {
    chunks_.push_back(std::make_unique_for_overwrite<char[]>(kChunkBytes));
    chunk_free_bytes_ = kChunkBytes;
  }
  chunk_free_bytes_ -= bytes;
  return chunks_.back().get() + chunk_free_bytes_;
}

}  // namespace orrery::storage
