#include "sql/session/routines/routine_sql.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/shared_view.h"
#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/statement_attempt.h"

namespace orrery::sql {

namespace {

// Passes rows to a routine and notices to the client.
class RoutineSink final : public ResultSink {
 public:
  RoutineSink(RoutineSql& sql, RoutineSql::TakeRow take) : sql_(sql), take_(take) {}
  uint64_t count() const { return count_; }

  Status Row(std::span<const Datum> values) override {
    ++count_;
    return take_(values);
  }
  void CommandComplete(std::string_view tag) override {
    std::from_chars(tag.begin() + (tag.rfind(' ') + 1), tag.end(), count_);
  }
  void SendNotice(const ClientNotice& notice) override { notices_.push_back(notice); }
  Status SendNotices() {
    for (const ClientNotice& notice : notices_) RETURN_IF_ERROR(sql_.Notify(notice));
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return InternalError("COPY in a routine"); }
  void Describe(std::span<const ResultColumn>, const FormatCodes&) override {}
  void StartRows(std::span<const ResultColumn>, const FormatCodes&, const FormatContext&) override {}
  void EmptyQuery() override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  uint64_t Mark() const override { return count_; }
  bool Rewind(uint64_t mark) override { return mark == count_; }

 private:
  RoutineSql& sql_;
  RoutineSql::TakeRow take_;
  uint64_t count_ = 0;
  std::vector<ClientNotice> notices_;
};

bool OnlyReads(const CompiledStatement& statement) {
  return statement.expressions || (statement.is_plan() && PlanOf(*statement.plan).read_only && statement.after.empty());
}

Status NotInStableRoutine(const CompiledStatement& statement) {
  const RowLock lock =
      statement.command == "SELECT" && statement.is_plan() ? PlanOf(*statement.plan).locks : RowLock::kNone;
  return {Code::kUnimplemented, "0A000",
          std::string(statement.command) + (lock != RowLock::kNone ? " " + std::string(NameOf(lock)) : "") +
              " is not allowed in a non-volatile function"};
}

}  // namespace

Status WithContext(const Status& error, const std::string& line) {
  ErrorFields fields = error.fields();
  fields.position = 0;
  fields.where += (fields.where.empty() || line.empty() ? "" : "\n") + line;
  constexpr size_t kContextBytesMax = 16 << 10;  // endless recursion adds thousands of lines
  return error.fields().where.size() > kContextBytesMax ? error : error.WithFields(std::move(fields));
}

Status RoutineSql::Enter() {
  parts_.transaction.OpenTxn().ExpectManyWrites();
  // T42: the caller cannot restart, or could not once the routine has moved a cursor.
  if (parts_.transaction.isolation == kv::IsolationLevel::kReadCommitted &&
      (!parts_.portals.is_marked() || parts_.portals.has_named_portals()))
    RETURN_IF_ERROR(parts_.transaction.MakeCertain());
  const auto statement = std::tuple(parts_.transaction.serial, parts_.transaction.statements_run,
                                    parts_.transaction.catalog ? parts_.transaction.catalog->change_count() : 0,
                                    parts_.state.eval.statement_time);
  if (statement == entered_) return OkStatus();
  RETURN_IF_ERROR(parts_.names.Refresh());
  Invalidate();
  entered_ = statement;
  return OkStatus();
}

void RoutineSql::Invalidate() {
  ++epoch_;
  entered_ = {};
  parts_.catalog.Get();  // functions may look up names
  if (parts_.roles.Find().ok() && access_ == parts_.roles.known()) return;
  conversions_.clear();
  access_ = parts_.roles.known();
}

Status RoutineSql::Prepare(const std::shared_ptr<const ParsedStatement>& parsed, const VariableSource* variables,
                           std::span<const Oid> types, RoutinePlan& plan) {
  FrameOptions options{.in_routine = true, .variables = variables, .has_built_in_names = plan.has_built_in_names};
  // The path could hide built-in types.
  const auto& path = parts_.state.settings.hot().search_path;
  if (plan.has_built_in_names && std::ranges::count(path, "pg_catalog") > 0 && path[0] != "pg_catalog")
    options.first_schema = "pg_catalog";
  const StatementFrame frame(parts_.state.frames, options);
  StatementCompiler& compiler = parts_.compiler;
  RETURN_IF_ERROR(parts_.names.Refresh());
  const CompiledStatement* const old = plan.compiled.get();
  const bool is_unchanged = std::exchange(plan.epoch, 0) == epoch_ && plan.role == parts_.roles.acting();
  const bool is_valid =
      old != nullptr && parts_.names.IsCurrent(old->names) &&
      ((is_unchanged && !old->made_for) ||
       ((old->uses.empty() || old->statistics == compiler.StatisticsVersion()) && compiler.IsStillValid(*old)));
  if (!is_valid) {
    ASSIGN_OR_RETURN(const std::string as_of, AsOfClauseTime(*parsed));
    if (!as_of.empty()) return UnsupportedError("AS OF SYSTEM TIME in a routine");
    ASSIGN_OR_RETURN(plan.compiled, variables == nullptr && !IsUtility(parsed->node) && !IsSchemaChange(parsed->node)
                                        ? compiler.CompileText(parsed->text(), types)
                                        : compiler.CompileHere(parsed, parsed->text(), types));
    if (variables != nullptr) {  // the others are in the plan cache
      plan.charge = parts_.state.retained.HoldIfSpare(plan.compiled->heap_bytes);
      if (!plan.charge) uncharged_plan_bytes_ += plan.compiled->heap_bytes;
    }
  }
  RETURN_IF_ERROR(compiler.CheckStart(*plan.compiled, {}));
  plan.epoch = epoch_;
  plan.settings = parts_.state.settings.hot().changes;
  plan.role = parts_.roles.acting();
  return OkStatus();
}

bool RoutineSql::TakeExcessOfPlans() {
  constexpr uint64_t kUnchargedBytesMax = uint64_t{2} << 20;
  if (uncharged_plan_bytes_ <= kUnchargedBytesMax) return false;
  uncharged_plan_bytes_ = 0;
  return true;
}

Status RoutineSql::Nested(const CompiledStatement* statement, absl::FunctionRef<Status()> step) {
  StatementHooks* const outer = parts_.state.hooks;
  if (outer != nullptr) RETURN_IF_ERROR(outer->FlushFor(statement));
  kv::Txn& txn = parts_.transaction.OpenTxn();
  txn.SuspendStatement();
  txn.BeginStatement();
  Status status;
  if (outer != nullptr && (statement == nullptr || !OnlyReads(*statement))) status = outer->HideLaterWrites();
  const StatementHooks* const suspended = std::exchange(suspended_, outer);
  if (status.ok()) status = step();
  suspended_ = suspended;
  txn.ResumeStatement();
  return status;
}

// A nested statement without hooks, such as CALL, does not share the view of the statement that it has suspended.
uint32_t RoutineSql::CallersOwnWrites() const {
  const StatementHooks* const caller = parts_.state.hooks;
  return caller != nullptr && caller != suspended_ ? caller->own_writes_up_to() : 0;
}

StatusOr<uint64_t> RoutineSql::Run(const RoutineQuery& query, TakeRow take) {
  const CompiledStatement& compiled = *query.compiled;
  if (!query.is_volatile && (!OnlyReads(compiled) || compiled.routines.procedure != nullptr))
    return NotInStableRoutine(compiled);
  if (compiled.expressions && compiled.routines.procedure == nullptr) {
    RETURN_IF_ERROR(Evaluate(query, take));
    return uint64_t{1};
  }
  if (!query.is_volatile) return RunPlan(query, take);
  if (!OnlyReads(compiled)) ++changes_run_;
  if (query.runs_loop && parts_.state.hooks != nullptr) RETURN_IF_ERROR(parts_.state.hooks->FlushFor(nullptr));
  uint64_t count = 0;
  RETURN_IF_ERROR(Nested(compiled.is_plan() ? &compiled : nullptr, [&]() -> Status {
    ASSIGN_OR_RETURN(count, compiled.is_plan() ? RunPlan(query, take) : RunUtility(query, take));
    return OkStatus();
  }));
  return count;
}

Status RoutineSql::Evaluate(const RoutineQuery& query, TakeRow take) {
  const CompiledStatement& compiled = *query.compiled;
  absl::InlinedVector<Datum, 2> row;
  const auto evaluate = [&] {
    if (!compiled.expressions) return InternalError("a statement of a routine has no expressions");
    for (const ExprPtr& expr : *compiled.expressions)
      RETURN_IF_ERROR(EvaluateExpression(*expr, parts_.state.eval, query.parameters, &row.emplace_back()));
    return OkStatus();
  };
  // A STABLE function in the expression uses the snapshot of this statement.
  const auto as_statement = [&] {
    return StatementHooks(parts_.state, parts_.transaction, compiled, parts_.state.frames.top().memory())
        .Run(nullptr, evaluate);
  };
  RETURN_IF_ERROR(compiled.routines.calls && query.is_volatile ? Nested(&compiled, as_statement) : evaluate());
  return take(row);
}

// At READ COMMITTED a statement without routines is retried here, which spares the outermost one.
StatusOr<uint64_t> RoutineSql::RunPlan(const RoutineQuery& query, TakeRow take) {
  constexpr int kRetriesMax = 16;
  const CompiledStatement& compiled = *query.compiled;
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  CurrentTransaction& transaction = parts_.transaction;
  const runtime::Context& context = parts_.state.context;
  RETURN_IF_ERROR(transaction.CheckWritable(plan));
  RunLimits limits;
  if (compiled.command == "SELECT" && !plan.hides_own_writes)
    limits = {.rows = query.rows_max, .feeds_loop = query.runs_loop && plan.calls_volatile};
  if (!query.is_volatile) limits.own_writes_up_to = CallersOwnWrites();
  kv::Txn& txn = transaction.OpenTxn();
  const bool may_retry = query.is_volatile && !compiled.routines.runs_routines() &&
                         transaction.isolation == kv::IsolationLevel::kReadCommitted;
  const uint32_t savepoint = may_retry ? txn.CreateSavepoint(kv::SavepointUse::kStatement) : 0;
  const uint64_t routines_run = parts_.state.routines_run;
  std::optional<StatementAttempt> start;
  if (may_retry) start.emplace(parts_.controller);
  RoutineSink sink(*this, take);
  RunResult result;
  Status status;
  for (int attempt = 0;; ++attempt) {
    status = parts_.runner.RunPlanOnce(compiled, query.parameters, Commit::kLater, &txn, sink, result, limits);
    if (status.ok() || !start || !IsRetryable(status) || attempt == kRetriesMax) break;
    if (sink.count() > 0 || routines_run != parts_.state.routines_run) break;  // by a cascade
    if (!txn.RollbackTo(context, savepoint, kv::SavepointUse::kStatement).ok() ||
        !txn.RestartStatement(context, status).ok())
      break;
    start->Undo(status);
  }
  if (may_retry) txn.ReleaseSavepoint(savepoint);
  parts_.audit.Tell(compiled, status);
  RETURN_IF_ERROR(status);
  parts_.runner.NoteChanges(plan, result.row_count);
  return result.row_count;
}

StatusOr<uint64_t> RoutineSql::RunUtility(const RoutineQuery& query, TakeRow take) {
  const ParsedNode& node = query.compiled->parsed->node;
  if (std::holds_alternative<ParsedTransaction>(node))
    return Status(Code::kUnimplemented, "0A000", "unsupported transaction command in PL/pgSQL");
  if (std::holds_alternative<ParsedCopy>(node))
    return Status(Code::kUnimplemented, "0A000", "cannot COPY to/from client in PL/pgSQL");
  RoutineSink sink(*this, take);
  const StatementFrame frame(parts_.state.frames,
                             {.in_routine = true, .variables = IsSchemaChange(node) ? query.variables : nullptr});
  const Status status =
      parts_.dispatcher.RunCompiled(query.compiled, query.parameters, {}, Commit::kLater, sink).status();
  parts_.audit.Tell(*query.compiled, status);
  if (query.compiled->command != "NOTIFY") {
    parts_.state.frames.DropCatalogInfo();
    Invalidate();
  }
  RETURN_IF_ERROR(sink.SendNotices());
  RETURN_IF_ERROR(status);
  return sink.count();
}

Status RoutineSql::OpenCursor(const ParsedDeclareCursor& cursor, const RoutineQuery& query) {
  std::optional<kv::ReadView> view;  // the cursor of a stable routine reads as its caller does
  if (!query.is_volatile) {
    if (query.compiled->is_plan() && !OnlyReads(*query.compiled)) return NotInStableRoutine(*query.compiled);
    RETURN_IF_ERROR(parts_.transaction.MakeCertain());  // T42: the cursor may outlive the statement
    auto shared = kv::ShareView(parts_.state.context, parts_.transaction.OpenTxn(), CallersOwnWrites());
    if (!shared.ok()) return ToSqlError(shared.status());
    view = std::move(*shared);
  }
  return Nested(nullptr, [&] {
    Status status = parts_.cursors.Declare(cursor, query.compiled, {query.parameters.begin(), query.parameters.end()});
    if (status.ok() && view) parts_.portals.portals().at(cursor.name).view = std::move(*view);
    parts_.audit.Tell(*query.compiled, status);
    return status;
  });
}

Status RoutineSql::OpenStoredCursor(const ParsedDeclareCursor& cursor, const RoutineQuery& query) {
  const CompiledStatement& compiled = *query.compiled;
  if (!compiled.returns_rows() || compiled.routines.procedure != nullptr)
    return {Code::kInvalidArgument, "42P11", "cannot open " + std::string(compiled.command) + " query as cursor"};
  Portal portal = parts_.portals.NewPortal(cursor.name, query.compiled);
  portal.kept = parts_.cursors.NewKeptRows(0);
  RETURN_IF_ERROR(Run(query, [&](std::span<const Datum> row) { return portal.kept->Add(row); }).status());
  portal.cursor = cursor;
  portal.cursor->scroll = portal.is_open = true;
  portal.text = cursor.query->text();
  if (parts_.portals.portals().emplace(cursor.name, std::move(portal)).second) return OkStatus();
  return {Code::kAlreadyExists, "42P03", "cursor \"" + cursor.name + "\" already exists"};
}

StatusOr<uint64_t> RoutineSql::Fetch(const ParsedFetch& fetch, TakeRow take) {
  RoutineSink sink(*this, take);
  // Unlike a cursor, a portal of the protocol has had no audit event when it was created.
  const auto portal = parts_.portals.portals().find(fetch.cursor);
  const bool is_new =
      portal != parts_.portals.portals().end() && !portal->second.cursor && portal->second.position == 0;
  const CompiledStatementPtr audited = is_new ? portal->second.compiled : nullptr;
  const Status status = Nested(nullptr, [&] { return parts_.cursors.RunFetch(fetch, sink); });
  if (audited) parts_.audit.Tell(*audited, status);
  RETURN_IF_ERROR(status);
  return sink.count();
}

std::string RoutineSql::NewCursorName() { return "<unnamed portal " + std::to_string(++cursor_count_) + ">"; }

Status RoutineSql::Convert(Datum& value, Type from, Type to) {
  if ((from.oid != to.oid || (to.typmod >= 0 && to.typmod != from.typmod)) &&
      (!value.is_null() || to.oid >= kFirstUserOid)) {
    if (access_ != parts_.roles.known()) Invalidate();
    const AccessPtr access = access_;  // owns the routines that a conversion calls
    ExprPtr conversion = conversions_[{from.oid, to.oid, to.typmod}];
    if (!conversion) {
      ASSIGN_OR_RETURN(conversion,
                       BindConversion(parts_.compiler.OptionsFor(BindAs::kServer), parts_.state.context, from.oid, to));
      conversions_[{from.oid, to.oid, to.typmod}] = conversion;
    }
    const Datum given = value;
    RETURN_IF_ERROR(EvaluateExpression(*conversion, parts_.state.eval, {&given, 1}, &value));
    value = value.Owned();
  }
  if (value.borrows()) value = value.Owned();
  return OkStatus();
}

void RoutineSql::NoteOutcome(const Status& outcome, uint64_t changes_before) {
  if (outcome.ok() || changes_run_ == changes_before || !parts_.state.failed_routine.error.ok()) return;
  parts_.state.failed_routine = {outcome, parts_.transaction.savepoint_count};
}

// The writes of enclosing statements must precede the savepoint, or a rollback would undo them.
StatusOr<size_t> RoutineSql::BeginBlock() {
  if (parts_.state.hooks != nullptr) RETURN_IF_ERROR(Nested(nullptr, [] { return OkStatus(); }));
  parts_.controller.PushSavepoint("");
  return parts_.transaction.savepoints.size() - 1;
}

Status RoutineSql::RollBackBlock(size_t position) {
  const size_t changes = parts_.catalog.Get().change_count();
  RETURN_IF_ERROR(parts_.controller.RollBackToSavepoint(position));
  const uint64_t savepoint = parts_.transaction.savepoints[position].number;
  if (parts_.state.hooks != nullptr) parts_.state.hooks->OnRollback(savepoint);
  if (parts_.state.failed_routine.savepoint_count >= savepoint) parts_.state.failed_routine = {};
  if (changes == parts_.transaction.catalog->change_count()) return OkStatus();
  parts_.state.frames.DropCatalogInfo();
  Invalidate();
  return OkStatus();
}

Status RoutineSql::EndTransaction(const ParsedTransaction& how) {
  CurrentTransaction& transaction = parts_.transaction;
  const bool commits = how.kind == ParsedTransaction::Kind::kCommit;
  if (!transaction.savepoints.empty())
    return {Code::kFailedPrecondition, "2D000",
            std::string(commits ? "cannot commit" : "cannot roll back") + " while a subtransaction is active"};
  const SessionTransaction::Modes modes = transaction.modes();
  if (commits) RETURN_IF_ERROR(parts_.controller.CommitTransaction());
  else parts_.controller.Rollback();
  parts_.state.AdoptFormat();
  const TimestampUs now = parts_.state.eval.format.transaction_time = parts_.state.WallNow();
  transaction.BeginTransaction(SessionTransaction::State::kImplicit);
  if (how.chain) transaction.Begin(modes, now, SessionTransaction::State::kImplicit);
  ++transaction.statements_run;
  RETURN_IF_ERROR(Enter());
  return transaction.MakeCertain();  // T42: the call can no longer restart
}

// Notices wait in the output buffer, where a retry can take them back, until the statement has run for a while.
Status RoutineSql::Notify(const ClientNotice& notice) {
  constexpr TimestampUs kDelayUs = 1'000'000;
  constexpr size_t kBytesMax = 256 << 10;
  SessionState& state = parts_.state;
  if (notice.severity < state.settings.hot().client_min_messages && notice.severity != Severity::kInfo)
    return OkStatus();
  const ErrorFields& fields = notice.status.fields();
  const size_t bytes =
      sizeof(fields) + notice.status.message().size() + fields.where.size() + fields.detail.size() + fields.hint.size();
  if (std::exchange(notified_statement_, state.eval.statement_time) != state.eval.statement_time)
    undelivered_bytes_ = 0;
  undelivered_bytes_ += bytes;
  if (state.client == nullptr) {
    state.frames.top().notes().push_back(notice);
    if (undelivered_bytes_ <= state.frames.statement_bytes_max()) return OkStatus();
    return {Code::kResourceExhausted, "53200", "out of memory for notices"};
  }
  state.SendNotes(*state.client);
  state.client->SendNotice(notice);
  if (undelivered_bytes_ < kBytesMax && state.WallNow() - state.eval.statement_time < kDelayUs) return OkStatus();
  undelivered_bytes_ = 0;
  if (parts_.transaction.txn) RETURN_IF_ERROR(parts_.transaction.MakeCertain());
  return state.client->Deliver();
}

}  // namespace orrery::sql
