#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {
namespace {

// An insertion of an existing key fails without waiting for the transactions that have only locked it.
Status FailIfPresent(const Evaluation& e, const std::string& key, const Status& conflict) {
  auto options = e.ReadOptions();
  options.strength = LockStrength::kExclusive;
  options.newest = e.takes_newest();
  options.ignores_locks = true;
  auto found = storage::MvccGet(e.reader, key, e.read_ts, options);
  if (!found.ok()) return TellIfTaken(e, key, found.status());
  if (!*found || (*found)->is_deletion) return conflict;
  return ToStatus(KvError{ConditionFailedError{key, std::move((*found)->value)}, std::nullopt});
}

}  // namespace

Status TellIfTaken(const Evaluation& e, std::string_view key, const Status& status) {
  const bool keeps_snapshot = e.txn != nullptr && e.txn->isolation == kRepeatableReadLevel;
  if (!keeps_snapshot || status.payload<storage::WriteTooOldError>() == nullptr) return status;
  // The write has met no other transaction's intent, but may have one of its own that was rolled back.
  storage::MvccReadOptions committed;
  committed.lock_policy = storage::LockPolicy::kInconsistent;
  ASSIGN_OR_RETURN(auto newest, storage::MvccGet(e.overlay, key, Timestamp::Max(), committed));
  if (!newest) return status;  // it was taken and given up again
  return ToStatus(KvError{ConditionFailedError{std::string(key), std::move(newest->value)}, std::nullopt});
}

void DeclareLatches(LatchSet& latches, const ConditionalPutRequest& request) {
  latches.WriteRow(request.key, IntentOf(request));
  if (!request.expected && request.deletes == 0) latches.MarkInsertion();
}

StatusOr<Response> Evaluate(Evaluation& e, const ConditionalPutRequest& request) {
  std::optional<std::string_view> expected;
  if (request.expected) expected = *request.expected;
  // T33. The other levels cannot write over a version above their snapshot in any case.
  const bool is_locked = e.txn != nullptr && !request.locked_at.IsZero();
  const bool checks_version = is_locked && e.takes_newest();
  const auto lost = [&] { return ToStatus(KvError{ConditionFailedError{request.key, std::nullopt}, std::nullopt}); };
  const LockStrength needed = expected ? IntentOf(request) : LockStrength::kNoKeyIntent;  // nothing refers to a new row
  const Status held = CheckNotLost(e, request.key, needed, request.locked_at);
  // The commit of a buffered write expects a failed condition, also on the gateway of an older release.
  if (!held.ok()) return GetError<TxnRetryError>(held) ? lost() : held;
  auto result = storage::MvccConditionalPut(
      e.overlay, request.key, checks_version ? request.locked_at : e.condition_ts(), request.written(), expected,
      storage::IfMissing::kFail, e.WriteOptions(IntentOf(request), request.departures));
  if (!result.ok()) {
    const auto* newer = result.status().payload<storage::WriteTooOldError>();
    if (checks_version && newer != nullptr && newer->actual_ts > request.locked_at.Next()) return lost();
    if (const auto* failed = result.status().payload<storage::ConditionFailedError>()) {
      return ToStatus(KvError{ConditionFailedError{request.key, failed->actual}, std::nullopt});
    }
    const bool inserts = !request.expected && request.deletes == 0;
    if (inserts && e.txn != nullptr && result.status().payload<storage::LockConflictError>() != nullptr) {
      return FailIfPresent(e, request.key, result.status());
    }
    return inserts ? TellIfTaken(e, request.key, result.status()) : result.status();
  }
  e.NoteWritten(*result, request.key, IntentOf(request));
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
