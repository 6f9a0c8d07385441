#include "cli/allocator.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <fstream>

#include "cli/program_pages.h"

extern "C" {
// jemalloc's settings, which it looks for by this name. What has not been used for ten seconds is the system's to take whenever it
// needs memory (MADV_FREE), and not given back before: the next load would fetch it anew, page by page.
// The heap is on huge pages also where the system gives them only to who asks (docs/design/performance.md).
extern const char* const malloc_conf;
const char* const malloc_conf = "oversize_threshold:0,muzzy_decay_ms:-1,thp:always";

// jemalloc's control of what runs; null without jemalloc.
[[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_bytes, void* new_value, size_t new_bytes);
}

namespace orrery::cli {
namespace {

bool MayHaveHugePages() { return prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) == 0; }

}  // namespace

// The linker puts Advise in the place of madvise, and the C library's under this name.
int AdviseKernel(void* address, size_t bytes, int advice) __asm__("__real_madvise");
int Advise(void* address, size_t bytes, int advice) __asm__("__wrap_madvise");

// Linux splits a huge page of which a part is freed, and hardly ever joins it again. So only whole ones are the
// system's to take; MADV_FREE promises nothing about what a page holds afterwards.
[[gnu::used]] int Advise(void* address, size_t bytes, int advice) {
  if (advice != MADV_FREE || !MayHaveHugePages()) return AdviseKernel(address, bytes, advice);
  const size_t before_first = (kHugePageBytes - reinterpret_cast<uintptr_t>(address) % kHugePageBytes) % kHugePageBytes;
  if (bytes < before_first + kHugePageBytes) return 0;
  const size_t whole = (bytes - before_first) / kHugePageBytes * kHugePageBytes;
  return AdviseKernel(static_cast<char*>(address) + before_first, whole, advice);
}

// The first arena, where every eighth thread of a machine with two processors allocates, is made before jemalloc has read the
// settings, and keeps the default of 8 MiB (5.3.0).
void KeepLargeBlocks() {
  if (mallctl == nullptr) return;
  size_t never = SIZE_MAX;
  (void)mallctl("arena.0.oversize_threshold", nullptr, nullptr, &never, sizeof(never));
}

void ReturnFreedMemory() {
  if (mallctl != nullptr) (void)mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // MALLCTL_ARENAS_ALL
}

void ForgoHugePages() {
  if (!MayHaveHugePages() || prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0) != 0) return;
  ReturnFreedMemory();  // what Advise has kept, the allocator takes for given away
}

HeapBytes MeasureHeap() {
  if (mallctl == nullptr) return {};
  uint64_t epoch = 1;  // written: the numbers are of now
  (void)mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch));
  const auto read = [](const char* name) {
    size_t bytes = 0;
    size_t size = sizeof(bytes);
    return mallctl(name, &bytes, &size, nullptr, 0) == 0 ? uint64_t(bytes) : 0;
  };
  return {.resident = read("stats.resident"), .in_use = read("stats.active")};
}

bool HeapHasSpace(uint64_t bytes, uint64_t heap_bytes_max) {
  if (MeasureHeap().in_use + bytes > heap_bytes_max) return false;
  const auto resident_bytes = [] {
    uint64_t pages = 0;
    std::ifstream("/proc/self/statm") >> pages >> pages;
    return pages * uint64_t(sysconf(_SC_PAGESIZE));
  };
  if (resident_bytes() + bytes <= heap_bytes_max / 4 * 3) return true;
  ForgoHugePages();
  ReturnFreedMemory();
  // The program and the stacks count too, beyond an allowance.
  constexpr uint64_t kOutsideHeapBytes = uint64_t{48} << 20;
  return mallctl == nullptr || resident_bytes() + bytes <= heap_bytes_max + kOutsideHeapBytes;
}

}  // namespace orrery::cli
