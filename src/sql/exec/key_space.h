// The memory that a read or write of long keys needs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <variant>

#include "orrery/base/status.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/commands.h"
#include "orrery/kv/client/database.h"

namespace orrery::sql {

// A key is also copied into latches, locks, intents and the record of its transaction, and each message and log entry
// repeats those. A key of 20 MB was measured to take 1 GB to write, and 360 MB to look up.
// Writing 100 keys of 1 MB together took 1.5 GB.
inline constexpr size_t kCopiesOfFirstKey = 50;
inline constexpr size_t kCopiesOfFurtherKey = 15;

// 53200 unless the node can allocate that much.
inline Status CheckSpaceForCopies(size_t bytes) {
  return Interruptibly(0, [bytes] {
    AnnounceAllocation(bytes);
    return OkStatus();
  });
}

// For code that builds keys, after each of them. `value_bytes`: what an index entry repeats of its row.
inline Status CheckSpaceForKey(size_t key_bytes, size_t value_bytes = 0) {
  constexpr size_t kCopiesOfValue = 5;
  constexpr size_t kHarmlessBytes = size_t{16} << 10;
  if (key_bytes + value_bytes <= kHarmlessBytes) return CheckWork();  // many short keys add up
  return CheckSpaceForCopies(kCopiesOfFirstKey * key_bytes + kCopiesOfValue * value_bytes);
}

// For code that sends a batch. An ordinary batch is not counted: only its long keys, and requests beyond its usual
// size, which the entries of an inverted index can exceed.
inline Status CheckSpaceToSend(const kv::Batch& batch) {
  constexpr size_t kShortKeyBytes = size_t{4} << 10;
  constexpr size_t kUsualRequestsMax = 65'536;
  constexpr size_t kBytesPerRequest = 500;
  const bool is_oversized = batch.requests.size() > kUsualRequestsMax;
  size_t sum = 0;
  size_t longest = 0;
  for (const kv::Request& request : batch.requests) {
    const auto* const get = std::get_if<kv::GetRequest>(&request);
    const std::string* const key = get != nullptr ? &get->key : kv::WrittenKeyOf(request);
    if (key == nullptr || key->size() <= kShortKeyBytes) continue;
    sum += key->size();
    longest = std::max(longest, key->size());
  }
  if (sum == 0 && !is_oversized) return OkStatus();
  return CheckSpaceForCopies(kCopiesOfFirstKey * longest + kCopiesOfFurtherKey * (sum - longest) +
                             kBytesPerRequest * batch.requests.size());
}

}  // namespace orrery::sql
