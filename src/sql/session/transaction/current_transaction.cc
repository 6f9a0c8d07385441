#include "sql/session/transaction/current_transaction.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/stale_reads.h"
#include "sql/session/transaction/temporary_writes.h"

namespace orrery::sql {

Status TransactionFailed() {
  return {Code::kFailedPrecondition, "25P02",
          "current transaction is aborted, commands ignored until end of transaction block"};
}

void CurrentTransaction::BeginTransaction(SessionTransaction::State state) {
  const Settings::Hot& hot = session_state_.settings.hot();
  Begin({hot.default_isolation, hot.default_read_only, hot.default_deferrable},
        session_state_.eval.format.transaction_time, state);
  isolation_name = hot.default_isolation_name;
  if (hot.transaction_timeout > Duration::zero()) {
    deadline = session_state_.runtime.clock().MonoNow() + hot.transaction_timeout;
  }
  session_state_.settings.BeginTransaction();
}

void CurrentTransaction::NeedTransaction() {
  if (state() != SessionTransaction::State::kNone) return;
  BeginTransaction(SessionTransaction::State::kImplicit);
  ++statements_run;
}

kv::Txn& CurrentTransaction::OpenTxn() {
  if (state() == SessionTransaction::State::kNone) BeginTransaction(SessionTransaction::State::kImplicit);
  if (!txn) {
    const kv::TxnOptions options{.isolation = isolation,
                                 .name = "sql",
                                 .owner = uint32_t(session_state_.slot->pid()),
                                 .refreshes = session_state_.replay.attempt > 0,
                                 .is_regional = session_state_.settings.hot().has_regions};
    txn = !read_at.IsZero() ? BeginPastTxn(session_state_, *this)
                            : session_state_.shared.services.database.Begin(options);
    if (catalog) catalog->SetTxn(txn.get());
    // It fails only with the request's context, and then so does the first read.
    if (in_block() && isolation != kv::IsolationLevel::kReadCommitted)
      IgnoreError(MakeCertain(), "the first read reports it");
  }
  return *txn;
}

bool CurrentTransaction::MayBecomeCertain() const {
  return session_state_.settings.hot().takes_certain_snapshots && !session_state_.client_retries &&
         txn->MayBecomeCertain();
}

Status CurrentTransaction::MakeCertain() {
  return MayBecomeCertain() ? txn->MakeCertain(session_state_.context) : OkStatus();
}

bool CurrentTransaction::IsReadOnly() const {
  if (staleness.is_on() || session_state_.shared.services.catalog.is_standby()) return true;
  return state() == SessionTransaction::State::kNone ? session_state_.settings.hot().default_read_only : read_only;
}

Status CurrentTransaction::CheckNotFailed(const ParsedNode& node) const {
  if (state() != SessionTransaction::State::kFailed) return OkStatus();
  if (const auto* t = std::get_if<ParsedTransaction>(&node)) {
    switch (t->kind) {
      case ParsedTransaction::Kind::kCommit:
      case ParsedTransaction::Kind::kRollback:
      case ParsedTransaction::Kind::kRollbackTo:
      case ParsedTransaction::Kind::kPrepare: return OkStatus();
      default: break;
    }
  }
  return TransactionFailed();
}

void CurrentTransaction::AdoptFence(const Access& access) {
  fence_ = Fence::kNone;
  const DatabaseDescriptor* const database = access.FindDatabase(session_state_.slot->database());
  if (database == nullptr || session_state_.is_node || !IsFenced(*database)) return;
  is_of_superuser_ = access.IsSuperuser(session_state_.settings.hot().session_role);
  const auto is_here = [&](const SubscriptionDescriptor& one) { return IsOfMigration(one, *database); };
  fence_ = std::ranges::any_of(access.descriptor().subscriptions, is_here) ? Fence::kOfFollower : Fence::kComplete;
}

Status CurrentTransaction::CheckFence(Change change) const {
  if (fence_ == Fence::kNone) return OkStatus();
  const Settings::Hot& hot = session_state_.settings.hot();
  const bool is_open = change == Change::kDefinition && fence_ == Fence::kOfFollower;
  const Settings& settings = session_state_.settings;
  // A session that is older than the fence has the default off without having asked for it.
  const auto is_choice = [](const Settings::Row& row) {
    return row.definition->name == "default_transaction_read_only" && row.source != "default";
  };
  if (hot.is_replica || (is_open && !hot.default_read_only && std::ranges::any_of(settings.All(), is_choice)))
    return OkStatus();
  // An earlier dbctl sets only its name.
  if (is_of_superuser_ &&
      (settings.Get("dbctl_fence.passes") == "on" || settings.Get("application_name") == "dbctl migrate"))
    return OkStatus();
  return Status(Code::kFailedPrecondition, "25006",
                "this database is read-only, because another one accepts its writes")
      .WithHint(is_open ? "To change the schema here, set default_transaction_read_only to off."
                        : "To repair it, set session_replication_role to replica. To lift the fence, use "
                          "ALTER DATABASE ... RESET default_transaction_read_only.");
}

Status CurrentTransaction::CheckWritable(const PhysicalPlan& plan) const {
  if (plan.read_only || (!IsReadOnly() && fence_ == Fence::kNone) || WritesOnlyTemporaryTables(plan)) return OkStatus();
  if (!IsReadOnly()) return CheckFence(Change::kData);
  std::string command(plan.command);
  if (command == "SELECT" && plan.locks != RowLock::kNone) command.append(" ").append(NameOf(plan.locks));
  return {Code::kFailedPrecondition, "25006", "cannot execute " + command + " in a read-only transaction"};
}

void CurrentTransaction::NoteWrites(const PhysicalPlan& plan) {
  if (plan.read_only || !catalog || !catalog->has_changes()) return;
  for (const TableUse& use : plan.uses) {
    if (use.table) written_storages.push_back(use.table->descriptor.storage);
  }
}

// Rows in a key span that this transaction created are invisible to others until it commits, and are dropped with the
// span if it does not. This does not work under a later savepoint, whose rollback would have to undo some of them; with
// a fixed snapshot, which could not see them; or if the transaction has its own intents in the span.
bool CurrentTransaction::MayCopyBeside(const Table& table) const {
  if (isolation != kv::IsolationLevel::kReadCommitted || !catalog) return false;
  const size_t changes_before = savepoints.empty() ? 0 : savepoints.back().catalog_changes;
  if (!catalog->IsNewStorage(table, changes_before)) return false;
  const auto& written = written_storages;
  return std::find(written.begin(), written.end(), table.descriptor.storage) == written.end();
}

}  // namespace orrery::sql
