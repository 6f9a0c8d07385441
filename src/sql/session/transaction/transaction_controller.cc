#include "sql/session/transaction/transaction_controller.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/change_basis.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/held_tables.h"
#include "sql/session/portals/cursor_runner.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_names.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/statement_attempt.h"

namespace orrery::sql {

namespace {

Status TooLate(std::string_view what) { return {Code::kFailedPrecondition, "25001", what}; }

// T33: a transaction that has lost a lock may collide with the rows of the rival that took it, for example if both drew
// a number from one counter. The client must then get 40001, not a constraint violation that its lock should have ruled
// out. Sending the buffered writes of the earlier statements reveals the loss.
Status ConfirmViolation(const runtime::Context& context, kv::Txn& txn, uint32_t statement, const Status& error) {
  if (!error.sqlstate().starts_with("23")) return error;
  Status sent = txn.RollbackTo(context, statement, kv::SavepointUse::kStatement);
  if (!sent.ok() && !IsRetryable(sent)) return error;
  if (sent.ok()) sent = txn.OwnWritesSoFar(context).status();
  if (!sent.ok()) return ToSqlError(sent);
  const Status held = txn.ConfirmLocks(context).status();  // intents are lost if the transaction seemed abandoned
  return held.ok() ? error : ToSqlError(held).WithDetail("The transaction's locks could not be confirmed.");
}

// Whether a transaction with one snapshot has not fixed it yet, because it has only locked tables.
bool LacksSnapshot(const SessionTransaction& transaction) {
  return transaction.isolation != kv::IsolationLevel::kReadCommitted && transaction.leading_locks > 0 &&
         transaction.leading_locks == transaction.statements_run;
}

}  // namespace

Status TransactionController::RunTransaction(const ParsedTransaction& node, ResultSink& sink) {
  using Kind = ParsedTransaction::Kind;
  switch (node.kind) {
    case Kind::kBegin:
      if (transaction_.in_block()) {
        state_.Warn(sink, Severity::kWarning, "25001", "there is already a transaction in progress");
      } else {
        if (transaction_.state() == SessionTransaction::State::kImplicit) {
          transaction_.BecomeBlock();
        } else {
          transaction_.BeginTransaction(SessionTransaction::State::kBlock);
        }
        RETURN_IF_ERROR(ApplyModes(node.modes));
      }
      sink.CommandComplete(node.start_transaction ? "START TRANSACTION" : "BEGIN");
      return OkStatus();
    case Kind::kCommit:
    case Kind::kRollback: {
      bool commit = node.kind == Kind::kCommit && transaction_.state() != SessionTransaction::State::kFailed;
      if (!transaction_.in_block()) {
        if (node.chain) {
          return {Code::kFailedPrecondition, "25P01",
                  std::string(commit ? "COMMIT" : "ROLLBACK") + " AND CHAIN can only be used in transaction blocks"};
        }
        state_.Warn(sink, Severity::kWarning, "25P01", "there is no transaction in progress");
      }
      const SessionTransaction::Modes modes = transaction_.modes();
      if (commit) {
        RETURN_IF_ERROR(CommitTransaction());
      } else {
        Rollback();
      }
      state_.eval.format.transaction_time = state_.eval.statement_time;  // the same message may begin the next one
      if (node.chain) {
        transaction_.BeginTransaction(SessionTransaction::State::kBlock);
        transaction_.Begin(modes, state_.eval.statement_time, SessionTransaction::State::kBlock);
      }
      sink.CommandComplete(commit ? "COMMIT" : "ROLLBACK");
      return OkStatus();
    }
    default:
      RETURN_IF_ERROR(RunSavepoint(node));
      sink.CommandComplete(node.kind == Kind::kSavepoint ? "SAVEPOINT"
                           : node.kind == Kind::kRelease ? "RELEASE"
                                                         : "ROLLBACK");
      return OkStatus();
  }
}

Status TransactionController::ApplyModes(const std::vector<ParsedOption>& modes) {
  const bool in_savepoint = !transaction_.savepoints.empty();
  for (const ParsedOption& mode : modes) {
    if (mode.name == "transaction_isolation") {
      auto level = ParseIsolation(mode.value);
      if (!level) {
        return {Code::kInvalidArgument, "22023",
                "invalid value for parameter \"transaction_isolation\": \"" + mode.value + "\""};
      }
      if (*level == transaction_.isolation && transaction_.statements_run == 0) {
        transaction_.isolation_name = IsolationName(mode.value);
      }
      if (*level == transaction_.isolation) continue;
      if (transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION ISOLATION LEVEL must be called before any query");
      }
      if (in_savepoint) return TooLate("SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
      LeaveTransaction();  // discards an unused transaction of the previous level
      transaction_.isolation = *level;
      transaction_.isolation_name = IsolationName(mode.value);
    } else if (mode.name == "transaction_read_only") {
      const bool read_only = ParseBoolSetting(mode.value).value_or(true);
      if (!read_only && transaction_.read_only) {
        if (in_savepoint) return TooLate("cannot set transaction read-write mode inside a read-only transaction");
        if (transaction_.statements_run > 0) return TooLate("transaction read-write mode must be set before any query");
      }
      transaction_.read_only = read_only;
    } else if (mode.name == "transaction_deferrable") {
      if (in_savepoint) return TooLate("SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction");
      if (transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION [NOT] DEFERRABLE must be called before any query");
      }
      transaction_.deferrable = ParseBoolSetting(mode.value).value_or(true);
    } else if (mode.name == kSnapshotMode) {
      if (in_savepoint || transaction_.statements_run > 0)
        return TooLate("SET TRANSACTION SNAPSHOT must be called before any query");
      if (transaction_.isolation == kv::IsolationLevel::kReadCommitted) {
        return {Code::kUnimplemented, "0A000",
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ"};
      }
      ASSIGN_OR_RETURN(const Timestamp at, ImportSnapshot(state_, mode.value));
      LeaveTransaction();
      transaction_.read_at = at;
      transaction_.read_only = transaction_.has_explicit_time = true;
    } else if (mode.name == kAsOfMode) {
      if (in_savepoint || transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION AS OF SYSTEM TIME must be called before any query");
      }
      ASSIGN_OR_RETURN(const Timestamp at, ResolveAsOfTime(state_, transaction_, mode.value));
      LeaveTransaction();  // discards an unused transaction
      transaction_.read_at = at;
      transaction_.read_only = transaction_.has_explicit_time = true;
    }
  }
  return OkStatus();
}

void TransactionController::AdoptTransactionTimeout() {
  if (transaction_.state() == SessionTransaction::State::kNone) return;
  const Duration timeout = state_.settings.hot().transaction_timeout;
  if (timeout == Duration::zero()) {
    transaction_.deadline = MonoTime::Infinite();
  } else if (transaction_.deadline == MonoTime::Infinite()) {
    transaction_.deadline = state_.runtime.clock().MonoNow() + timeout;
  }
}

// T24, B40.
Status TransactionController::WithRetries(Commit commit, ResultSink* sink,
                                          const std::function<Status(kv::Txn&)>& body) {
  if (state_.frames.top().depth() > 0) return body(transaction_.OpenTxn());  // the outermost statement is retried
  const uint64_t serial = transaction_.serial;
  const uint64_t mark = sink ? sink->Mark() : 0;
  kv::Txn& txn = transaction_.OpenTxn();
  const bool whole = transaction_.statements_run == 0 && commit == Commit::kWithStatement;
  const bool by_statement = transaction_.isolation == kv::IsolationLevel::kReadCommitted;
  ++transaction_.statements_run;
  const bool lacks_snapshot = LacksSnapshot(transaction_);
  if (by_statement) txn.BeginStatement();
  else if (lacks_snapshot) txn.RenewSnapshot();
  else if (!whole) RETURN_IF_ERROR(transaction_.MakeCertain());
  const uint32_t savepoint = whole ? 0 : txn.CreateSavepoint(kv::SavepointUse::kStatement);
  const SessionSequences::Statement numbers(sequences_);
  StatementAttempt start(*this);
  for (int attempt = 0;; ++attempt) {
    transaction_.is_first_run = by_statement && attempt == 0 && state_.shared.limits.retries_max > 0;
    Status status = state_.WithOutputFailure(body(txn));
    const bool has_left_locks = std::exchange(transaction_.leaves_locks, false);
    transaction_.is_first_run = false;
    if (transaction_.serial != serial) return status;  // the statement has ended the transaction
    if (status.ok() && !whole) txn.ReleaseSavepoint(savepoint);
    if (status.ok() && lacks_snapshot) txn.RenewSnapshot();
    if (status.ok()) return status;
    if (!IsRetryable(status)) {
      return transaction_.statements_run > 1 ? ConfirmViolation(state_.context, txn, savepoint, status) : status;
    }
    const auto* retry = kv::GetError<kv::TxnRetryError>(status);
    // A deadlock victim is retried too, if the client cannot observe the retry.
    if (attempt >= state_.shared.limits.retries_max || !start.MayUndo()) return status;
    if (!whole && (!(by_statement || lacks_snapshot) || retry->aborted())) return status;
    RETURN_IF_ERROR(state_.context.Check());
    // T28: expired descriptor leases stay expired for this transaction, however often the statement runs.
    const bool is_late = retry->reason == kv::RetryReason::kDeadlineExceeded;
    if (is_late && !CheckStillHeld(transaction_.catalog.get(), state_.shared.services.database).ok()) return status;
    if (sink && !sink->Rewind(mark)) return status;
    start.Undo(status);
    sequences_.OnRerun();
    if (has_left_locks && !retry->aborted()) {  // the snapshot is still valid
      RETURN_IF_ERROR(txn.RollbackTo(state_.context, savepoint, kv::SavepointUse::kStatement));
      continue;
    }
    if (whole) {
      RETURN_IF_ERROR(txn.Restart(state_.context, status));
    } else {
      RETURN_IF_ERROR(txn.RollbackTo(state_.context, savepoint, kv::SavepointUse::kStatement));
      if (lacks_snapshot) txn.RenewSnapshot();
      else if (!txn.RestartStatement(state_.context, status).ok()) return status;
    }
    // Each statement of a routine has an uncertainty interval of its own, so restarts alone need not converge.
    if (attempt > 0 && retry->reason == kv::RetryReason::kUncertainty) RETURN_IF_ERROR(transaction_.MakeCertain());
  }
}

// T50.
Status TransactionController::WithCurrentCatalog(CatalogTxn& catalog, ResultSink* sink,
                                                 absl::FunctionRef<Status()> change) {
  kv::Txn& txn = transaction_.OpenTxn();
  const uint64_t mark = sink ? sink->Mark() : 0;
  const SessionSavepoint start = NewSavepoint("", kv::SavepointUse::kStatement);
  StatementAttempt session_state(*this);
  for (int attempt = 0; attempt <= state_.shared.limits.retries_max; ++attempt) {
    RETURN_IF_ERROR(names_.Refresh());
    const ChangeBasis basis(catalog, roles_.known(), txn.read_timestamp());
    Status status = change();
    if (!basis.is_outdated() || IsRetryable(status)) {
      txn.ReleaseSavepoint(start.kv);
      return status;
    }
    RETURN_IF_ERROR(state_.context.Check());
    if (!session_state.MayUndo()) break;
    if (sink) sink->Rewind(mark);  // a schema change sends only notices, and those that have left may come again
    portal_set_.ClosePortalsSince(start);
    RETURN_IF_ERROR(RollBackTo(state_.context, start, kv::SavepointUse::kStatement));
    session_state.Undo(OkStatus());
    if (state_.frames.top().depth() == 0 && LacksSnapshot(transaction_)) txn.RenewSnapshot();
    else txn.BeginStatement();
  }
  return ChangeBasis::Error();
}

Status TransactionController::CommitTransaction() {
  Status status;
  if (!transaction_.deferred.empty())
    status = WithRetries(Commit::kLater, nullptr, [&](kv::Txn&) { return runner_.foreign_keys().SettleDeferred(); });
  if (status.ok()) status = cursors_.KeepHeldCursors();
  if (status.ok()) status = CheckOnCommit();
  if (status.ok()) status = notifications_.BeginListening(state_.context);
  if (status.ok() && (*notifications_.has_messages() || transaction_.id)) transaction_.OpenTxn();
  portal_set_.ClosePortals();
  if (!status.ok()) {
    LeaveTransaction();
    EndTransaction(false);
    return status;
  }
  if (transaction_.txn) {
    status = CommitKv(*transaction_.txn);
  }
  if (transaction_.catalog) {
    if (status.ok()) {
      transaction_.catalog->OnCommitted(state_.context);
    } else {
      transaction_.catalog->OnRolledBack(CatalogTxn::End::kUnknown);
    }
  }
  EndTransaction(status.ok());
  return status;
}

void TransactionController::Rollback() {
  portal_set_.ClosePortals();
  LeaveTransaction();
  EndTransaction(false);
}

void TransactionController::Abort() {
  constexpr Duration kRollbackTimeout = 2s;  // ROLLBACK TO repeats a rollback that times out
  if (transaction_.state() == SessionTransaction::State::kFailed) return;
  if (transaction_.state() != SessionTransaction::State::kBlock) {
    Rollback();
    return;
  }
  transaction_.BecomeFailed();
  portal_set_.FailPortals(transaction_.savepoints.empty() ? 0 : transaction_.savepoints.back().number);
  if (transaction_.savepoints.empty()) {
    LeaveTransaction();
    transaction_.id.reset();
    state_.settings.EndTransaction(false);
    locks_.RollBackTo(0);
    notifications_.RollBackTo({});
  } else {
    IgnoreError(RollBackTo(state_.context.Detached().WithTimeout(kRollbackTimeout), transaction_.savepoints.back()),
                "the client's ROLLBACK TO repeats it");
  }
  state_.AdoptFormat();
}

Status TransactionController::CheckOnCommit() {
  CatalogTxn* const catalog = transaction_.catalog.get();
  if (catalog == nullptr || !catalog->has_changes()) return OkStatus();
  const std::set<DescriptorId> emptied = names_.temporary().to_empty;  // a lookup may add to it
  for (const DescriptorId id : emptied) {
    ASSIGN_OR_RETURN(const TableUse parent, catalog->FindTableById(state_.context, id));
    if (!parent.table) continue;
    for (const ReferenceDescriptor& reference : parent.table->descriptor.referenced_by) {
      ASSIGN_OR_RETURN(const TableUse child, catalog->FindTableById(state_.context, reference.child));
      if (!child.table || child.table->descriptor.on_commit == OnCommit::kDeleteRows) continue;
      return Status(Code::kUnimplemented, "0A000", "unsupported ON COMMIT and foreign key combination")
          .WithDetail("Table \"" + child.table->name() + "\" references \"" + parent.table->name() +
                      "\", but they do not have the same ON COMMIT setting.");
    }
  }
  return OkStatus();
}

// Every explicit commit passes through here. From then on, a failure may leave the outcome unknown.
Status TransactionController::CommitKv(kv::Txn& txn) {
  ORRERY_ASSERT(state_.frames.top().depth() == 0, "only the outermost statement commits");
  RETURN_IF_ERROR(state_.WithOutputFailure(state_.replay.CheckNotReplaying()));
  RETURN_IF_ERROR(notifications_.WriteMessages(state_.context, txn));
  // A cluster that becomes a standby waits for the writers of its tables, but not for those of the catalog.
  if (transaction_.catalog && transaction_.catalog->has_changes()) {
    Catalog& catalog = state_.shared.services.catalog;
    ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccessIn(state_.context, transaction_.catalog->database()));
    if (access->cluster().is_standby) return {Code::kFailedPrecondition, "25006", "cannot change a standby"};
  }
  if (transaction_.deferred.journal.is_needed() && !(transaction_.catalog && transaction_.catalog->has_changes()))
    RETURN_IF_ERROR(
        ToSqlError(transaction_.deferred.journal.Write(state_.context, txn, state_.shared.services.database.Now())));
  RETURN_IF_ERROR(locks_.Fence(txn));
  if (transaction_.catalog) LimitCommitToTables(txn, *transaction_.catalog);
  transaction_.commit_tried = true;
  if (transaction_.id) return transaction_.id->Commit(state_.context, txn);
  return ToSqlError(txn.Commit(state_.context));
}

void TransactionController::LeaveTransaction() {
  state_.output_failure = OkStatus();  // nothing that it could affect remains
  state_.frames.DropCatalogInfo();
  if (transaction_.txn)
    IgnoreError(transaction_.txn->Rollback(state_.context.Detached()), "an abandoned transaction expires");
  if (transaction_.catalog && transaction_.catalog->has_changes()) roles_.ForgetOwn();
  if (transaction_.catalog) transaction_.catalog->OnRolledBack(transaction_.rollback_end());
  transaction_.txn.reset();
  transaction_.catalog.reset();
}

void TransactionController::EndTransaction(bool committed) {
  std::optional<Timestamp> committed_at;
  if (committed) committed_at = transaction_.txn ? transaction_.txn->commit_timestamp() : Timestamp();
  if (committed_at && transaction_.read_at.IsZero()) state_.stale_reads.last_commit.Forward(*committed_at);
  state_.shared.metrics.Ended(committed);
  if (committed) state_.replay.is_possible = false;
  if (committed) ++state_.commits;
  state_.row_handles.Trim();
  state_.settings.EndTransaction(committed);
  portal_set_.EndPortals(committed);  // their executions use the transaction
  transaction_.Clear();
  // The same request may begin the next one.
  if (SessionActivity& activity = state_.slot->activity(); activity.snapshot_time() != 0)
    activity.SetSnapshotTime(state_.eval.statement_time);
  names_.NextEpoch();
  locks_.RollBackTo(0);
  notifications_.End(committed_at);
  TemporarySchema& temporary = names_.temporary();
  // A failure here is retried after the next transaction.
  if (committed && temporary.needs_settling())
    IgnoreError(state_.shared.services.catalog.SettleTemporary(state_.context.Detached(), temporary),
                "the next commit retries");
}

Status TransactionController::RunSavepoint(const ParsedTransaction& node) {
  using Kind = ParsedTransaction::Kind;
  if (!transaction_.in_block()) {
    std::string command = node.kind == Kind::kSavepoint ? "SAVEPOINT"
                          : node.kind == Kind::kRelease ? "RELEASE SAVEPOINT"
                                                        : "ROLLBACK TO SAVEPOINT";
    return {Code::kFailedPrecondition, "25P01", command + " can only be used in transaction blocks"};
  }
  if (node.kind == Kind::kSavepoint) {
    const HeapGrowth growth;
    PushSavepoint(node.savepoint);
    auto charge = state_.retained.Hold(growth.bytes());
    if (!charge.ok()) ReleaseSavepoint(transaction_.savepoints.size() - 1);
    RETURN_IF_ERROR(charge.status());
    transaction_.savepoints.back().charge = *std::move(charge);
    return OkStatus();
  }
  RETURN_IF_ERROR(transaction_.replay_failure);
  int at = transaction_.FindSavepoint(node.savepoint);
  if (at < 0) return {Code::kNotFound, "3B001", "savepoint \"" + node.savepoint + "\" does not exist"};
  if (node.kind == Kind::kRelease) {
    ReleaseSavepoint(size_t(at));
    return OkStatus();
  }
  // In PostgreSQL this never waits, so applications do not expect statement_timeout or a cancel request to end it.
  constexpr Duration kReleaseTimeout = 30s;
  runtime::Context timed = std::exchange(state_.context, state_.context.Detached().WithTimeout(kReleaseTimeout));
  const Status rolled_back = RollBackToSavepoint(size_t(at));
  state_.context = std::move(timed);
  RETURN_IF_ERROR(rolled_back);
  transaction_.Recover();
  return OkStatus();
}

Status TransactionController::RollBackTo(const runtime::Context& context, const SessionSavepoint& savepoint,
                                         kv::SavepointUse use) {
  if (transaction_.catalog && transaction_.catalog->change_count() > savepoint.catalog_changes) {
    roles_.ForgetOwn();
    names_.NextEpoch();
  }
  if (transaction_.catalog) transaction_.catalog->RollBackChanges(savepoint.catalog_changes);
  transaction_.deferred.RollBackTo(savepoint.deferred);
  if (transaction_.key_moves) transaction_.key_moves->RollBackTo(savepoint.key_moves);
  for (OpenLargeObject& open : transaction_.large_objects)
    if (open.savepoint_count >= savepoint.number) open = {};
  locks_.RollBackTo(savepoint.advisory_locks);
  notifications_.RollBackTo(savepoint.notifications);
  state_.settings.RollbackTo(*savepoint.settings);
  state_.AdoptFormat();
  transaction_.read_only = savepoint.read_only;
  return ToSqlError(transaction_.txn->RollbackTo(context, savepoint.kv, use));
}

SessionSavepoint TransactionController::NewSavepoint(std::string name, kv::SavepointUse use) {
  return {.name = std::move(name),
          .kv = transaction_.OpenTxn().CreateSavepoint(use),
          .catalog_changes = transaction_.catalog ? transaction_.catalog->change_count() : 0,
          .settings = state_.settings.CreateSavepoint(),
          .number = ++transaction_.savepoint_count,
          .read_only = transaction_.read_only,
          .deferred = transaction_.deferred.savepoint(),
          .advisory_locks = locks_.savepoint(),
          .notifications = notifications_.savepoint(),
          .key_moves = transaction_.key_moves ? transaction_.key_moves->position() : 0};
}

void TransactionController::PushSavepoint(std::string name) {
  transaction_.savepoints.push_back(NewSavepoint(std::move(name), kv::SavepointUse::kClient));
}

Status TransactionController::RollBackToSavepoint(size_t position) {
  ReleaseSavepoint(position + 1);
  portal_set_.ClosePortalsSince(transaction_.savepoints.back());
  return RollBackTo(state_.context, transaction_.savepoints.back());
}

void TransactionController::ReleaseSavepoint(size_t position) {
  for (auto& all = transaction_.savepoints; all.size() > position; all.pop_back())
    transaction_.txn->ReleaseSavepoint(all.back().kv);
}

Status TransactionController::CommitStatement() {
  RETURN_IF_ERROR(runner_.foreign_keys().SettleDeferred());
  RETURN_IF_ERROR(cursors_.KeepHeldCursors());
  RETURN_IF_ERROR(CheckOnCommit());
  RETURN_IF_ERROR(notifications_.BeginListening(state_.context));
  transaction_.txn->BeginStatement();  // nested statements may have written after reading at later timestamps
  RETURN_IF_ERROR(CommitKv(*transaction_.txn));
  if (transaction_.catalog) transaction_.catalog->OnCommitted(state_.context);
  EndTransaction(true);
  return OkStatus();
}

}  // namespace orrery::sql
