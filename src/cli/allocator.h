// How dbserver uses its allocator, jemalloc (docs/design/bulk_load.md, "Memory of blocks").
#pragma once

#include <cstdint>

namespace orrery::cli {

// Has blocks of any size kept for the next that need them, in the place of giving large ones back to the system at once. To be
// called once, before other threads allocate. Does nothing where another allocator is linked (sanitizers).
void KeepLargeBlocks();

// Gives all memory that was freed back to the system at once. Any thread. Does nothing likewise.
void ReturnFreedMemory();

// From now on the process gets no huge pages. They keep memory that the allocator has given back or never used, and
// that it does not count; what was freed in them goes back now. Any thread.
void ForgoHugePages();

struct HeapBytes {
  uint64_t resident = 0;  // with what was freed lately and is kept
  uint64_t in_use = 0;
};
// Zeros where another allocator is linked.
HeapBytes MeasureHeap();
// For WorkLimits. Also returns freed memory to the system if the process would otherwise exceed the limit.
bool HeapHasSpace(uint64_t bytes, uint64_t heap_bytes_max);

}  // namespace orrery::cli
