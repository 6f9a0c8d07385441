// The memory that a read or write of a long key needs.
#pragma once

#include <cstddef>

#include "orrery/base/status.h"
#include "orrery/base/work_limits.h"

namespace orrery::sql {

// A key is also copied into latches, locks, intents and the record of its transaction, and each message and log entry
// repeats those. A key of 20 MB was measured to take 1 GB to write, and 360 MB to look up.
// 53200 unless there is enough for a write.
inline Status CheckSpaceForKey(size_t key_bytes) {
  constexpr size_t kCopiesOfKey = 50;
  constexpr size_t kHarmlessKeyBytes = size_t{16} << 10;
  if (key_bytes <= kHarmlessKeyBytes) return OkStatus();
  return Interruptibly(0, [key_bytes] {
    AnnounceAllocation(kCopiesOfKey * key_bytes);
    return OkStatus();
  });
}

}  // namespace orrery::sql
