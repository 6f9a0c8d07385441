// The error of a transaction that cannot continue because it has lost a lock (T33). Gateways and ranges both raise it.
#pragma once

#include <optional>
#include <string>

#include "orrery/base/status.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/transaction.h"

namespace orrery::kv {

inline Status LostLockError(const TxnMeta& txn) {
  const TxnRetryError lost{RetryReason::kWriteTooOld, txn.id, txn.write_ts.Next(), std::string(kLostLockDetail)};
  return ToStatus(KvError{lost, std::nullopt});
}

// Whether a repetition after this error has to take the transaction's row locks again.
inline bool HasLostLocks(const TxnRetryError& error) { return error.aborted() || error.detail == kLostLockDetail; }

}  // namespace orrery::kv
