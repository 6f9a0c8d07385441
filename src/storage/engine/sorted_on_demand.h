// SortedOnDemand: a SortedList that takes its entries in when somebody reads, or when some hundred have come. One entry
// at a time finds the tree's nodes gone from the processor's cache; many in a row share them (docs/design/storage.md,
// "The memtable").
//
// Thread safety: one thread at a time adds, any number read meanwhile. Whoever finds entries that wait inserts them,
// and others who need these wait for it. RocksDB's own threads are among them, so the lock is none of the runtime's.
// Invariant: the first `sorted_` entries are in the list, the others up to `added_` in the ring.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "storage/engine/sorted_list.h"

namespace orrery::storage {

class SortedOnDemand {
 public:
  static constexpr size_t kWaitingMax = 256;

  // As SortedList::Insert: an entry whose key is there already is left out.
  void Add(SortedList::Entry entry);

  // With all entries whose Add had returned before the call.
  const SortedList& Sorted() {
    const size_t added = added_.load(std::memory_order_acquire);
    if (sorted_.load(std::memory_order_acquire) < added) SortUpTo(added);
    return list_;
  }

  // About what the tree takes once all entries are in it. It does not depend on who has read.
  size_t TreeBytes() const { return added_.load(std::memory_order_relaxed) * kTreeBytesAnEntry; }

 private:
  static constexpr size_t kTreeBytesAnEntry = 26;  // 17 to 35

  void SortUpTo(size_t added);
  void* AllocateNode(size_t bytes);

  std::atomic<size_t> added_{0};
  std::atomic<size_t> sorted_{0};
  std::atomic<int> is_sorting_{0};               // the lock of who inserts; an int, as the kernel can wait for one
  std::vector<std::unique_ptr<char[]>> chunks_;  // of the tree's nodes; under that lock, as the next one
  size_t chunk_free_bytes_ = 0;                  // at the front of the last one
  SortedList list_{[this](size_t bytes) { return AllocateNode(bytes); }};
  std::array<SortedList::Entry, kWaitingMax> ring_{};
};

}  // namespace orrery::storage
