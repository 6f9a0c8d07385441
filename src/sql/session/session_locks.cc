#include "sql/session/session_locks.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/lost_lock.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/session/deadlock_watch.h"
#include "sql/session/other_sessions.h"
#include "sql/session/session_names.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

constexpr size_t kLocksMax = 10'000;  // of one session, different ones
// An idle session would keep a lock that it failed to release, so a release outlasts a failover or a repeated call.
constexpr Duration kGiveBackTimeout = 30s;
constexpr int kAttemptsMax = 16;  // after errors that are nobody's

Status TooManyLocks() {
  return Status(Code::kResourceExhausted, "53200", "out of shared memory")
      .WithDetail("A session may have " + std::to_string(kLocksMax) + " advisory locks.");
}

}  // namespace

SessionLocks::Strength SessionLocks::Held::wanted() const {
  if (session.exclusive + transaction.exclusive > 0) return Strength::kExclusive;
  return session.shared + transaction.shared > 0 ? Strength::kShared : Strength::kNone;
}

std::string SessionLocks::KeyOf(const AdvisoryKey& key) const { return AdvisoryLockKey(names_.database(), key); }

StatusOr<bool> SessionLocks::Lock(const AdvisoryKey& key, AdvisoryMode mode, Until until, IfTaken if_taken) {
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  const std::string at = KeyOf(key);
  const bool of_transaction = until == Until::kTransactionEnd;
  if (of_transaction) transaction_.NeedTransaction();
  const Strength strength = mode == AdvisoryMode::kShared ? Strength::kShared : Strength::kExclusive;
  const auto known = held_.find(at);
  const bool is_there = known != held_.end() && known->second.taken >= strength && !may_be_given_back_;
  if (!is_there) {
    ASSIGN_OR_RETURN(const bool taken, Take(at, mode, if_taken));
    if (!taken) return false;
  }
  Held& held = held_[at];
  ++(of_transaction ? held.transaction : held.session).Of(mode);
  if (held.wanted() == held.taken) unsettled_.erase(at);
  if (of_transaction) of_transaction_.emplace_back(at, mode);
  else if (statement_depth_ > 0) ++balance_[{at, mode}];
  if (!of_transaction && unlocked_before_.contains({at, mode})) ++locked_again_[{at, mode}];
  return true;
}

StatusOr<bool> SessionLocks::Unlock(const AdvisoryKey& key, AdvisoryMode mode) {
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  const std::string at = KeyOf(key);
  const Place place{at, mode};
  const auto take_one = [&place](Balance& counts) {
    const auto found = counts.find(place);
    if (found == counts.end() || found->second <= 0) return false;
    --found->second;
    return true;
  };
  if (!take_one(locked_again_) && take_one(unlocked_before_)) {
    --balance_[place];
    return true;
  }
  const auto held = held_.find(at);
  if (held != held_.end() && held->second.session.Of(mode) > 0) {
    Decrease(at, held->second.session.Of(mode), 1);
    if (statement_depth_ > 0) --balance_[place];
    RETURN_IF_ERROR(Settle());
    return true;
  }
  const std::string_view name = mode == AdvisoryMode::kShared ? "ShareLock" : "ExclusiveLock";
  state_.NoteWarning("01000", "you don't own a lock of type " + std::string(name));
  return false;
}

Status SessionLocks::UnlockAll() {
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  balance_.clear();
  unlocked_before_.clear();
  locked_again_.clear();
  for (auto& [key, held] : held_) {
    held.session = {};
    if (held.wanted() != held.taken) unsettled_.insert(key);
  }
  return Settle();
}

void SessionLocks::Decrease(const std::string& key, uint32_t& count, uint32_t by) {
  count -= std::min(count, by);
  unsettled_.insert(key);
}

void SessionLocks::RollBackTo(size_t savepoint) {
  if (of_transaction_.size() <= savepoint) return;
  while (of_transaction_.size() > savepoint) {
    const auto& [key, mode] = of_transaction_.back();
    Decrease(key, held_[key].transaction.Of(mode), 1);
    of_transaction_.pop_back();
  }
  IgnoreError(Settle(), "the next request retries");
}

// All of a session's locks are one transaction's: they stay together.
Status SessionLocks::Prepare(const kv::Txn::NotePrepared& note) {
  RETURN_IF_ERROR(Settle());
  for (const auto& [key, held] : held_) {
    if (held.session.shared + held.session.exclusive == 0) continue;
    if (held.transaction.shared + held.transaction.exclusive > 0) {
      return {Code::kUnimplemented, "0A000",
              "cannot PREPARE while holding both session-level and transaction-level locks on the same object"};
    }
    return UnsupportedError("PREPARE TRANSACTION with advisory locks of the transaction beside some of the session");
  }
  if (AreLost()) return EndForLostLocks();
  RETURN_IF_ERROR(ToSqlError(txn_->Prepare(state_.context, note)));
  of_transaction_.clear();
  Drop();  // the transaction goes on: rolling it back here does nothing
  return OkStatus();
}

Status SessionLocks::Fence(kv::Txn& committing) {
  if (!txn_) return OkStatus();
  const StatusOr<Timestamp> held_until = txn_->ConfirmLocks(state_.context);
  if (!held_until.ok()) return AreLost() ? EndForLostLocks() : ToSqlError(held_until.status());
  committing.LimitCommit(*held_until);
  return OkStatus();
}

void SessionLocks::Close() { Drop(); }

// Rolls the transaction back: all that it has locked is free.
void SessionLocks::Drop() {
  if (txn_) IgnoreError(txn_->Rollback(state_.context.WithTimeout(10s)), "an abandoned transaction expires");
  txn_.reset();
  unclean_.reset();
  held_.clear();
  unsettled_.clear();
  may_be_given_back_ = false;
}

bool SessionLocks::AreLost() {
  if (!txn_) return false;
  // The latter rolls nothing back, but says whether the transaction goes on.
  const Status usable =
      unclean_ ? MakeClean() : txn_->RollbackTo(state_.context, UINT32_MAX, kv::SavepointUse::kStatement);
  return kv::GetError<kv::TxnRetryError>(usable) != nullptr;
}

// After an error nobody knows what stands of the request that failed.
Status SessionLocks::MakeClean() {
  if (!unclean_) return OkStatus();
  const runtime::Context context = state_.context.Detached().WithTimeout(kGiveBackTimeout);
  RETURN_IF_ERROR(ToSqlError(txn_->RollbackTo(context, *unclean_, kv::SavepointUse::kClient)));
  unclean_.reset();
  return OkStatus();
}

// Gives back what is not wanted any more.
Status SessionLocks::Settle() {
  if (unsettled_.empty()) return OkStatus();
  const auto is_free = [&](const std::string& key) { return held_[key].wanted() == Strength::kNone; };
  const auto free_count = size_t(std::count_if(unsettled_.begin(), unsettled_.end(), is_free));
  if (free_count == held_.size()) {
    // A rollback removes a limited number of locks itself. pg_locks would show the others until their cleanup.
    if (txn_ && held_.size() > 1) {
      std::vector<kv::TakenLock> all;
      all.reserve(held_.size());
      for (const std::string& key : unsettled_) all.push_back({key, held_[key].after});
      IgnoreError(txn_->GiveBack(state_.context.WithTimeout(10s), all), "the rollback releases them too");
    }
    Drop();
    return OkStatus();
  }
  RETURN_IF_ERROR(MakeClean());
  std::vector<kv::TakenLock> locks;
  for (const std::string& key : unsettled_) {
    const Held& held = held_[key];
    if (held.wanted() != held.taken) locks.push_back({key, is_free(key) ? held.after : held.after_shared});
  }
  const runtime::Context context = state_.context.Detached().WithTimeout(kGiveBackTimeout);
  const Status given_back = txn_->GiveBack(context, locks);
  may_be_given_back_ = !given_back.ok();
  if (!given_back.ok()) return ToSqlError(given_back);
  for (const std::string& key : unsettled_) {
    Held& held = held_[key];
    held.taken = held.wanted();
    if (held.taken == Strength::kNone) held_.erase(key);
  }
  unsettled_.clear();
  return OkStatus();
}

// A shared lock lies below each exclusive one, and stays if only that is given back.
Status SessionLocks::TryTake(const runtime::Context& context, const std::string& key, AdvisoryMode mode,
                             IfTaken if_taken) {
  kv::Batch batch;
  batch.wait = if_taken == IfTaken::kGiveUp ? kv::WaitPolicy::kError : kv::WaitPolicy::kBlock;
  batch.lock_timeout = state_.settings.hot().lock_timeout;
  batch.Get(key, kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  if (mode == AdvisoryMode::kExclusive) batch.Get(key, kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
  return txn_->Run(context, batch);
}

StatusOr<bool> SessionLocks::Take(const std::string& key, AdvisoryMode mode, IfTaken if_taken) {
  if (may_be_given_back_) RETURN_IF_ERROR(Settle());
  if (held_.size() >= kLocksMax) return TooManyLocks();
  const auto pid = uint32_t(state_.slot->pid());
  for (int attempt = 0;; ++attempt) {
    if (AreLost()) return EndForLostLocks();
    RETURN_IF_ERROR(MakeClean());
    if (!txn_) txn_ = state_.shared.services.database.Begin({.name = "advisory locks", .owner = pid});
    txn_->BeginStatement();
    const uint32_t before = txn_->CreateSavepoint(kv::SavepointUse::kClient);
    std::optional<SessionDeadlock> deadlock;
    Status status;
    {
      const DeadlockWatch::Wait wait(state_.shared.deadlocks, state_.context, pid);
      status = TryTake(wait.context(), key, mode, if_taken);
      if (!status.ok()) deadlock = wait.deadlock();
    }
    if (status.ok()) {
      Held& held = held_[key];
      if (held.taken == Strength::kNone) held.after = before;
      if (mode == AdvisoryMode::kExclusive) held.after_shared = before + 1;
      held.taken = mode == AdvisoryMode::kExclusive ? Strength::kExclusive : std::max(held.taken, Strength::kShared);
      return true;
    }
    const auto* const conflict = kv::GetError<kv::LockConflictError>(status);
    // Even after a conflict, a delayed copy of the request could be granted unless the lock is released.
    const auto give_back = [&] { return txn_->GiveBack(state_.context, {{key, before}}); };
    if (held_.empty()) Drop();
    else if (!conflict || !give_back().ok()) unclean_ = before;
    if (conflict && conflict->timed_out == 0) return false;
    const auto* const retry = kv::GetError<kv::TxnRetryError>(status);
    const bool is_deadlock = deadlock || (retry && retry->reason == kv::RetryReason::kDeadlock);
    if (retry && !is_deadlock && attempt < kAttemptsMax) continue;
    IgnoreError(MakeClean(), "the next request retries");
    if (deadlock) return DeadlockError(state_, *deadlock);
    if (is_deadlock) return DeadlockError(state_, {retry->detail, retry->owners});
    return ToSqlError(status);
  }
}

void SessionLocks::OnRerun(const Status& cause) {
  ORRERY_ASSERT(statement_depth_ > 0, "T35: a rerun releases only the advisory locks of its own statement");
  for (const auto& [place, balance] : balance_) {
    const auto& [key, mode] = place;
    if (balance > 0) Decrease(key, held_[key].session.Of(mode), uint32_t(balance));
    if (balance < 0) unlocked_before_[place] -= balance;
  }
  balance_.clear();
  locked_again_.clear();
  while (of_transaction_.size() > statement_savepoint_) {  // the next run wants them at once
    const auto& [key, mode] = of_transaction_.back();
    Decrease(key, held_[key].transaction.Of(mode), 1);
    of_transaction_.pop_back();
  }
  // If they were kept, the next run would wait for its rows out of the order in which the statement locks (T21).
  const auto* const retry = kv::GetError<kv::TxnRetryError>(cause);
  if (retry != nullptr && kv::HasLostLocks(*retry)) IgnoreError(Settle(), "the next request retries");
}

SessionLocks::Statement::Statement(SessionLocks& locks)
    : locks_(locks), outer_savepoint_(std::exchange(locks.statement_savepoint_, locks.of_transaction_.size())) {
  ++locks_.statement_depth_;
  if (!locks_.balance_.empty()) outer_balance_.swap(locks_.balance_);
}

SessionLocks::Statement::~Statement() {
  locks_.statement_savepoint_ = outer_savepoint_;
  if (--locks_.statement_depth_ > 0) {
    if (outer_balance_.empty()) return;
    for (const auto& [place, balance] : locks_.balance_) outer_balance_[place] += balance;
    locks_.balance_.swap(outer_balance_);
    return;
  }
  locks_.balance_.clear();
  locks_.unlocked_before_.clear();
  locks_.locked_again_.clear();
  IgnoreError(locks_.Settle(), "the next request retries");
}

Status SessionLocks::EndForLostLocks() {
  state_.slot->End(
      Status(Code::kUnavailable, "57P02", "terminating connection because its advisory locks were lost")
          .WithDetail("This node could not reach the cluster for some seconds: others may have the locks now."));
  return state_.slot->end_reason();
}

}  // namespace orrery::sql
