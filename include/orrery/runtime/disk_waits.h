// Tells a reader whether its reads come from the disk, which is hundreds of times slower than any cache.
#pragma once

#include <cstdint>

namespace orrery::runtime {

// For a read of the calling thread that the operating system's cache could not serve.
void NoteDiskWait();
// It stays 0 in simulation, and on file systems that do not tell.
uint64_t DiskWaitsOfThread();

}  // namespace orrery::runtime
