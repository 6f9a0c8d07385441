// MappedAllocator is for arrays that many threads build and discard under one budget. The heap retains the peak of each
// of its arenas, which adds up to several times that budget; these blocks return to the system when they are freed.
// Small blocks stay on the heap, and large ones get huge pages. Thread-safe.
#pragma once

#include <cstddef>

namespace orrery {

void* AllocateMapped(size_t bytes);
void FreeMapped(void* block, size_t bytes);

template <class T>
struct MappedAllocator {
  using value_type = T;
  T* allocate(size_t count) { return static_cast<T*>(AllocateMapped(count * sizeof(T))); }
  void deallocate(T* block, size_t count) { FreeMapped(block, count * sizeof(T)); }
  bool operator==(const MappedAllocator&) const = default;
};

}  // namespace orrery
