#include "cli/program_pages.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <span>
#include <vector>

namespace orrery::cli {
namespace {

constexpr int kCollapse = 25;  // MADV_COLLAPSE of madvise(2), since Linux 6.1; Debian 12's C library has no name for it

struct Segment {
  uintptr_t begin = 0;
  size_t bytes = 0;
};

size_t RoundedUp(size_t bytes, size_t unit) { return (bytes + unit - 1) / unit * unit; }

// Those of the program itself that nobody writes, and that begin a huge page, in the file as in memory.
std::vector<Segment> FindSegments() {
  std::vector<Segment> found;
  const auto visit = [](dl_phdr_info* object, size_t, void* segments) {
    for (const auto& header : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
      const uintptr_t begin = object->dlpi_addr + header.p_vaddr;
      const bool is_aligned =
          header.p_align >= kHugePageBytes && header.p_offset % kHugePageBytes == 0 && begin % kHugePageBytes == 0;
      if (header.p_type != PT_LOAD || (header.p_flags & PF_W) != 0 || !is_aligned) continue;
      static_cast<std::vector<Segment>*>(segments)->push_back({begin, header.p_memsz});
    }
    return 1;  // libraries follow the program
  };
  dl_iterate_phdr(visit, &found);
  return found;
}

}  // namespace

uint64_t AskForHugeProgramPages() {
  uint64_t asked = 0;
  for (const Segment& segment : FindSegments()) {
    void* const begin = reinterpret_cast<void*>(segment.begin);  // NOLINT(performance-no-int-to-ptr): as ELF tells it
    const size_t mapped = RoundedUp(segment.bytes, size_t(sysconf(_SC_PAGESIZE)));
    size_t bytes = RoundedUp(segment.bytes, kHugePageBytes);
    // mold puts hot code near the end. The file is filled up to the next segment, which makes that page whole.
    if (bytes > mapped && mremap(begin, mapped, bytes, 0) == MAP_FAILED) bytes -= kHugePageBytes;
    // The first is for later, too: what the kernel drops, or cannot do now, it gathers by and by.
    madvise(begin, bytes, MADV_HUGEPAGE);
    madvise(begin, bytes, kCollapse);
    asked += bytes;
  }
  return asked;
}

}  // namespace orrery::cli
