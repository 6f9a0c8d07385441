#include "sql/session/runner/statement_dispatcher.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/activity.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/commands/utility_runner.h"
#include "sql/session/copy/copy_runner.h"
#include "sql/session/held_tables.h"
#include "sql/session/kept_rows.h"
#include "sql/session/online/online_change.h"
#include "sql/session/portals/current_row.h"
#include "sql/session/portals/cursor_runner.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/schema_change_runner.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/session_prepared_call.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

namespace {

bool ReadsTables(const std::vector<TableUse>& uses) {
  return std::any_of(uses.begin(), uses.end(), [](const TableUse& use) { return !use.is_named; });
}

bool IsCostlyToRestart(const PhysicalPlan& plan) {
  constexpr double kResultBytesMin = 1 << 20;
  constexpr double kCostMin = 100'000;
  const Estimate& estimate = plan.root->estimate;
  return estimate.rows * estimate.width >= kResultBytesMin || estimate.total_cost >= kCostMin;
}

// Whether the statement scans a whole table or index, and may wait for a row lock before it has read the last page.
// The lock holder's other rows would then be uncertain, and a restart would change rows that the snapshot lacks.
bool MayWaitInFullScan(const PhysicalNode& node, bool is_locked) {
  if (node.kind == PhysicalKind::kScan) {
    constexpr double kRowsOfPage = 128;
    const auto& scan = node.As<PhysicalScan>();
    const KeyBounds& bounds = scan.bounds;
    const bool is_full = scan.is_one_span() && bounds.equal.empty() && !bounds.lower && !bounds.upper && !bounds.like;
    return is_locked && is_full && !scan.row_hint && (scan.filter || scan.estimate.rows > kRowsOfPage);
  }
  if (node.kind == PhysicalKind::kLockRows) {
    is_locked = std::ranges::any_of(node.As<PhysicalLockRows>().targets,
                                    [](const auto& target) { return target.lock.wait == RowWait::kBlock; });
  }
  return std::ranges::any_of(node.inputs, [&](const auto& input) { return MayWaitInFullScan(*input, is_locked); });
}

// T43. Whether a rollback undoes all that this utility statement does itself, and it needs no more input.
bool IsReplayable(const ParsedNode& node) {
  using Kind = ParsedTransaction::Kind;
  if (const auto* control = std::get_if<ParsedTransaction>(&node)) {
    constexpr Kind kKinds[] = {Kind::kBegin,     Kind::kCommit,  Kind::kRollback,
                               Kind::kSavepoint, Kind::kRelease, Kind::kRollbackTo};
    return std::ranges::count(kKinds, control->kind) > 0;
  }
  if (const auto* about = std::get_if<SessionStatementPtr>(&node)) return (*about)->command == "NOTIFY";
  return std::holds_alternative<ParsedSet>(node) || std::holds_alternative<ParsedShow>(node) ||
         std::holds_alternative<ParsedSetConstraints>(node) || std::holds_alternative<ParsedExecute>(node) ||
         std::holds_alternative<ParsedDeclareCursor>(node) || std::holds_alternative<ParsedFetch>(node) ||
         std::holds_alternative<ParsedClose>(node) || std::holds_alternative<RoutineStatementPtr>(node);
}

// The commands of rules are shown in the text format only, and without measurements.
std::vector<std::string> ExplainWithRules(const CompiledStatement& compiled, const PhysicalPlan& plan,
                                          ExplainOptions options, const ExplainedRun& run) {
  std::vector<std::string> own = ExplainPlan(plan, options, run), lines;
  if (options.format != ExplainOptions::Format::kText) return own;
  options.analyze = options.summary = options.memory = false;
  const auto add = [&](const std::vector<std::string>& more) {
    if (!lines.empty()) lines.emplace_back();
    lines.insert(lines.end(), more.begin(), more.end());
  };
  for (const CompiledStatementPtr& command : compiled.before) add(ExplainPlan(PlanOf(*command->plan), options, {}));
  add(own);
  for (const CompiledStatementPtr& command : compiled.after) add(ExplainPlan(PlanOf(*command->plan), options, {}));
  return lines;
}

// Discards the rows of EXPLAIN ANALYZE. For SERIALIZE, it first converts them as it would for a client.
class ExplainedSink final : public RowSink {
 public:
  ExplainedSink(const SessionState& state, const PhysicalPlan& plan, const ExplainOptions& options, ExplainedRun& run)
      : state_(state), plan_(plan), options_(options), run_(run) {
    run.serializing = {};
    run.serialized_bytes = 0;
  }
  Status Row(std::span<const Datum> values) override {
    if (options_.serialize == ExplainOptions::Serialize::kNone) return OkStatus();
    const MonoTime start = state_.runtime.clock().MonoNow();
    bytes_.clear();
    RETURN_IF_ERROR(Interruptibly(0, [&] {
      for (size_t i = 0; i < values.size(); ++i) {
        const Oid type = plan_.result[i].type.oid;
        if (values[i].is_null()) continue;
        if (options_.serialize == ExplainOptions::Serialize::kBinary) AppendBinary(type, values[i], bytes_);
        else RETURN_IF_ERROR(AppendBounded(type, values[i], state_.eval.format, bytes_));
      }
      return OkStatus();
    }));
    run_.serialized_bytes += sizeof(int16_t) + values.size() * sizeof(int32_t) + bytes_.size();  // of a DataRow
    run_.serializing += state_.runtime.clock().MonoNow() - start;
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }

 private:
  const SessionState& state_;
  const PhysicalPlan& plan_;
  const ExplainOptions& options_;
  ExplainedRun& run_;
  std::string bytes_;
};

// In name order.
std::vector<std::pair<std::string, std::string>> PlannerSettings(const Settings& settings) {
  std::vector<std::pair<std::string, std::string>> out;
  for (const Settings::Row& row : settings.All()) {
    if (IsPlannerSetting(row.definition->name) && row.value != row.definition->default_value)
      out.emplace_back(row.definition->name, row.value);
  }
  return out;
}

// Rows are encoded by the description of the FETCH or EXECUTE, but their source may have been replaced since.
Status CheckSameColumns(const CompiledStatement& outer, const CompiledStatement* source) {
  if (source == nullptr) return OkStatus();
  const bool is_fetch = std::holds_alternative<ParsedFetch>(outer.parsed->node);
  const std::vector<ResultColumn>& columns = is_fetch ? source->result : source->declared_result();
  const auto type_of = [](const ResultColumn& column) { return column.type.oid; };
  const bool is_same_kind = outer.returns_rows() == source->returns_rows();  // a query may have no columns
  if (is_same_kind && std::ranges::equal(outer.result, columns, {}, type_of, type_of)) return OkStatus();
  return {Code::kUnimplemented, "0A000",
          is_fetch ? "a cursor must not change its result type after a FETCH from it was bound"
                   : "a prepared statement must not change its result type after an EXECUTE of it was bound"};
}

}  // namespace

StatusOr<Progress> StatementDispatcher::RunCompiled(const CompiledStatementPtr& compiled,
                                                    std::span<const Datum> parameters, const FormatCodes& formats,
                                                    Commit commit, ResultSink& sink) {
  if (compiled->is_plan()) {
    RunResult result;
    std::vector<Datum> with_key;
    if (!compiled->cursor.empty()) {
      ASSIGN_OR_RETURN(with_key, current_row_.AddKey(*compiled, parameters, transaction_.key_moves.get()));
      parameters = with_key;
    }
    RETURN_IF_ERROR(RunPlan(*compiled, parameters, commit, sink, result));
    if (state_.routine_depth == 0) state_.recorder.NoteRows(result.row_count);
    if (!PlanOf(*compiled->plan).read_only) runner_.NoteChanges(PlanOf(*compiled->plan), result.row_count);
    state_.SendNotes(sink);
    sink.CommandComplete(CommandTag(*compiled, result.row_count));
    return Progress::kDone;
  }
  const bool is_schema_change =
      compiled->parsed && (IsSchemaChange(compiled->parsed->node) || ExplainedChange(compiled->parsed->node));
  if (is_schema_change || !IsReplayable(compiled->parsed->node)) RETURN_IF_ERROR(state_.replay.NoteEffect());
  if (is_schema_change) sequences_.ForgetDrawn();
  if (!is_schema_change && std::holds_alternative<RoutineStatementPtr>(compiled->parsed->node)) {
    RETURN_IF_ERROR(state_.routines->RunStatement(compiled, parameters, commit, sink));
    return Progress::kDone;
  }
  if (compiled->bound == nullptr && !is_schema_change) {
    if (std::holds_alternative<ParsedExecute>(compiled->parsed->node))
      return RunExecute(*compiled, formats, commit, sink);
    RETURN_IF_ERROR(CheckSameColumns(*compiled, portal_set_.RowsOf(compiled->parsed->node)));
    return utility_.RunUtility(*compiled, parameters, commit, sink);
  }
  if (!is_schema_change && std::holds_alternative<BoundCopy>(compiled->bound->node))
    return copy_.StartCopy(compiled, commit, sink);
  if (!is_schema_change) {
    RETURN_IF_ERROR(RunExplain(*compiled, parameters, commit, sink));
    sink.CommandComplete("EXPLAIN");
    return Progress::kDone;
  }
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): an online change commits, which closes its portal
  const CompiledStatementPtr kept = compiled;
  return schema_changes_.Run(*kept, commit, sink, parameters);
}

StatusOr<Progress> StatementDispatcher::RunInPortions(Portal& started, uint64_t row_limit, Commit commit,
                                                      ResultSink& sink) {
  Portal portal = portal_set_.NewPortal(started.name, started.compiled);
  portal.serial = started.serial;
  portal.savepoints_before = started.savepoints_before;
  portal.created = started.created;
  started.is_open = started.has_failed = true;  // until it is replaced below
  portal.parameters = started.parameters;
  portal.formats = started.formats;
  portal.kept = cursors_.NewKeptRows(0);
  KeepingSink keeping(sink, *portal.kept);
  RETURN_IF_ERROR(RunCompiled(portal.compiled, portal.parameters, portal.formats, commit, keeping).status());
  portal.is_open = true;
  portal.tag = keeping.tag();
  sink.StartRows(portal.compiled->result, portal.formats, state_.eval.format);
  ASSIGN_OR_RETURN(const Progress progress, cursors_.RunPortal(portal, row_limit, sink));
  // The portal no longer exists if the transaction ended with the statement.
  const auto it = portal_set_.portals().find(portal.name);
  if (it != portal_set_.portals().end() && it->second.serial == portal.serial) it->second = std::move(portal);
  return progress;
}

Status StatementDispatcher::RunPlan(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                                    ResultSink& sink, RunResult& result) {
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  RETURN_IF_ERROR(transaction_.CheckWritable(plan));
  const SessionLocks::Statement locking(locks_);
  const bool alone = commit == Commit::kWithStatement && transaction_.state() == SessionTransaction::State::kNone;
  const bool is_of_now = compiled.as_of.empty();
  if (!is_of_now || (NeedsNoTransaction(plan, alone) && !compiled.routines.calls)) {
    Status status = is_of_now ? RunWithoutTransaction(compiled, parameters, commit, sink, result)
                              : RunAsOf(compiled, parameters, sink, result);
    if (alone) {
      if (status.ok()) state_.shared.metrics.Ended(/*committed=*/true);  // the client sees it as a transaction
      catalog_.ReleaseCatalog();
    } else {
      ++transaction_.statements_run;
    }
    return status;
  }
  const auto run = [&](kv::Txn& txn) -> Status {
    if (!alone) return RunAttempt(compiled, parameters, Commit::kLater, sink, result);
    // No commit deadline yet: the lease may be extended while the statement runs, and a deadline cannot be raised.
    transaction_.commit_tried = !compiled.routines.runs_routines();
    const uint64_t routines_run = state_.routines_run;
    RETURN_IF_ERROR(RunAttempt(compiled, parameters, commit, sink, result));
    if (state_.routines_run != routines_run && !result.committed) return controller_.CommitStatement();
    RETURN_IF_ERROR(runner_.foreign_keys().SettleDeferred());
    if (!result.committed) RETURN_IF_ERROR(controller_.CommitKv(txn));
    if (transaction_.catalog) transaction_.catalog->OnCommitted(state_.context);
    controller_.EndTransaction(true);
    return OkStatus();
  };
  return controller_.WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, std::cref(run));
}

// T42. A statement cannot restart once rows have left, so they leave early only under a certain snapshot. Most results
// are small and are not worth its round trip: they are held, and the statement restarts if they turn out large.
Status StatementDispatcher::RunAttempt(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                       Commit commit, ResultSink& sink, RunResult& result) {
  kv::Txn& txn = *transaction_.txn;
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  const auto run = [&] { return runner_.RunPlanOnce(compiled, parameters, commit, &txn, sink, result); };
  if ((plan.direct && !compiled.routines.runs_routines()) || state_.frames.top().depth() > 0 ||
      !transaction_.MayBecomeCertain())
    return run();
  // A routine may move a cursor, and the statement could then not restart.
  const bool may_use_cursor = compiled.routines.runs_routines() && portal_set_.has_named_portals();
  // With parameters, the estimates are for no particular values.
  if (may_use_cursor || &compiled == last_large_ || (parameters.empty() && !plan.direct && IsCostlyToRestart(plan)) ||
      (!plan.direct && MayWaitInFullScan(*plan.root, false)) || !sink.BeginHold()) {
    RETURN_IF_ERROR(transaction_.MakeCertain());
    return run();
  }
  Status status = run();
  if (sink.EndHold()) return status;
  last_large_ = &compiled;
  kv::KvError restart;
  restart.detail = kv::TxnRetryError{.reason = kv::RetryReason::kUncertainty, .txn_id = txn.id()};
  return kv::ToStatus(restart);
}

// A single read at one timestamp needs no transaction if it is a single-statement transaction, or a READ COMMITTED
// statement in a block that has no writes to see. Neither does a single-statement transaction without tables.
bool StatementDispatcher::NeedsNoTransaction(const PhysicalPlan& plan, bool alone) const {
  if (!plan.read_only) return false;
  if (alone) return plan.direct || !ReadsTables(plan.uses);
  if (!plan.direct || transaction_.state() != SessionTransaction::State::kBlock || !transaction_.read_at.IsZero())
    return false;
  return transaction_.txn ? transaction_.txn->MayReadOutside()
                          : transaction_.isolation == kv::IsolationLevel::kReadCommitted;
}

Status StatementDispatcher::RunWithoutTransaction(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                                  Commit commit, ResultSink& sink, RunResult& result) {
  const uint64_t mark = sink.Mark();
  const SessionSequences::Statement numbers(sequences_);
  for (int attempt = 0;; ++attempt) {
    Status status = runner_.RunPlanOnce(compiled, parameters, commit, nullptr, sink, result);
    if (status.ok()) return CheckStillHeld(transaction_.catalog.get(), state_.shared.services.database);
    const bool again = IsRetryable(status) && attempt < state_.shared.limits.retries_max && state_.context.Check().ok();
    if (!again || !sink.Rewind(mark)) return status;
    state_.recorder.NoteRetry();
    locks_.OnRerun(status);
    sequences_.OnRerun();
  }
}

Status StatementDispatcher::RunAsOf(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                    ResultSink& sink, RunResult& result) {
  ASSIGN_OR_RETURN(const Timestamp at, ResolveAsOfTime(state_, transaction_, compiled.as_of));
  const AsOfScope past(state_, transaction_, at);
  std::vector<Oid> types;
  for (const Type& type : compiled.parameter_types) types.push_back(type.oid);
  ASSIGN_OR_RETURN(const CompiledStatementPtr here, compiler_.CompileHere(compiled.parsed, compiled.text, types));
  const auto same_column = [](const ResultColumn& a, const ResultColumn& b) {
    return a.type == b.type && a.name == b.name;
  };
  if (!std::ranges::equal(compiled.result, here->result, same_column)) {
    return UnsupportedError(
        "a query whose tables had other columns as of the time it is run than when it was prepared");
  }
  RETURN_IF_ERROR(compiler_.CheckStart(*here, parameters));
  if (!PlanOf(*here->plan).read_only) {
    return {Code::kFailedPrecondition, "25006", "a query AS OF SYSTEM TIME changes and locks nothing"};
  }
  kv::Txn& then = *transaction_.txn;
  RETURN_IF_ERROR(runner_.RunPlanOnce(*here, parameters, Commit::kLater, &then, sink, result));
  then.LimitCommit(catalog_.Get().CommitDeadline());
  return then.Commit(state_.context);
}

Status StatementDispatcher::RunExplain(const CompiledStatement& written, std::span<const Datum> parameters,
                                       Commit commit, ResultSink& sink) {
  const auto& explain = std::get<BoundExplain>(written.bound->node);
  std::optional<PreparedCall> call;
  if (const auto* execute =
          std::get_if<ParsedExecute>(&std::get<ParsedExplain>(written.parsed->node).statement->node)) {
    ASSIGN_OR_RETURN(call, compiler_.BindCall(*execute));
    parameters = call->parameters();
    RETURN_IF_ERROR(compiler_.CheckStart(*call->compiled(), parameters));
    if (!call->compiled()->is_plan() || !call->compiled()->as_of.empty() || !call->compiled()->cursor.empty())
      return UnsupportedError("EXPLAIN of this prepared statement");
  }
  const CompiledStatement& compiled = call ? *call->compiled() : written;
  if (!compiled.plan) return UnsupportedError("EXPLAIN of " + std::string(explain.statement->command));
  const ExecutablePlanPtr chosen =
      explain.options.generic_plan ? compiled.plan : compiler_.PlanFor(compiled, parameters);
  const PhysicalPlan& plan = PlanOf(*chosen);
  ExplainedRun run{.planning = compiled.planning, .plan_bytes = compiled.heap_bytes};
  if (explain.options.settings) run.settings = PlannerSettings(state_.settings);
  if (explain.options.analyze) {
    RETURN_IF_ERROR(transaction_.CheckWritable(plan));
    bool alone = commit == Commit::kWithStatement && transaction_.state() == SessionTransaction::State::kNone;
    MonoTime start = state_.runtime.clock().MonoNow();
    const auto* const activity = state_.shared.services.region.empty() ? nullptr : state_.context.activity();
    const uint64_t distant_before = activity != nullptr ? activity->distant_requests() : 0;
    RETURN_IF_ERROR(
        controller_.WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
          transaction_.NoteWrites(plan);
          MemoryAccount memory = state_.NewStatementMemory();
          ExecEnv env = runner_.MakeEnv(parameters, &txn, memory);
          const std::unique_ptr<VirtualContext> virtual_context = runner_.NewVirtualContext(compiled.uses);
          env.virtual_context = virtual_context.get();
          ForeignKeyChanges changes(memory);
          env.foreign_keys = &changes;
          Traffic traffic;
          env.traffic = &traffic;
          return runner_.RunWithTriggers(compiled, env, [&] {
            Execution execution(chosen, env, Execution::Analyze::kOn);
            ExplainedSink rows(state_, plan, explain.options, run);
            RETURN_IF_ERROR(execution.Run(state_.context, 0, rows));
            run.nodes.clear();
            for (const Execution::NodeStatistics& s : execution.statistics())
              run.nodes.push_back(
                  {.node = s.node, .rows = s.rows, .loops = s.loops, .time = s.time, .traffic = s.traffic});
            return OkStatus();
          });
        }));
    if (alone) RETURN_IF_ERROR(controller_.CommitTransaction());
    run.time = state_.runtime.clock().MonoNow() - start;
    if (activity != nullptr) run.distant_requests = activity->distant_requests() - distant_before;
  }
  for (const std::string& line : ExplainWithRules(compiled, plan, explain.options, run)) {
    Datum value = Datum::Borrowed(line);
    RETURN_IF_ERROR(sink.Row(std::span<const Datum>(&value, 1)));
  }
  return OkStatus();
}

StatusOr<Progress> StatementDispatcher::RunExecute(const CompiledStatement& execute, const FormatCodes& formats,
                                                   Commit commit, ResultSink& sink) {
  RETURN_IF_ERROR(CheckStackDepth());  // a statement of the protocol can execute itself
  const bool is_of_client = state_.frames.top().depth() == 0 && state_.routine_depth == 0;
  const Callable callable = is_of_client ? Callable::kAny : Callable::kPreparable;
  const auto& node = std::get<ParsedExecute>(execute.parsed->node);
  ASSIGN_OR_RETURN(const PreparedCall call, compiler_.BindCall(node, callable));
  RETURN_IF_ERROR(CheckSameColumns(execute, call.compiled().get()));
  RETURN_IF_ERROR(compiler_.CheckStart(*call.compiled(), call.parameters()));
  state_.recorder.Substitute(call.compiled());
  return RunCompiled(call.compiled(), call.parameters(), formats, commit, sink);
}

}  // namespace orrery::sql
