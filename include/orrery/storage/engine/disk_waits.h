// Tells a reader whether its reads come from the disk, which is hundreds of times slower than any cache.
#pragma once

#include <cstdint>

namespace orrery::storage {

// The reads of table files by the calling thread that the operating system's cache could not serve. It stays 0 in
// simulation, and on file systems that do not tell.
uint64_t DiskWaitsOfThread();

}  // namespace orrery::storage
