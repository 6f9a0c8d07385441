#include "sql/session/transaction/session_two_phase.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/session_foreign_keys.h"

namespace orrery::sql {

namespace {

constexpr size_t kIdentifierBytesMax = 199;
constexpr size_t kPreparedMax = 100;  // max_prepared_transactions

Status CannotPrepare(std::string_view what) {
  return {Code::kUnimplemented, "0A000", "cannot PREPARE a transaction that has " + std::string(what)};
}
std::string InQuotes(const std::string& identifier) { return "\"" + identifier + "\""; }

}  // namespace

Session::TwoPhase::TwoPhase(Session& session) : session_(session), prepared_(session.shared_.services.database) {}

Status Session::TwoPhase::Prepare(const std::string& identifier, ResultSink& sink) {
  SessionTransaction& transaction = session_.transaction_;
  const bool has_failed = transaction.state() == SessionTransaction::State::kFailed;
  if (!transaction.in_block()) session_.Warn(sink, Severity::kWarning, "25P01", "there is no transaction in progress");
  if (!transaction.in_block() || has_failed) {
    session_.ClosePortals();
    session_.LeaveTransaction();
    session_.EndTransaction(false);
    sink.CommandComplete("ROLLBACK");
    return OkStatus();
  }
  const Status status = TryPrepare(identifier);
  if (!status.ok()) {
    session_.ClosePortals();
    session_.LeaveTransaction();
    session_.EndTransaction(false);
    return status;
  }
  if (transaction.catalog) {
    if (transaction.catalog->has_changes()) session_.roles_.ForgetOwn();
    transaction.catalog->LeaveChanges();
  }
  session_.EndTransaction(true);
  sink.CommandComplete("PREPARE TRANSACTION");
  return OkStatus();
}

Status Session::TwoPhase::CheckMayPrepare(const std::string& identifier) {
  const SessionTransaction& transaction = session_.transaction_;
  const bool has_held_cursor = std::ranges::any_of(session_.portals_, [](const auto& at) {
    const Portal& portal = at.second;
    return portal.cursor && portal.cursor->hold && !portal.outlives;
  });
  if (has_held_cursor) return CannotPrepare("created a cursor WITH HOLD");
  if (identifier.size() > kIdentifierBytesMax)
    return {Code::kInvalidArgument, "22023", "transaction identifier " + InQuotes(identifier) + " is too long"};
  const SessionNotifications::Savepoint notifications = session_.notifications_.savepoint();
  if (notifications.changes + notifications.messages > 0)
    return CannotPrepare("executed LISTEN, UNLISTEN, or NOTIFY");
  if (!transaction.read_at.IsZero()) return UnsupportedError("PREPARE TRANSACTION of a transaction of the past");
  return OkStatus();
}

Status Session::TwoPhase::TryPrepare(const std::string& identifier) {
  SessionTransaction& transaction = session_.transaction_;
  if (!transaction.deferred.work.empty()) {
    RETURN_IF_ERROR(session_.WithRetries(Commit::kLater, nullptr,
                                         [&](kv::Txn&) { return ForeignKeys(session_).SettleDeferred(); }));
  }
  RETURN_IF_ERROR(CheckMayPrepare(identifier));
  session_.ClosePortals();
  ASSIGN_OR_RETURN(const std::vector<PreparedTransaction> others, prepared_.List(session_.context_));
  const Status in_use(Code::kAlreadyExists, "42710",
                      "transaction identifier " + InQuotes(identifier) + " is already in use");
  if (std::ranges::find(others, identifier, &PreparedTransaction::identifier) != others.end()) return in_use;
  if (others.size() >= kPreparedMax) {
    return Status(Code::kResourceExhausted, "53200", "maximum number of prepared transactions reached")
        .WithHint("Increase max_prepared_transactions (currently " + std::to_string(kPreparedMax) + ").");
  }
  const Status locked = session_.WithRetries(Commit::kLater, nullptr, [&](kv::Txn& txn) -> Status {
    kv::Batch lock;
    lock.wait = kv::WaitPolicy::kError;
    lock.Get(PreparedTransactions::LockKey(identifier), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
    return txn.Run(session_.context_, lock);
  });
  if (kv::GetError<kv::LockConflictError>(locked)) return in_use;
  RETURN_IF_ERROR(ToSqlError(locked));
  // One of that name may have ended, and left its advisory locks.
  ASSIGN_OR_RETURN(const PreparedTransactions::Found before, prepared_.Find(session_.context_, identifier));
  if (!before.record.identifier.empty())
    RETURN_IF_ERROR(ToSqlError(prepared_.Finish(session_.context_, before.record)));
  PreparedTransaction record{.identifier = identifier,
                             .owner = session_.acting_role(),
                             .database = session_.Catalog().database(),
                             .prepared = session_.WallNow()};
  if (transaction.catalog) {
    const Timestamp deadline = transaction.catalog->CommitDeadline();
    RETURN_IF_ERROR(ToSqlError(session_.WithRetries(Commit::kLater, nullptr, [&](kv::Txn&) {
      return transaction.catalog->HoldTablesForGood(session_.context_);
    })));
    transaction.txn->LimitCommit(deadline);
    ASSIGN_OR_RETURN(record.changes, transaction.catalog->DescribeChanges());
  }
  if (session_.locks_.savepoint() > 0) {
    RETURN_IF_ERROR(session_.locks_.Prepare(
        [&](std::string_view state) { return Note(state, record.locks, record); }));
  }
  transaction.commit_tried = true;
  const Status prepared = transaction.txn->Prepare(
      session_.context_, [&](std::string_view state) { return Note(state, record.state, record); });
  // What is left of one that may be prepared after all is looked at later: PreparedTransactions::Tend.
  if (!prepared.ok() && prepared.code() != Code::kAmbiguous && !record.locks.empty())
    (void)prepared_.Finish(session_.context_.Detached(), record).ok();
  return ToSqlError(prepared);
}

// The record names a transaction before that is prepared, so that none is without a name.
Status Session::TwoPhase::Note(std::string_view state, std::string& part, PreparedTransaction& record) {
  part = state;
  record.noted = session_.shared_.services.database.Now();
  return prepared_.Put(session_.context_, record);
}

Status Session::TwoPhase::End(const ParsedTransaction& node, ResultSink& sink) {
  const bool commits = node.kind == ParsedTransaction::Kind::kCommitPrepared;
  const std::string command = commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED";
  if (session_.transaction_.in_block() || session_.IsAmongOthers())
    return {Code::kFailedPrecondition, "25001", command + " cannot run inside a transaction block"};
  ASSIGN_OR_RETURN(PreparedTransactions::Found found, prepared_.Find(session_.context_, node.prepared));
  const Status missing(Code::kNotFound, "42704",
                       "prepared transaction with identifier " + InQuotes(node.prepared) + " does not exist");
  if (!found.txn) return missing;
  ASSIGN_OR_RETURN(const Access* const access, session_.access());
  const RoleId role = session_.acting_role();
  if (role != found.record.owner && !access->IsSuperuser(role)) {
    return Status(Code::kPermissionDenied, "42501", "permission denied to finish prepared transaction")
        .WithHint("Must be superuser or the user that prepared the transaction.");
  }
  if (found.record.database != session_.Catalog().database()) {
    return Status(Code::kUnimplemented, "0A000", "prepared transaction belongs to another database")
        .WithHint("Connect to the database where the transaction was prepared to finish it.");
  }
  std::unique_ptr<CatalogTxn> catalog;
  if (!found.record.changes.empty()) {
    catalog = session_.shared_.services.catalog.BeginTxn();
    catalog->SetDatabase(found.record.database);
    RETURN_IF_ERROR(catalog->TakeChanges(found.record.changes));
  }
  const Status ended = commits ? found.txn->Commit(session_.context_) : found.txn->Rollback(session_.context_);
  if (kv::GetError<kv::TxnRetryError>(ended)) return missing;  // somebody else has rolled it back meanwhile
  if (catalog && ended.ok() && commits) catalog->OnCommitted(session_.context_);
  else if (catalog) catalog->OnRolledBack(ended.ok() ? CatalogTxn::End::kRolledBack : CatalogTxn::End::kUnknown);
  RETURN_IF_ERROR(ToSqlError(ended));
  (void)prepared_.Finish(session_.context_, found.record).ok();  // or somebody does later: PreparedTransactions::Tend
  sink.CommandComplete(command);
  return OkStatus();
}

StatusOr<std::vector<PreparedTransactionRow>> Session::TwoPhase::List() {
  ASSIGN_OR_RETURN(const std::vector<PreparedTransaction> all, prepared_.List(session_.context_));
  std::vector<PreparedTransactionRow> out;
  for (const PreparedTransaction& one : all) {
    const auto number = uint32_t(Hash64(one.state)) | 1;  // not 0, which is no transaction's
    out.push_back({.number = number,
                   .identifier = one.identifier,
                   .prepared = one.prepared,
                   .owner = one.owner,
                   .database = one.database});
  }
  return out;
}

}  // namespace orrery::sql
