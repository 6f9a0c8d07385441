// The memory that a read or write of a long key needs.
#pragma once

#include <cstddef>

#include "orrery/base/status.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// 0 for a value whose length is fixed or small.
inline size_t VariableBytesOf(const Datum& value) {
  return value.kind() == Datum::Kind::kBytes ? value.as_bytes().size() : 0;
}

// A key is also copied into latches, locks, intents and the record of its transaction, and each message and log entry
// repeats those. A key of 20 MB was measured to take 1 GB to write, and 360 MB to look up.
// 53200 unless there is enough for a write. The arguments are sums if several keys are written together.
inline Status CheckSpaceForKey(size_t key_bytes, size_t value_bytes = 0) {
  constexpr size_t kCopiesOfKey = 50;
  constexpr size_t kCopiesOfValue = 5;
  constexpr size_t kHarmlessBytes = size_t{16} << 10;
  if (key_bytes + value_bytes <= kHarmlessBytes) return OkStatus();
  return Interruptibly(0, [bytes = kCopiesOfKey * key_bytes + kCopiesOfValue * value_bytes] {
    AnnounceAllocation(bytes);
    return OkStatus();
  });
}

}  // namespace orrery::sql
