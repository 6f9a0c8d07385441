// Running compiled statements: the transaction they run in, the restarts nobody needs to see, the results.
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <functional>
#include <limits>
#include <optional>
#include <utility>

#include "orrery/kv/api/errors.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/exec/table_jobs.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/session/definition_upgrader.h"
#include "sql/session/held_tables.h"
#include "sql/session/portals/session_current_row.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/session_prepared_call.h"
#include "sql/session/runner/session_rights.h"
#include "sql/session/session_past.h"
#include "sql/session/settings/setting_values.h"
#include "sql/session/stats/session_statistics.h"
#include "sql/session/transaction/session_temporaries.h"
#include "sql/session/transaction/session_two_phase.h"

namespace orrery::sql {

using State = SessionTransaction::State;

Session::Running::Running(Session& session, CompiledStatementPtr statement, std::vector<Datum> values, kv::Txn* txn)
    : compiled(std::move(statement)),
      parameters(std::move(values)),
      memory(session.shared_.limits.statement_memory_bytes, session.memory_),
      env(session.MakeEnv(parameters, txn, memory)),
      execution(compiled->plan, env) {}

ExecEnv Session::MakeEnv(std::span<const Datum> parameters, kv::Txn* txn, MemoryAccount& memory) {
  catalog_info_.reset();
  (void)Catalog();  // functions may ask for names even where the plan has no table
  return {.database = shared_.services.database,
          .txn = txn,
          .eval = eval_,
          .parameters = parameters,
          .memory = memory,
          .lock_timeout = settings_.hot().lock_timeout,
          .next_row_id = [this] { return shared_.NextRowId(runtime_.clock()); },
          .keeps_open = notifications_.has_messages(),
          .held_tables = transaction_.catalog.get()};
}

namespace {

// The virtual tables' view of the session; made only for plans that read them.
bool ReadsVirtualTables(const std::vector<TableUse>& uses) {
  for (const TableUse& use : uses) {
    if (use.table && use.table->virtual_table && !use.is_named) return true;
  }
  return false;
}

bool ReadsTables(const std::vector<TableUse>& uses) {
  return std::any_of(uses.begin(), uses.end(), [](const TableUse& use) { return !use.is_named; });
}

}  // namespace

std::unique_ptr<VirtualContext> Session::NewVirtualContext(const std::vector<TableUse>& uses) {
  if (!ReadsVirtualTables(uses)) return nullptr;
  auto context = std::make_unique<VirtualContext>(
      VirtualContext{Catalog(), Functions(), {}, {}, {}, {}, {}, {}, {}, roles_.acting()});
  context->statistics = shared_.services.statistics;
  context->activity = [this] { return AllActivity(); };
  if (shared_.services.list_locks) {
    context->locks = [this] { return shared_.services.list_locks(context_); };
  }
  context->prepared_transactions = [this] { return TwoPhase(*this).List(); };
  context->index_faults = [this] { return FindFaultsOfIndexes(); };
  context->settings = SettingRows(settings_);
  for (const auto& [name, portal] : portals_) {
    if (portal.compiled->parsed == nullptr) continue;
    context->cursors.push_back({.name = name,
                                .statement = portal.cursor ? portal.text : *portal.compiled->parsed->source,
                                .is_holdable = portal.cursor && portal.cursor->hold,
                                .is_binary = portal.cursor && portal.cursor->binary,
                                .is_scrollable = IsScrollable(portal),
                                .created = portal.created});
  }
  for (const auto& [name, prepared] : statements_) {
    if (name.empty()) continue;
    PreparedStatementRow row{.name = name, .statement = prepared.text, .created = prepared.created};
    for (Type type : prepared.compiled->parameter_types) row.parameter_types.push_back(type.oid);
    row.from_sql = prepared.from_sql;
    context->prepared_statements.push_back(std::move(row));
  }
  std::ranges::sort(context->prepared_statements, {}, &PreparedStatementRow::name);
  return context;
}

// Which tables the transaction is about to write itself, where a later COPY may have to know.
void Session::NoteWrites(const PhysicalPlan& plan) {
  if (plan.read_only || !transaction_.catalog || !transaction_.catalog->has_changes()) return;
  for (const TableUse& use : plan.uses) {
    if (use.table) transaction_.written_storages.push_back(use.table->descriptor.storage);
  }
}

void Session::BeginTransaction(State state) {
  const Settings::Hot& hot = settings_.hot();
  transaction_.Begin({hot.default_isolation, hot.default_read_only, hot.default_deferrable},
                     eval_.format.transaction_time, state);
  if (hot.transaction_timeout > Duration::zero()) {
    transaction_.deadline = runtime_.clock().MonoNow() + hot.transaction_timeout;
  }
  settings_.BeginTransaction();
}

kv::Txn& Session::OpenTxn() {
  if (transaction_.state() == State::kNone) BeginTransaction(State::kImplicit);
  if (!transaction_.txn) {
    transaction_.txn = shared_.services.database.Begin({.isolation = transaction_.isolation,
                                                        .name = "sql",
                                                        .owner = uint32_t(slot_->pid()),
                                                        .read_at = transaction_.read_at});
    if (transaction_.catalog) transaction_.catalog->SetTxn(transaction_.txn.get());
  }
  return *transaction_.txn;
}

void Session::EndTransaction(bool committed) {
  std::optional<Timestamp> committed_at;
  if (committed) committed_at = transaction_.txn ? transaction_.txn->commit_timestamp() : Timestamp();
  shared_.metrics.Ended(committed);
  settings_.EndTransaction(committed);
  EndPortals(committed);  // their executions use the transaction
  transaction_.Clear();
  names_.NextEpoch();
  locks_.RollBackTo(0);
  notifications_.End(context_, committed_at);
  TemporarySchema& temporary = names_.temporary();
  // What fails here is tried again after the next transaction.
  if (committed && temporary.needs_settling())
    (void)shared_.services.catalog.SettleTemporary(context_.Detached(), temporary).ok();
}

// Names were looked up without a transaction: let go of the versions this pinned, or DDL would wait for them.
void Session::ReleaseCatalog() {
  if (!transaction_.catalog) return;
  transaction_.catalog->OnRolledBack(transaction_.rollback_end());
  transaction_.catalog.reset();
}

// Every explicit commit goes through here: from now on a failure may mean that the outcome is unknown.
Status Session::CommitKv(kv::Txn& txn) {
  RETURN_IF_ERROR(notifications_.WriteMessages(context_, txn));
  if (transaction_.catalog) txn.LimitCommit(transaction_.catalog->CommitDeadline());
  transaction_.commit_tried = true;
  return ToSqlError(txn.Commit(context_));
}

Status Session::CommitTransaction() {
  Status status;
  if (!transaction_.deferred.work.empty())
    status = WithRetries(Commit::kLater, nullptr, [&](kv::Txn&) { return ForeignKeys(*this).SettleDeferred(); });
  if (status.ok()) status = KeepHeldCursors();
  if (status.ok()) status = Temporaries(*this).CheckOnCommit();
  if (status.ok()) status = notifications_.BeginListening(context_);
  if (status.ok() && *notifications_.has_messages()) (void)OpenTxn();
  ClosePortals();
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
      transaction_.catalog->OnCommitted(context_);
    } else {
      transaction_.catalog->OnRolledBack(CatalogTxn::End::kUnknown);
    }
  }
  EndTransaction(status.ok());
  return status;
}

// Gives back all that others could wait for, before the transaction's end is known to the client.
// Precondition: no portal runs in it.
void Session::LeaveTransaction() {
  catalog_info_.reset();
  if (transaction_.txn) (void)transaction_.txn->Rollback(context_.Detached());
  if (transaction_.catalog && transaction_.catalog->has_changes()) roles_.ForgetOwn();
  if (transaction_.catalog) transaction_.catalog->OnRolledBack(transaction_.rollback_end());
  transaction_.txn.reset();
  transaction_.catalog.reset();
}

// An error: a block fails, and what was done since its last savepoint is void at once. Anything less is rolled back.
void Session::Fail() {
  constexpr Duration kRollbackTimeout = 2s;  // to a savepoint; ROLLBACK TO does it again
  copy_in_.reset();
  if (transaction_.state() == State::kFailed) return;
  if (transaction_.state() != State::kBlock) {
    ClosePortals();
    LeaveTransaction();
    EndTransaction(false);
    return;
  }
  transaction_.BecomeFailed();
  FailPortals(transaction_.savepoints.empty() ? 0 : transaction_.savepoints.back().number);
  if (transaction_.savepoints.empty()) {
    LeaveTransaction();
    settings_.EndTransaction(false);
    locks_.RollBackTo(0);
    notifications_.RollBackTo({});
  } else {
    (void)RollBackTo(context_.Detached().WithTimeout(kRollbackTimeout), transaction_.savepoints.back());
  }
  AdoptFormat();
}

Status Session::TranslateError(Status status) {
  status = ToSqlError(status);
  if (status.code() == Code::kCancelled && !status.has_payload()) {
    if (Status reason = slot_->end_reason(); !reason.ok()) return reason;
    if (slot_->stopping()) return {Code::kUnavailable, "57P01", "terminating connection due to administrator command"};
    return {Code::kCancelled, "57014", "canceling statement due to user request"};
  }
  if (const auto* deadlock = kv::GetError<kv::TxnRetryError>(status); deadlock && status.sqlstate() == "40P01")
    return NameStatements(status, deadlock->owners);
  const bool is_timeout = status.code() == Code::kDeadlineExceeded && status.sqlstate() == "57014";
  const bool of_transaction =
      transaction_deadline_ != MonoTime::Infinite() && context_.deadline() == transaction_deadline_;
  if (is_timeout && of_transaction) return TransactionTimeoutError();
  if (is_timeout) {
    return {Code::kDeadlineExceeded, "57014", "canceling statement due to statement timeout"};
  }
  return Rights(*this).WithoutHiddenValues(status);
}

// PostgreSQL writes the statements into its log alone. Here a superuser sees them too; they may be of other roles.
Status Session::NameStatements(const Status& deadlock, std::span<const uint32_t> owners) const {
  std::string detail = deadlock.fields().detail;
  for (const uint32_t owner : owners) {
    const auto pid = int32_t(owner);
    const NodeId node = NodeOfPid(pid);
    std::string statement;
    if (node == shared_.services.node) {
      statement = shared_.StatementOf(pid);
    } else if (shared_.services.statement_elsewhere) {
      statement = shared_.services.statement_elsewhere(context_.Detached(), node, pid);
    }
    if (!statement.empty()) detail += "\nProcess " + std::to_string(pid) + ": " + statement;
  }
  const Status named = deadlock.WithDetail(detail).WithHint("See server log for query details.");
  if (shared_.services.on_deadlock) shared_.services.on_deadlock(named, slot_->activity().Row().query);
  return settings_.hot().is_superuser ? named : named.WithDetail(deadlock.fields().detail);
}

Status Session::CheckWritable(const PhysicalPlan& plan) const {
  bool read_only = transaction_.state() == State::kNone ? settings_.hot().default_read_only : transaction_.read_only;
  if (!read_only || plan.read_only || WritesOnlyTemporaryTables(plan)) return OkStatus();
  std::string command(plan.command);
  if (command == "SELECT" && plan.locks != RowLock::kNone) command.append(" ").append(NameOf(plan.locks));
  return {Code::kFailedPrecondition, "25006", "cannot execute " + command + " in a read-only transaction"};
}

std::string Session::CommandTag(const CompiledStatement& compiled, uint64_t rows) const {
  std::string tag(compiled.command);
  if (!compiled.is_plan()) return tag;
  tag += tag == "INSERT" ? " 0 " : " ";
  char digits[std::numeric_limits<uint64_t>::digits10 + 1];
  return tag.append(digits, std::to_chars(digits, std::end(digits), rows).ptr);
}

// T24, B40: a retry error restarts the statement (READ COMMITTED) or the transaction it is all of, as long as
// no byte of its answer has left.
Status Session::WithRetries(Commit commit, ResultSink* sink, const std::function<Status(kv::Txn&)>& body) {
  const uint64_t mark = sink ? sink->Mark() : 0;
  kv::Txn& txn = OpenTxn();
  const bool whole = transaction_.statements_run == 0 && commit == Commit::kWithStatement;
  const bool by_statement = transaction_.isolation == kv::IsolationLevel::kReadCommitted;
  ++transaction_.statements_run;
  if (by_statement) txn.BeginStatement();
  const uint32_t savepoint = whole ? 0 : txn.CreateSavepoint(kv::SavepointUse::kStatement);
  const size_t changes = transaction_.catalog ? transaction_.catalog->change_count() : 0;
  const DeferredKeys::Savepoint deferred = transaction_.deferred.savepoint();
  const SessionNotifications::Savepoint notifications = notifications_.savepoint();
  const SessionSequences::Statement numbers(sequences_);
  for (int attempt = 0;; ++attempt) {
    transaction_.is_first_run = by_statement && attempt == 0 && shared_.limits.retries_max > 0;
    transaction_.leaves_locks = false;
    Status status = body(txn);
    transaction_.is_first_run = false;
    if (status.ok() || !IsRetryable(status)) return status;
    const auto* retry = kv::GetError<kv::TxnRetryError>(status);
    // A deadlock's victim is told so, unless nobody can tell: then it runs again like any other.
    if (attempt >= shared_.limits.retries_max || !context_.Check().ok()) return status;
    if (!whole && (!by_statement || retry->aborted())) return status;
    // T28: holds that have run out stay so for this transaction, however often the statement runs.
    const bool is_late = retry->reason == kv::RetryReason::kDeadlineExceeded;
    if (is_late && !CheckStillHeld(transaction_.catalog.get(), shared_.services.database).ok()) return status;
    if (sink && !sink->Rewind(mark)) return status;
    if (transaction_.catalog) transaction_.catalog->RollBackChanges(changes);
    transaction_.deferred.RollBackTo(deferred);
    notifications_.RollBackTo(notifications);
    shared_.metrics.Restarted();
    locks_.OnRerun();
    sequences_.OnRerun();
    if (transaction_.leaves_locks && !retry->aborted()) {  // its snapshot is as good as it was
      RETURN_IF_ERROR(txn.RollbackTo(context_, savepoint, kv::SavepointUse::kStatement));
      continue;
    }
    if (whole) {
      RETURN_IF_ERROR(txn.Restart(context_, status));
    } else {
      RETURN_IF_ERROR(txn.RollbackTo(context_, savepoint, kv::SavepointUse::kStatement));
      Status restarted = txn.RestartStatement(context_, status);
      if (!restarted.ok()) return status;
    }
  }
}

Status Session::RunPlanOnce(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                            kv::Txn* txn, ResultSink& sink, RunResult& result) {
  NoteWrites(PlanOf(*compiled.plan));
  MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
  ExecEnv env = MakeEnv(parameters, txn, memory);
  ForeignKeyChanges changes(memory);
  env.foreign_keys = &changes;
  if (std::exchange(transaction_.is_first_run, false)) env.leaves_locks = &transaction_.leaves_locks;
  result = RunResult();
  if (PlanOf(*compiled.plan).direct) {
    const LastWrite last =
        commit == Commit::kWithStatement && txn != nullptr ? LastWrite::kCommit : LastWrite::kLeaveOpen;
    const Status status = RunDirect(context_, *compiled.plan, env, last, sink, result);
    if (!status.ok()) return Rights(*this).WithoutHiddenValues(status, compiled.privileges);
    return ForeignKeys(*this).Settle(changes);
  }
  const std::unique_ptr<VirtualContext> virtual_context = NewVirtualContext(compiled.uses);
  env.virtual_context = virtual_context.get();
  Execution execution(compiled.plan, env);
  RETURN_IF_ERROR(Rights(*this).WithoutHiddenValues(execution.Run(context_, 0, sink), compiled.privileges));
  result.row_count = execution.row_count();
  return ForeignKeys(*this).Settle(changes);
}

// One read at one timestamp needs no transaction: alone, or as a statement of READ COMMITTED, which has a timestamp
// of its own, in a block that has left nothing it would have to see. Nor does a statement without tables, alone.
bool Session::NeedsNoTransaction(const PhysicalPlan& plan, bool alone) const {
  if (!plan.read_only) return false;
  if (alone) return plan.direct || !ReadsTables(plan.uses);
  if (!plan.direct || transaction_.state() != State::kBlock || !transaction_.read_at.IsZero()) return false;
  return transaction_.txn ? transaction_.txn->MayReadOutside()
                          : transaction_.isolation == kv::IsolationLevel::kReadCommitted;
}

Status Session::RunWithoutTransaction(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                      Commit commit, ResultSink& sink, RunResult& result) {
  const uint64_t mark = sink.Mark();
  const SessionSequences::Statement numbers(sequences_);
  for (int attempt = 0;; ++attempt) {
    Status status = RunPlanOnce(compiled, parameters, commit, nullptr, sink, result);
    if (status.ok()) return CheckStillHeld(transaction_.catalog.get(), shared_.services.database);
    const bool again = IsRetryable(status) && attempt < shared_.limits.retries_max && context_.Check().ok();
    if (!again || !sink.Rewind(mark)) return status;
    shared_.metrics.Restarted();
    locks_.OnRerun();
    sequences_.OnRerun();
  }
}

Status Session::RunPlan(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                        ResultSink& sink, RunResult& result) {
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  RETURN_IF_ERROR(CheckWritable(plan));
  const SessionLocks::Statement locking(locks_);
  const bool alone = commit == Commit::kWithStatement && transaction_.state() == State::kNone;
  const bool is_of_now = compiled.as_of.empty();
  if (!is_of_now || NeedsNoTransaction(plan, alone)) {
    Status status = is_of_now ? RunWithoutTransaction(compiled, parameters, commit, sink, result)
                              : Past::Run(*this, compiled, parameters, sink, result);
    if (alone) {
      if (status.ok()) shared_.metrics.Ended(/*committed=*/true);  // a transaction for the client all the same
      ReleaseCatalog();
    } else {
      ++transaction_.statements_run;
    }
    return status;
  }
  const auto run = [&](kv::Txn& txn) -> Status {
    if (!alone) return RunPlanOnce(compiled, parameters, Commit::kLater, &txn, sink, result);
    // No limit yet: the node's lease is prolonged while the statement runs, and a limit never moves up.
    transaction_.commit_tried = true;
    RETURN_IF_ERROR(RunPlanOnce(compiled, parameters, commit, &txn, sink, result));
    RETURN_IF_ERROR(ForeignKeys(*this).SettleDeferred());
    if (!result.committed) RETURN_IF_ERROR(CommitKv(txn));
    if (transaction_.catalog) transaction_.catalog->OnCommitted(context_);
    EndTransaction(true);
    return OkStatus();
  };
  return WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, std::cref(run));
}

StatusOr<Progress> Session::RunCompiled(const CompiledStatementPtr& compiled, std::span<const Datum> parameters,
                                        const FormatCodes& formats, Commit commit, ResultSink& sink) {
  if (compiled->is_plan()) {
    RunResult result;
    std::vector<Datum> with_key;
    if (!compiled->cursor.empty()) {
      ASSIGN_OR_RETURN(with_key, CurrentRow(*this).AddKey(*compiled, parameters));
      parameters = with_key;
    }
    RETURN_IF_ERROR(RunPlan(*compiled, parameters, commit, sink, result));
    if (!PlanOf(*compiled->plan).read_only) Analysis(*this).NoteChanges(PlanOf(*compiled->plan), result.row_count);
    SendNotes(sink);
    sink.CommandComplete(CommandTag(*compiled, result.row_count));
    return Progress::kDone;
  }
  const bool is_schema_change = compiled->parsed && IsSchemaChange(compiled->parsed->node);
  if (compiled->bound == nullptr && !is_schema_change) return RunUtility(*compiled, formats, commit, sink);
  if (!is_schema_change && std::holds_alternative<BoundCopy>(compiled->bound->node))
    return StartCopy(compiled, commit, sink);
  if (!is_schema_change) {
    RETURN_IF_ERROR(RunExplain(*compiled, parameters, commit, sink));
    sink.CommandComplete("EXPLAIN");
    return Progress::kDone;
  }
  bool alone = commit == Commit::kWithStatement && transaction_.state() == State::kNone;
  bool read_only = transaction_.state() == State::kNone ? settings_.hot().default_read_only : transaction_.read_only;
  if (read_only) {
    return Status(Code::kFailedPrecondition, "25006",
                  "cannot execute " + std::string(compiled->command) + " in a read-only transaction");
  }
  RETURN_IF_ERROR(CheckMayRun(compiled->parsed->node));
  std::string tag;
  RETURN_IF_ERROR(WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
    tag = compiled->command;
    RETURN_IF_ERROR(RunSchemaChange(*compiled->parsed, sink, tag));
    if (!alone) return OkStatus();
    RETURN_IF_ERROR(Temporaries(*this).CheckOnCommit());
    // Within the retries: a commit that has to start over does so with its statement.
    RETURN_IF_ERROR(CommitKv(txn));
    if (transaction_.catalog) transaction_.catalog->OnCommitted(context_);
    EndTransaction(true);
    return OkStatus();
  }));
  sink.CommandComplete(tag);
  return Progress::kDone;
}

namespace {

class CountingSink final : public RowSink {
 public:
  Status Row(std::span<const Datum>) override {
    ++count;
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  uint64_t count = 0;
};

class FaultSink final : public RowSink {  // of a validation
 public:
  Status Row(std::span<const Datum> row) override {
    found = true;
    if (!row[0].is_null()) detail = row[0].as_bytes();
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  bool found = false;
  std::string detail;
};

}  // namespace

// 25001 for what PostgreSQL only does on its own.
Status Session::CheckMayRun(const ParsedNode& schema_change) const {
  if (!transaction_.in_block() && !IsAmongOthers()) return OkStatus();
  std::string_view command;
  if (const auto* create = std::get_if<ParsedCreateIndex>(&schema_change); create && create->concurrently) {
    command = "CREATE INDEX CONCURRENTLY";
  } else if (const auto* drop = std::get_if<ParsedDropIndex>(&schema_change); drop && drop->concurrently) {
    command = "DROP INDEX CONCURRENTLY";
  } else if (const auto* reindex = std::get_if<ParsedReindex>(&schema_change)) {
    if (reindex->concurrently) command = "REINDEX CONCURRENTLY";
    else if (reindex->kind == ParsedReindex::Kind::kSchema) command = "REINDEX SCHEMA";
    else if (reindex->kind == ParsedReindex::Kind::kDatabase) command = "REINDEX DATABASE";
  } else if (const auto* names = std::get_if<NameStatementPtr>(&schema_change)) {
    if (std::holds_alternative<CreateDatabase>((*names)->action) ||
        std::holds_alternative<DropDatabase>((*names)->action))
      command = (*names)->command;
  }
  if (command.empty()) return OkStatus();
  return {Code::kFailedPrecondition, "25001", std::string(command) + " cannot run inside a transaction block"};
}

// The queries in such a statement are the acting role's; what tables keep is the server's own.
static bool HasQuery(const ParsedNode& node) {
  const auto* const create = std::get_if<ParsedCreateTable>(&node);
  return std::holds_alternative<ViewStatementPtr>(node) || (create && !create->likes.empty());
}

Status Session::RunSchemaChange(const ParsedStatement& written, ResultSink& sink, std::string& tag) {
  PreparedCall call;
  ParsedStatement substituted;
  SchemaSteps steps;
  if (const ParsedExecute* const execute = PreparedCall::InTableAs(written)) {
    ASSIGN_OR_RETURN(call, PreparedCall::Of(*this, *execute));
    ASSIGN_OR_RETURN(substituted, call.SubstituteIn(written));
    for (const Type& type : call.compiled()->parameter_types) steps.parameter_types.push_back(type.oid);
  }
  const ParsedStatement& statement = call.compiled() ? substituted : written;
  RETURN_IF_ERROR(names_.Refresh());  // Functions() is of what was asked last
  const bool has_query = HasQuery(statement.node);
  RETURN_IF_ERROR(UpgradeDefinitionsBefore(
      context_, statement.node, shared_.services,
      {.functions = Functions(), .catalog = Catalog(), .format = eval_.format, .collation = names_.collation()},
      Catalog()));
  std::optional<RestrictedOperation> as_owner;
  while (true) {
    RETURN_IF_ERROR(names_.Refresh());  // Functions() is of what was asked last
    Binder binder({.functions = Functions(),
                   .catalog = Catalog(),
                   .format = eval_.format,
                   .role = has_query ? Rights(*this).planning_role() : 0,
                   .row_security = !has_query || Rights(*this).HasRowSecurityOn(),
                   .collation = names_.collation()});
    ASSIGN_OR_RETURN(const std::optional<BoundDdl> step, binder.BindNextStep(context_, statement, steps));
    if (!step) return RunElements(statement, sink);
    if (step->rows) {
      uint64_t count = 0;
      RETURN_IF_ERROR(FillTable(*step->rows, call.parameters(), sink, count));
      if (tag != "REFRESH MATERIALIZED VIEW") tag = "SELECT " + std::to_string(count);
      continue;
    }
    DdlResult result;
    RETURN_IF_ERROR(RunDdl(*step, sink, result));
    if (result.skipped) return OkStatus();
    if (call.compiled()) tag = "SELECT 0";  // as in PostgreSQL, even WITH NO DATA
    steps.made = result.made;
    if (has_query && steps.made && steps.made->descriptor.kind == RelationKind::kMaterializedView) {  // its rows follow
      ASSIGN_OR_RETURN(const Access* const known, access());
      as_owner.emplace(*this, *known, OwnerOf(steps.made->descriptor));
    }
  }
}

Status Session::RunElements(const ParsedStatement& statement, ResultSink& sink) {
  const auto* const names = std::get_if<NameStatementPtr>(&statement.node);
  const auto* const schema = names != nullptr ? std::get_if<CreateSchema>(&(*names)->action) : nullptr;
  if (schema == nullptr || schema->elements.empty()) return OkStatus();
  RETURN_IF_ERROR(names_.Refresh());
  first_schema_ = schema->name;
  if (first_schema_.empty()) {
    const bool is_other = schema->owner && schema->owner->kind == ParsedRoleName::Kind::kNamed;
    first_schema_ = is_other ? schema->owner->name : std::string(current_user());
  }
  Status status;
  std::string tag;  // of each element: nobody sees it
  for (const auto& element : schema->elements) {
    if (const auto* const unsupported = std::get_if<ParsedUnsupported>(&element->node)) status = unsupported->status;
    if (status.ok()) status = RunSchemaChange(*element, sink, tag);
    if (!status.ok()) break;
  }
  first_schema_.clear();
  return status;
}

Status Session::RunDdl(const BoundDdl& ddl, ResultSink& sink, DdlResult& ddl_result) {
  RETURN_IF_ERROR(CheckNotInUse(ddl.command));
  if (const auto* roles = std::get_if<RoleStatementPtr>(&ddl.command)) {
    ASSIGN_OR_RETURN(RoleStatementPtr complete, roles_.Complete(*roles));
    RETURN_IF_ERROR(Catalog().RunDdl(context_, std::move(complete), ddl_result));
  } else if (const auto* names = std::get_if<NameStatementPtr>(&ddl.command)) {
    auto complete = std::make_shared<NameStatement>(**names);
    complete->count_sessions = [this](uint64_t database, NameStatement::Others others) {
      return CountSessionsIn(database, others == NameStatement::Others::kEnd);
    };
    RETURN_IF_ERROR(Catalog().RunDdl(context_, NameStatementPtr(std::move(complete)), ddl_result));
  } else {
    RETURN_IF_ERROR(Catalog().RunDdl(context_, ddl.command, ddl_result));
  }
  SendNotes(sink);
  for (const DdlNotice& notice : ddl_result.notices) {
    Warn(sink, notice.severity == "WARNING" ? Severity::kWarning : Severity::kNotice, notice.sqlstate, notice.message,
         notice.detail);
  }
  if (ddl_result.skipped) return OkStatus();
  const bool anew = std::holds_alternative<ReindexCommand>(ddl.command);
  for (const TableJob& job : ddl_result.jobs) RETURN_IF_ERROR(RunJob(job, anew ? "REINDEX" : "CREATE INDEX"));
  for (const BoundDdl::Validation& validation : ddl.validations) RETURN_IF_ERROR(Validate(validation));
  return ForeignKeys(*this).CheckExisting(ddl_result.unchecked);
}

// READ COMMITTED sees what is written beside it from its next statement on, and commits above it. The other levels keep their
// snapshot, and write intents.
Status Session::RunJob(const TableJob& job, std::string_view command) {
  const bool beside = transaction_.isolation == kv::IsolationLevel::kReadCommitted;
  if (beside) transaction_.txn->BeginStatement();
  Binder binder(
      {.functions = Functions(), .catalog = Catalog(), .format = eval_.format, .collation = names_.collation()});
  ASSIGN_OR_RETURN(const BoundStatement bound, binder.BindJob(context_, job));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = Functions()}));
  MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
  ExecEnv env = MakeEnv({}, transaction_.txn.get(), memory);
  const JobWrites writes = !beside                            ? JobWrites::kInTxn
                           : transaction_.statements_run == 1 ? JobWrites::kAllBeside
                                                              : JobWrites::kBeside;
  const uint64_t table = job.to->id().value();
  const Status status = RunTableJob(context_, job, plan, env, writes, [&](const JobProgress& p) {
    slot_->activity().SetIndexProgress(
        IndexProgressRow{table, p.index.value(), command, p.writes, p.rows_total, p.rows_done});
  });
  slot_->activity().SetIndexProgress(std::nullopt);
  RETURN_IF_ERROR(status);
  return Catalog().NoteRowsBeside(context_, *job.to);
}

// Every table that has any, one after the other. Each keeps its descriptor while it is looked at.
StatusOr<std::vector<IndexFaultRow>> Session::FindFaultsOfIndexes() {
  constexpr size_t kFaultsMax = 100;  // of one table
  std::vector<IndexFaultRow> out;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, Catalog().ListTables(context_));
  Binder binder(
      {.functions = Functions(), .catalog = Catalog(), .format = eval_.format, .collation = names_.collation()});
  for (const TablePtr& listed : tables) {
    if (listed->indexes.size() < 2) continue;
    ASSIGN_OR_RETURN(const TableUse use, Catalog().FindTable(context_, listed->schema_name, listed->name()));
    if (!use.table) continue;  // dropped meanwhile
    ASSIGN_OR_RETURN(const BoundStatement bound, binder.BindJob(context_, {.from = use.table, .to = use.table}));
    ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = Functions()}));
    ASSIGN_OR_RETURN(std::vector<IndexFault> faults,
                     FindIndexFaults(context_, shared_.services.database, *plan, eval_, kFaultsMax));
    for (IndexFault& fault : faults) {
      out.push_back(
          {listed->schema_name, listed->name(), std::move(fault.index), std::move(fault.key), std::move(fault.fault)});
    }
  }
  return out;
}

// Existing rows against what the command has just changed: the first that does not fit is the error. The query gives
// its DETAIL, or NULL.
Status Session::Validate(const BoundDdl::Validation& validation) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, sql::Parse(validation.sql));
  if (parsed.size() != 1) return InternalError("a validation is one query");
  Binder binder(
      {.functions = Functions(), .catalog = Catalog(), .format = eval_.format, .collation = names_.collation()});
  ASSIGN_OR_RETURN(BoundStatement bound, binder.Bind(context_, parsed[0]));
  ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Optimize(bound, {.functions = Functions()}));
  MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
  ExecEnv env = MakeEnv({}, transaction_.txn.get(), memory);
  Execution execution(CompilePlan(std::move(plan)), env);
  FaultSink rows;
  RETURN_IF_ERROR(execution.Run(context_, 1, rows));
  if (!rows.found) return OkStatus();
  return rows.detail.empty() ? validation.error : validation.error.WithDetail(rows.detail);
}

// In the order of their names.
static std::vector<std::pair<std::string, std::string>> PlannerSettings(const Settings& settings) {
  std::vector<std::pair<std::string, std::string>> out;
  for (const Settings::Row& row : settings.All()) {
    if (IsPlannerSetting(row.definition->name) && row.value != row.definition->default_value)
      out.emplace_back(row.definition->name, row.value);
  }
  return out;
}

Status Session::RunExplain(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                           ResultSink& sink) {
  const auto& explain = std::get<BoundExplain>(compiled.bound->node);
  if (!compiled.plan) return UnsupportedError("EXPLAIN of " + std::string(explain.statement->command));
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  ExplainedRun run{.planning = compiled.planning};
  if (explain.options.settings) run.settings = PlannerSettings(settings_);
  if (explain.options.analyze) {
    RETURN_IF_ERROR(CheckWritable(plan));
    bool alone = commit == Commit::kWithStatement && transaction_.state() == State::kNone;
    MonoTime start = runtime_.clock().MonoNow();
    RETURN_IF_ERROR(WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
      NoteWrites(plan);
      MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
      ExecEnv env = MakeEnv(parameters, &txn, memory);
      const std::unique_ptr<VirtualContext> virtual_context = NewVirtualContext(compiled.uses);
      env.virtual_context = virtual_context.get();
      ForeignKeyChanges changes(memory);
      env.foreign_keys = &changes;
      Traffic traffic;
      env.traffic = &traffic;
      Execution execution(compiled.plan, env, Execution::Analyze::kOn);
      CountingSink rows;
      RETURN_IF_ERROR(Rights(*this).WithoutHiddenValues(execution.Run(context_, 0, rows), compiled.privileges));
      run.nodes.clear();
      for (const Execution::NodeStatistics& s : execution.statistics())
        run.nodes.push_back({.node = s.node, .rows = s.rows, .loops = s.loops, .time = s.time, .traffic = s.traffic});
      return ForeignKeys(*this).Settle(changes);
    }));
    if (alone) RETURN_IF_ERROR(CommitTransaction());
    run.time = runtime_.clock().MonoNow() - start;
  }
  for (const std::string& line : ExplainPlan(plan, explain.options, run)) {
    Datum value = Datum::Borrowed(line);
    RETURN_IF_ERROR(sink.Row(std::span<const Datum>(&value, 1)));
  }
  return OkStatus();
}

namespace {
// PostgreSQL looks into it only once it has a portal, whose name stays after an error.
bool IsReadInPortal(const ParsedNode& node) {
  return !(std::holds_alternative<ParsedSelectPtr>(node) || std::holds_alternative<ParsedInsert>(node) ||
           std::holds_alternative<ParsedUpdate>(node) || std::holds_alternative<ParsedDelete>(node) ||
           std::holds_alternative<MergeStatementPtr>(node) || std::holds_alternative<ParsedExplain>(node) ||
           std::holds_alternative<ParsedDeclareCursor>(node) || std::holds_alternative<ParsedUnsupported>(node));
}
}  // namespace

// The statements of a Query message, from where it stopped. They are one implicit transaction.
StatusOr<Progress> Session::RunQueue(ResultSink& sink) {
  const bool single = queue_.size() == 1;
  std::shared_ptr<const ParsedStatement> in_portal;
  CompiledStatementPtr started;
  uint64_t mark = 0;
  auto run_next = [&](const std::shared_ptr<const ParsedStatement>& parsed) -> StatusOr<Progress> {
    RETURN_IF_ERROR(CheckNotFailed(parsed->node));
    if (IsReadInPortal(parsed->node)) in_portal = parsed;
    CompiledStatementPtr compiled;
    const bool is_fresh = !queue_literals_.empty();
    if (is_fresh || (queue_compiled_ != nullptr && Rights(*this).KnowsTypes(*queue_compiled_) &&
                     (queue_compiled_->uses.empty() ||
                      (Rights(*this).Fits(*queue_compiled_) && Catalog().Use(queue_compiled_->uses))))) {
      compiled = queue_compiled_;
    } else {
      // A statement out of the plan cache may have been compiled as one of several: then its source is the text of all.
      std::string_view key_text = queue_compiled_ != nullptr ? std::string_view(queue_compiled_->text)
                                  : single                   ? std::string_view(*parsed->source)
                                                             : parsed->text();
      ASSIGN_OR_RETURN(compiled, CompileParsed(parsed, key_text, {}));
    }
    if (compiled->parameter_types.size() != queue_literals_.size()) {
      return Status(Code::kNotFound, "42P02", "there is no parameter $1");
    }
    if (!single && transaction_.state() == State::kNone && !std::holds_alternative<ParsedTransaction>(parsed->node)) {
      (void)OpenTxn();
    }
    RETURN_IF_ERROR(CheckStart(*compiled, queue_literals_));
    portals_.erase("");
    in_portal = parsed;
    started = compiled;
    mark = sink.Mark();
    const FormatCodes formats = SimpleFormats(parsed->node);
    if (compiled->returns_rows()) {
      sink.Describe(compiled->result, formats);
      sink.StartRows(compiled->result, formats, eval_.format);
    }
    return Timed(KindOfCommand(compiled->command), RunCompiled(compiled, queue_literals_, formats,
                                                               single ? Commit::kWithStatement : Commit::kLater, sink));
  };
  while (queue_next_ < queue_.size()) {
    in_portal = nullptr;
    started = nullptr;
    statement_begun_ = runtime_.clock().MonoNow();
    NoteQueued(*queue_[queue_next_]);
    auto progress = run_next(queue_[queue_next_++]);
    if (progress.ok() && started) audit_.Tell(*started, OkStatus());
    if (!progress.ok()) {
      Status status = TranslateError(progress.status());
      if (started) audit_.Tell(*started, status);
      Fail();
      if (in_portal) LeaveFailedPortal(std::move(in_portal), started.get());
      // All but queries describe their rows when these are complete.
      if (started && started->returns_rows() && !RunsInPieces(*started)) (void)sink.Rewind(mark);
      in_query_ = false;
      return status;
    }
    if (*progress == Progress::kCopyIn) return Progress::kCopyIn;
  }
  in_query_ = false;
  if (transaction_.state() == State::kImplicit) {
    Status status = TranslateError(CommitTransaction());
    if (!status.ok()) return status;
  } else if (transaction_.state() == State::kNone) {
    ReleaseCatalog();
  }
  return Progress::kDone;
}

}  // namespace orrery::sql
