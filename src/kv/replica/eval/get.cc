#include "kv/replica/eval/commands.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/storage/mvcc/departure.h"

namespace orrery::kv::eval {
namespace {

// Whoever is at work here holds what he holds: his record need not be asked by a request of its own, of which a worker
// would send one for each job that others have taken before him.
Status LeaveOutUnlessAtWork(Evaluation& e, const storage::LockConflict& lock) {
  ASSIGN_OR_RETURN(const bool at_work, IsAtWork(e.reader, e.view, lock.txn));
  if (!at_work) e.LeaveOut(lock);
  return OkStatus();
}

// SKIP LOCKED: what others hold, or wait for, is left out, whatever kind of lock it is.
StatusOr<bool> IsHeldByOthers(Evaluation& e, const GetRequest& request) {
  if (const auto wait = e.view.would_wait_at(request.key, request.lock)) {
    if (!wait->is_claim) RETURN_IF_ERROR(LeaveOutUnlessAtWork(e, {request.key, wait->holder, request.lock}));
    return true;
  }
  const Status conflicts = storage::MvccCheckForConflicts(e.reader, request.key, e.txn, request.lock);
  const auto* held = conflicts.payload<storage::LockConflictError>();
  if (!held) return conflicts.ok() ? StatusOr<bool>(false) : StatusOr<bool>(conflicts);
  for (const storage::LockConflict& lock : held->locks) RETURN_IF_ERROR(LeaveOutUnlessAtWork(e, lock));
  return true;
}

// A statement that has read nothing yet may as well begin after the newer version, which saves a look at those before
// it. That does not do if the row has just left: the statement must not take its successor. False: it sees no row.
StatusOr<bool> SeesRow(const Evaluation& e, const GetRequest& request, const storage::MvccValue& newer) {
  const bool may_begin_later = e.header.can_forward_read != 0;
  if (!may_begin_later || newer.is_deletion || newer.has_departures) {
    if (!WantsSeenRow(request)) return true;
    ASSIGN_OR_RETURN(const auto seen, storage::MvccGet(e.reader, request.key, e.read_ts, e.ReadOptions()));
    if (seen || !may_begin_later) return seen.has_value();
  }
  return storage::WriteTooOldStatus(request.key, newer.ts.Next());
}

// Whether a row with a newer version is certainly missing from a snapshot that cannot move.
StatusOr<bool> FollowsSnapshot(const Evaluation& e, const GetRequest& request) {
  if (e.header.can_forward_read != 0) return false;
  const auto seen = storage::MvccGet(e.reader, request.key, e.read_ts, e.ReadOptions());
  if (seen.ok()) return !seen->has_value();
  const bool is_open = seen.status().payload<storage::UncertaintyError>() != nullptr ||
                       seen.status().payload<storage::LockConflictError>() != nullptr;
  return is_open ? StatusOr<bool>(false) : StatusOr<bool>(seen.status());
}

// T34. Whether the row that the request is for has left the key: what has the key now is another row.
StatusOr<bool> HasLeft(Evaluation& e, const GetRequest& request, GetResponse& response) {
  const storage::RowAtKey row = request.row.ts.IsZero() ? storage::RowAtKey{.ts = e.read_ts} : request.row;
  ASSIGN_OR_RETURN(storage::RowFate fate, storage::MvccTraceRow(e.reader, request.key, row));
  if (fate.ts.IsZero()) return false;
  e.txn->write_ts.Forward(fate.ts.Next());
  response.newer = fate.ts;
  response.left = std::move(fate.left);
  return response.left.has_value();
}

}  // namespace

void DeclareLatches(LatchSet& latches, const GetRequest& request) {
  latches.ReadRows(request.Keys(), request.lock);
  if (request.mode == GetMode::kLockIfAbsent && latches.txn() != nullptr) latches.MarkInsertion();
}

// A locking Get locks the key whether or not it has a value: constraint checks rely on that (T23). Only for what the
// snapshot shows it needs one.
StatusOr<Response> Evaluate(Evaluation& e, const GetRequest& request) {
  RETURN_IF_ERROR(CheckNotLost(e, request.key, request.lock, request.locked_at));
  auto options = e.ReadOptions();
  options.strength = e.txn ? request.lock : LockStrength::kNone;
  if (e.view.planted == PlantedBug::kKeyShareLocksNothing && request.lock == LockStrength::kKeyShared) {
    options.strength = LockStrength::kNone;
  }
  const bool locks = options.strength != LockStrength::kNone;
  const bool only_seen = locks && WantsSeenRow(request);
  const bool may_leave = locks && MayLeaveUnlocked(request);
  const bool only_absent = request.mode == GetMode::kLockIfAbsent;
  options.ignores_locks = only_absent;
  // Who has read nothing yet moves its snapshot instead.
  const bool needs_newest = request.mode != GetMode::kPlain && !only_absent;
  options.newest = may_leave ? e.takes_newest() : (e.takes_newest() && e.header.can_forward_read == 0) || needs_newest;
  if (e.header.wait == WaitPolicy::kSkip && locks) {
    ASSIGN_OR_RETURN(const bool held, IsHeldByOthers(e, request));
    if (held) return Response(GetResponse{});
  }
  ASSIGN_OR_RETURN(auto value, storage::MvccGet(e.reader, request.key, e.read_ts, options));
  const bool is_newer = value && value->is_newer;
  const bool names_row = !request.row.ts.IsZero();
  if (may_leave && is_newer && !names_row) {
    ASSIGN_OR_RETURN(const bool sees_row, SeesRow(e, request, *value));
    if (!sees_row) return Response(GetResponse{});
  }
  if (is_newer && request.mode == GetMode::kNewest && request.lock == LockStrength::kKeyShared) {
    ASSIGN_OR_RETURN(const bool is_invisible, FollowsSnapshot(e, request));
    if (is_invisible) return Response(GetResponse{});  // a foreign key must not refer to it, as in PostgreSQL
  }
  GetResponse response;
  if (may_leave && (is_newer || names_row)) {
    ASSIGN_OR_RETURN(const bool has_left, HasLeft(e, request, response));
    if (has_left) return Response(std::move(response));
  }
  if (is_newer) {  // what follows from it is committed above it (T24), also if the row has gone
    response.newer = value->ts;
    e.txn->write_ts.Forward(value->ts.Next());
    if (value->is_deletion) value.reset();
  }
  // What is left out, or has gone, is not locked: the client counts on it.
  const bool leaves_none = only_seen || (locks && e.header.wait == WaitPolicy::kSkip);
  if (leaves_none && !value) return Response(std::move(response));
  if (request.mode == GetMode::kMustExist && !value) {
    return ToStatus(KvError{ConditionFailedError{request.key, std::nullopt}, std::nullopt});
  }
  if (locks && !(only_absent && (value || request.lock == LockStrength::kShared))) {
    if (request.durability == LockDurability::kReplicated) {
      RETURN_IF_ERROR(storage::MvccAcquireLock(e.overlay, request.key, request.lock, *e.txn, &e.stats));
    }
    e.local.acquired.push_back({request.key, request.lock, request.durability});
  }
  if (value) response.value = std::move(value->value);
  return Response(std::move(response));
}

}  // namespace orrery::kv::eval
