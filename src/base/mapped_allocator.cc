#include "orrery/base/mapped_allocator.h"

#include <sys/mman.h>

#include <cstdint>
#include <new>

namespace orrery {

namespace {

constexpr size_t kMappedBytesMin = size_t{128} << 10;
constexpr size_t kMappedPageBytes = size_t{2} << 20;

size_t UpToMappedPage(size_t bytes) { return (bytes + kMappedPageBytes - 1) / kMappedPageBytes * kMappedPageBytes; }

char* MapAnonymous(size_t bytes, int flags) {
  void* const block = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
  if (block == MAP_FAILED) throw std::bad_alloc();
  return static_cast<char*>(block);
}

}  // namespace

void* AllocateMapped(size_t bytes) {
  if (bytes < kMappedBytesMin) return ::operator new(bytes);
  if (bytes < kMappedPageBytes) return MapAnonymous(bytes, MAP_POPULATE);
  bytes = UpToMappedPage(bytes);
  char* const wider = MapAnonymous(bytes + kMappedPageBytes, 0);
  const size_t skipped = UpToMappedPage(uintptr_t(wider)) - uintptr_t(wider);
  if (skipped > 0) munmap(wider, skipped);
  munmap(wider + skipped + bytes, kMappedPageBytes - skipped);
  madvise(wider + skipped, bytes, MADV_HUGEPAGE);
  return wider + skipped;
}

void FreeMapped(void* block, size_t bytes) {
  if (bytes < kMappedBytesMin) ::operator delete(block);
  else munmap(block, bytes < kMappedPageBytes ? bytes : UpToMappedPage(bytes));
}

}  // namespace orrery
