// The inner loop of long forward scans: consecutive keys without locks whose newest versions are visible rows.
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/base/kv_block.h"
#include "orrery/base/timestamp.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::storage {

struct LiveRowLimits {
  Timestamp ts;
  uint64_t rows = 0;
  uint64_t bytes = 0;               // of keys and values; the last row may exceed it
  std::string_view next_lock = {};  // the engine key of the first lock that is not before the iterator's key, if any
};

struct LiveRowCounts {
  uint64_t rows = 0;
  uint64_t bytes = 0;
  Timestamp newest;
};

// Appends rows up to a limit, or up to a key that is deleted, has a version above `ts`, or is not before the lock.
// Before and after, `versions` is on the newest version of a key or is invalid. The caller checks its status.
StatusOr<LiveRowCounts> CopyLiveRows(Iterator& versions, const LiveRowLimits& limits, KvBlock& rows);

// Moves from a version of the key with this prefix to the next key. Returns its engine key, or nothing at the end.
std::string_view SkipVersions(Iterator& versions, std::string_view prefix);

}  // namespace orrery::storage
