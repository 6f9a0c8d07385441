// What statements of READ COMMITTED say beyond batch.h: values of GetRequest::must_exist and of
// BatchHeader::can_forward_read.
#pragma once

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// Of statements that change rows which their snapshot shows, under READ COMMITTED: where that has none, the Get locks
// nothing, and waits for nobody who is about to insert one. (A leaseholder of a release that does not know it waits,
// and finds the row.)
inline constexpr uint8_t kSeenRowOnly = 3;
// The same of a row that the statement has read: only whether it has left the key since matters. What has the key now
// is another row. (An older release gives that one.) With both, the response tells where a row has moved (T34).
inline constexpr uint8_t kReadRowOnly = 4;
// With LockDurability::kConfirmed, of a transaction that commits next. The answer may be an empty value for which
// nobody was asked: the commit alone looks then, and fails with a TxnRetryError if there is none. Never sent.
inline constexpr uint8_t kTakenForGranted = 5;
// The lookup before an insertion. It waits for the transactions that write the key, but not for those that have only
// locked it, and it locks the key only if there is no value. With LockStrength::kShared it locks nothing. (A
// leaseholder that does not know this value takes the lock in any case.)
inline constexpr uint8_t kLockIfAbsent = 6;

// Of can_forward_read: the statement has read nothing, and might as well have begun now. Also a plain scan may be moved
// up then. (An older release takes it for 1.)
inline constexpr uint8_t kAnyLaterSnapshot = 2;

inline bool WantsSeenRow(const GetRequest& get) {
  return get.must_exist == kSeenRowOnly && get.lock != LockStrength::kNone;
}

// Whether no value may mean that nothing is locked.
inline bool MayLeaveUnlocked(const GetRequest& get) {
  return WantsSeenRow(get) || (get.must_exist == kReadRowOnly && get.lock != LockStrength::kNone);
}

// The batch is one Get that WantsSeenRow, perhaps with the record of its transaction.
inline bool WantsSeenRow(const BatchRequest& batch) {
  const auto* get = batch.requests.empty() ? nullptr : std::get_if<GetRequest>(&batch.requests[0]);
  const bool is_alone = batch.requests.size() == 1 ||
                        (batch.requests.size() == 2 && std::holds_alternative<HeartbeatTxnRequest>(batch.requests[1]));
  return get && WantsSeenRow(*get) && is_alone && batch.header.txn;
}

}  // namespace orrery::kv
