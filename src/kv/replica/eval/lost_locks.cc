#include "kv/replica/eval/eval.h"

namespace orrery::kv::eval {

Status LostLockError(const TxnMeta& txn) {
  const TxnRetryError lost{RetryReason::kWriteTooOld, txn.id, txn.write_ts.Next(), std::string(kLostLockDetail)};
  return ToStatus(KvError{lost, std::nullopt});
}

Status CheckNotLost(const Evaluation& e, std::string_view key, LockStrength strength, Timestamp locked_at) {
  // A lock in memory ends early only with a lease, or when its transaction has to continue under a new ID (T16).
  if (locked_at.IsZero() || e.txn == nullptr || locked_at > std::max(e.view.lease_start, e.txn->min_ts))
    return OkStatus();
  if (!e.view.fate_of_lock) return OkStatus();
  const LockFate fate = e.view.fate_of_lock(key, strength, locked_at);
  if (fate == LockFate::kHeld) return OkStatus();
  // An earlier request has passed this check and replicated the lock.
  ASSIGN_OR_RETURN(const auto stored, storage::MvccScanLocks(e.reader, key, ""));
  const auto is_own = [&](const storage::LockConflict& lock) {
    return lock.txn.id == e.txn->id && Continues(strength, lock.strength);
  };
  if (std::ranges::any_of(stored, is_own)) return OkStatus();
  if (fate == LockFate::kLost) {
    if (strength == LockStrength::kKeyShared) return OkStatus();  // it allows updates, and a deletion shows (T23)
    // The request itself waits for an intent, and is then evaluated again.
    const Status unchanged = storage::MvccRefresh(e.reader, key, "", locked_at, Timestamp::Max(), e.txn);
    const auto* changed = unchanged.payload<storage::RefreshFailedError>();
    if (changed == nullptr) return unchanged;
    if (changed->intent) return OkStatus();
  }
  return LostLockError(*e.txn);
}

}  // namespace orrery::kv::eval
