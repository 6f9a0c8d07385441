// T33. The loss of an unreplicated lock shows only in the condition of the write that follows. The lock of a row that
// turns out not to be written is therefore *kept*: requested again, as a replicated one. Pure functions.
#pragma once

#include <string>
#include <utility>
#include <variant>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// Precondition: the transaction has locked the row.
inline GetRequest KeptLock(std::string key, LockStrength strength) {
  return {.key = std::move(key), .lock = strength, .durability = LockDurability::kReplicated, .mode = GetMode::kNewest};
}

// Whether it keeps a lock that has excluded all other writers.
inline bool KeepsExclusiveLock(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  return get != nullptr && get->mode == GetMode::kNewest && get->durability == LockDurability::kReplicated &&
         storage::Conflicts(get->lock, get->lock);
}

}  // namespace orrery::kv
