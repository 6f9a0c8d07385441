#include "sql/session/transaction/two_phase_commit.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/held_tables.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

namespace {

constexpr size_t kIdentifierBytesMax = 199;
constexpr size_t kPreparedMax = 100;  // max_prepared_transactions

Status CannotPrepare(std::string_view what) {
  return {Code::kUnimplemented, "0A000", "cannot PREPARE a transaction that has " + std::string(what)};
}
std::string InQuotes(const std::string& identifier) { return "\"" + identifier + "\""; }

}  // namespace

PreparedTransactions TwoPhaseCommit::Records() const { return PreparedTransactions(state_.shared.services.database); }

Status TwoPhaseCommit::Prepare(const std::string& identifier, ResultSink& sink) {
  SessionTransaction& transaction = transaction_;
  const bool has_failed = transaction.state() == SessionTransaction::State::kFailed;
  if (!transaction.in_block()) state_.Warn(sink, Severity::kWarning, "25P01", "there is no transaction in progress");
  if (!transaction.in_block() || has_failed) {
    controller_.Rollback();
    sink.CommandComplete("ROLLBACK");
    return OkStatus();
  }
  const Status status = TryPrepare(identifier);
  if (!status.ok()) {
    controller_.Rollback();
    return status;
  }
  if (transaction.catalog) {
    if (transaction.catalog->has_changes()) roles_.ForgetOwn();
    transaction.catalog->LeaveChanges();
  }
  controller_.EndTransaction(true);
  sink.CommandComplete("PREPARE TRANSACTION");
  return OkStatus();
}

Status TwoPhaseCommit::CheckMayPrepare(const std::string& identifier) {
  const SessionTransaction& transaction = transaction_;
  const bool has_held_cursor = std::ranges::any_of(portal_set_.portals(), [](const auto& at) {
    const Portal& portal = at.second;
    return portal.cursor && portal.cursor->hold && !portal.outlives;
  });
  if (has_held_cursor) return CannotPrepare("created a cursor WITH HOLD");
  if (identifier.size() > kIdentifierBytesMax)
    return {Code::kInvalidArgument, "22023", "transaction identifier " + InQuotes(identifier) + " is too long"};
  const SessionNotifications::Savepoint notifications = notifications_.savepoint();
  if (notifications.changes + notifications.messages > 0) return CannotPrepare("executed LISTEN, UNLISTEN, or NOTIFY");
  if (!transaction.read_at.IsZero()) return UnsupportedError("PREPARE TRANSACTION of a transaction of the past");
  return OkStatus();
}

Status TwoPhaseCommit::TryPrepare(const std::string& identifier) {
  SessionTransaction& transaction = transaction_;
  // Its table locks would outlive the session, and stop the primary's schema changes from being applied.
  if (state_.shared.services.catalog.is_standby())
    return {Code::kFailedPrecondition, "25006", "cannot execute PREPARE TRANSACTION on a standby"};
  RETURN_IF_ERROR(transaction_.CheckFence(CurrentTransaction::Change::kData));
  if (!transaction.deferred.empty()) {
    RETURN_IF_ERROR(controller_.WithRetries(Commit::kLater, nullptr,
                                            [&](kv::Txn&) { return runner_.foreign_keys().SettleDeferred(); }));
  }
  RETURN_IF_ERROR(CheckMayPrepare(identifier));
  portal_set_.ClosePortals();
  ASSIGN_OR_RETURN(const std::vector<PreparedTransaction> others, Records().List(state_.context));
  const Status in_use(Code::kAlreadyExists, "42710",
                      "transaction identifier " + InQuotes(identifier) + " is already in use");
  if (std::ranges::find(others, identifier, &PreparedTransaction::identifier) != others.end()) return in_use;
  if (others.size() >= kPreparedMax) {
    return Status(Code::kResourceExhausted, "53200", "maximum number of prepared transactions reached")
        .WithHint("Increase max_prepared_transactions (currently " + std::to_string(kPreparedMax) + ").");
  }
  const Status locked = controller_.WithRetries(Commit::kLater, nullptr, [&](kv::Txn& txn) -> Status {
    kv::Batch lock;
    lock.wait = kv::WaitPolicy::kError;
    lock.Get(PreparedTransactions::LockKey(identifier), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
    return txn.Run(state_.context, lock);
  });
  if (kv::GetError<kv::LockConflictError>(locked)) return in_use;
  RETURN_IF_ERROR(ToSqlError(locked));
  // An earlier transaction with this identifier may have left its advisory locks.
  ASSIGN_OR_RETURN(const PreparedTransactions::Found before, Records().Find(state_.context, identifier));
  if (!before.record.identifier.empty()) RETURN_IF_ERROR(ToSqlError(Records().Finish(state_.context, before.record)));
  PreparedTransaction record{.identifier = identifier,
                             .owner = roles_.acting(),
                             .database = catalog_.Get().database(),
                             .prepared = state_.WallNow()};
  if (transaction.catalog) {
    RETURN_IF_ERROR(ToSqlError(controller_.WithRetries(
        Commit::kLater, nullptr, [&](kv::Txn&) { return transaction.catalog->HoldTablesForGood(state_.context); })));
    LimitCommitToTables(*transaction.txn, *transaction.catalog);
    ASSIGN_OR_RETURN(record.changes, transaction.catalog->DescribeChanges());
  }
  if (transaction.id) RETURN_IF_ERROR(transaction.id->Record(state_.context, *transaction.txn));
  RETURN_IF_ERROR(locks_.Fence(*transaction.txn));
  if (locks_.savepoint() > 0) {
    RETURN_IF_ERROR(locks_.Prepare([&](std::string_view state) { return Note(state, record.locks, record); }));
  }
  transaction.commit_tried = true;
  const Status prepared = transaction.txn->Prepare(
      state_.context, [&](std::string_view state) { return Note(state, record.state, record); });
  // After an ambiguous result, PreparedTransactions::Tend cleans up later.
  if (!prepared.ok() && prepared.code() != Code::kAmbiguous && !record.locks.empty())
    IgnoreError(Records().Finish(state_.context.Detached(), record), "PreparedTransactions::Tend retries");
  return ToSqlError(prepared);
}

// The record is written before the transaction is prepared, so that every prepared transaction has one.
Status TwoPhaseCommit::Note(std::string_view state, std::string& part, PreparedTransaction& record) {
  part = state;
  record.noted = state_.shared.services.database.Now();
  return Records().Put(state_.context, record);
}

Status TwoPhaseCommit::End(const ParsedTransaction& node, ResultSink& sink) {
  const bool commits = node.kind == ParsedTransaction::Kind::kCommitPrepared;
  const std::string command = commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED";
  if (transaction_.in_block() || state_.IsAmongOthers())
    return {Code::kFailedPrecondition, "25001", command + " cannot run inside a transaction block"};
  ASSIGN_OR_RETURN(PreparedTransactions::Found found, Records().Find(state_.context, node.prepared));
  const Status missing(Code::kNotFound, "42704",
                       "prepared transaction with identifier " + InQuotes(node.prepared) + " does not exist");
  if (!found.txn) return missing;
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const RoleId role = roles_.acting();
  if (role != found.record.owner && !access->IsSuperuser(role)) {
    return Status(Code::kPermissionDenied, "42501", "permission denied to finish prepared transaction")
        .WithHint("Must be superuser or the user that prepared the transaction.");
  }
  if (found.record.database != catalog_.Get().database()) {
    return Status(Code::kUnimplemented, "0A000", "prepared transaction belongs to another database")
        .WithHint("Connect to the database where the transaction was prepared to finish it.");
  }
  if (commits) RETURN_IF_ERROR(transaction_.CheckFence(CurrentTransaction::Change::kData));
  // A switchover waits for this commit, whereas it would be lost after a promotion.
  if (commits && access->cluster().is_standby && state_.shared.services.administer)
    RETURN_IF_ERROR(state_.shared.services.administer(state_.context, "standby", "check_commit ").status());
  std::unique_ptr<CatalogTxn> catalog;
  if (!found.record.changes.empty()) {
    catalog = state_.shared.services.catalog.BeginTxn();
    catalog->SetDatabase(found.record.database);
    RETURN_IF_ERROR(catalog->TakeChanges(found.record.changes));
  }
  const Status ended = commits ? found.txn->Commit(state_.context) : found.txn->Rollback(state_.context);
  if (kv::GetError<kv::TxnRetryError>(ended) || ended.code() == Code::kNotFound) return missing;  // ended concurrently
  if (catalog && ended.ok() && commits) catalog->OnCommitted(state_.context);
  else if (catalog) catalog->OnRolledBack(ended.ok() ? CatalogTxn::End::kRolledBack : CatalogTxn::End::kUnknown);
  RETURN_IF_ERROR(ToSqlError(ended));
  IgnoreError(Records().Finish(state_.context, found.record), "PreparedTransactions::Tend retries");
  sink.CommandComplete(command);
  return OkStatus();
}

}  // namespace orrery::sql
