#include "kv/replica/eval/eval.h"
#include "orrery/kv/api/lost_lock.h"

namespace orrery::kv::eval {

StatusOr<bool> HasStoredLock(const storage::Reader& reader, const TxnMeta& txn, std::string_view key,
                             LockStrength strength) {
  ASSIGN_OR_RETURN(const auto stored, storage::MvccScanLocks(reader, key, ""));
  return std::ranges::any_of(stored, [&](const storage::LockConflict& lock) {
    return lock.txn.id == txn.id && Continues(strength, lock.strength);
  });
}

Status CheckNotLost(const Evaluation& e, std::string_view key, LockStrength strength, Timestamp locked_at) {
  // A lock in memory ends early only with a lease, or when its transaction has to continue under a new ID (T16).
  if (locked_at.IsZero() || e.txn == nullptr || locked_at > std::max(e.view.lease_start, e.txn->min_ts))
    return OkStatus();
  if (!e.view.fate_of_lock) return OkStatus();
  const LockFate fate = e.view.fate_of_lock(key, strength, locked_at);
  if (fate == LockFate::kHeld) return OkStatus();
  // An earlier request has passed this check and replicated the lock.
  ASSIGN_OR_RETURN(const bool is_stored, HasStoredLock(e.reader, *e.txn, key, strength));
  if (is_stored) return OkStatus();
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
