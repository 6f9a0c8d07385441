// The program's code and constants on huge pages (docs/design/performance.md, "Huge pages").
#pragma once

#include <cstdint>

namespace orrery::cli {

inline constexpr uint64_t kHugePageBytes = uint64_t{2} << 20;

// Asks Linux to keep what the program only reads and runs on huge pages of the file cache, which all its processes
// share. It may read the whole program from the disk. Where the kernel or the file system has no such pages, or none is
// free, nothing changes but speed. Returns how many bytes it has asked for. Any thread, any number of times.
uint64_t AskForHugeProgramPages();

}  // namespace orrery::cli
