// What the statements of READ COMMITTED ask of a batch beyond plain reads and locks. Pure functions.
#pragma once

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// Of can_forward_read: the statement has read nothing, and might as well have begun now. Also a plain scan may be moved
// up then. (An older release takes it for 1.)
inline constexpr uint8_t kAnyLaterSnapshot = 2;

inline bool WantsSeenRow(const GetRequest& get) {
  return get.mode == GetMode::kSeenRowOnly && get.lock != LockStrength::kNone;
}

// Whether no value may mean that nothing is locked.
inline bool MayLeaveUnlocked(const GetRequest& get) {
  return WantsSeenRow(get) || (get.mode == GetMode::kReadRowOnly && get.lock != LockStrength::kNone);
}

// The batch is one Get that WantsSeenRow, perhaps with the record of its transaction.
inline bool WantsSeenRow(const BatchRequest& batch) {
  const auto* get = batch.requests.empty() ? nullptr : std::get_if<GetRequest>(&batch.requests[0]);
  const bool is_alone = batch.requests.size() == 1 ||
                        (batch.requests.size() == 2 && std::holds_alternative<HeartbeatTxnRequest>(batch.requests[1]));
  return get && WantsSeenRow(*get) && is_alone && batch.header.txn;
}

}  // namespace orrery::kv
