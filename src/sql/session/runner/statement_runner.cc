#include "sql/session/runner/statement_runner.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/extension_files.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/shown_memberships.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/other_sessions.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/privilege_checker.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/setting_values.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

bool ReadsVirtualTables(const std::vector<TableUse>& uses) {
  for (size_t i = 0; i < uses.size(); i += uses[i].group_size()) {
    if (uses[i].table && uses[i].table->virtual_table && !uses[i].is_named) return true;
  }
  return false;
}

class DiscardedRows final : public RowSink {
 public:
  Status Row(std::span<const Datum> /*row*/) override { return OkStatus(); }
  Status CopyOut(std::string_view /*data*/) override { return OkStatus(); }
};

}  // namespace

Status StatementRunner::RunPlanOnce(const CompiledStatement& compiled, std::span<const Datum> parameters, Commit commit,
                                    kv::Txn* txn, RowSink& sink, RunResult& result, const RunLimits& limits) {
  transaction_.NoteWrites(PlanOf(*compiled.plan));
  state_.frames.top().catalog_info().reset();  // the lookups of the previous statement
  StatementFrame frame(state_.frames);
  ExecEnv env = MakeFrameEnv(parameters, txn);
  env.own_writes_up_to = limits.own_writes_up_to;
  const bool is_plain = !compiled.routines.runs_routines() && state_.routine_depth == 0;
  if (std::exchange(transaction_.is_first_run, false) && is_plain) env.leaves_locks = &transaction_.leaves_locks;
  if (is_plain) env.unread_columns = PlanOf(*compiled.plan).unread_columns;
  result = RunResult();
  Status outcome = RunWithTriggers(compiled, env, [&] {
    if (PlanOf(*compiled.plan).direct) {
      state_.recorder.NotePlan(compiled, compiled.plan);
      const PhysicalNode& root = *PlanOf(*compiled.plan).root;
      if (root.kind == PhysicalKind::kPointInsert && transaction_.txn) {
        env.next_row_id = [this, &table = *root.As<PhysicalPointInsert>().table] {
          const int64_t id = state_.shared.NextRowId(state_.runtime.clock());
          return state_.shared.stripes.Place(state_.context, {table, *transaction_.txn, this, id});
        };
      }
      const LastWrite last =
          commit == Commit::kWithStatement && txn != nullptr && is_plain ? LastWrite::kCommit : LastWrite::kLeaveOpen;
      return RunDirect(state_.context, *compiled.plan, env, last, sink, result);
    }
    const std::unique_ptr<VirtualContext> virtual_context = NewVirtualContext(compiled.uses);
    env.virtual_context = virtual_context.get();
    if (env.workspace != nullptr && env.workspace->settings.uses_result_cache && is_plain && limits.rows == 0) {
      const auto rows = env.workspace->engine->RunCached(state_.context, PlanFor(compiled, parameters), env, sink);
      if (rows.ok()) result.row_count = *rows;
      return rows.status();
    }
    ExecutablePlanPtr plan = compiler_.PlanFor(compiled, parameters);
    const bool is_measured = state_.recorder.NotePlan(compiled, plan);
    Execution execution(std::move(plan), env, is_measured ? Execution::Analyze::kOn : Execution::Analyze::kOff);
    Status status = execution.Run(state_.context, limits.feeds_loop ? kFirstLoopRows : limits.rows, sink);
    while (limits.feeds_loop && status.ok() && !execution.finished())
      status = execution.Run(state_.context, kLoopRows, sink);
    if (is_measured) state_.recorder.NoteMeasurement(execution.statistics());
    result.row_count = execution.row_count();
    return status;
  });
  if (!compiled.routines.rules.counts_rows) result.row_count = 0;
  return outcome;
}

Status StatementRunner::RunWithTriggers(const CompiledStatement& compiled, ExecEnv& env,
                                        absl::FunctionRef<Status()> plan) {
  if (compiled.routines.runs_routines() && env.txn != nullptr) env.txn->ExpectManyWrites();
  RETURN_IF_ERROR(RunRules(compiled.before, env));
  StatementHooks hooks(state_, transaction_, compiled, env.memory);
  if (const Status status = hooks.Run(&env, plan); !status.ok())
    return privileges_.WithoutHiddenValues(status, compiled.privileges);
  RETURN_IF_ERROR(hooks.Finish([&] { return foreign_keys().Settle(*env.foreign_keys); }));
  return RunRules(compiled.after, env);
}

Status StatementRunner::RunRules(std::span<const CompiledStatementPtr> commands, const ExecEnv& env) {
  for (const CompiledStatementPtr& command : commands) {
    RETURN_IF_ERROR(transaction_.CheckWritable(PlanOf(*command->plan)));
    DiscardedRows rows;
    RunResult result;
    RETURN_IF_ERROR(RunPlanOnce(*command, env.parameters, Commit::kLater, env.txn, rows, result));
    NoteChanges(PlanOf(*command->plan), result.row_count);
  }
  return OkStatus();
}

Status StatementRunner::RunNested(const NestedStatement& statement, const FrameOptions& options, RowSink& sink) {
  const StatementFrame frame(state_.frames, options);
  ASSIGN_OR_RETURN(const CompiledStatementPtr compiled,
                   compiler_.CompileText(statement.text, statement.parameter_types));
  if (compiled->routines.rules.has_instead)
    return UnsupportedError("the action of a foreign key on a table with an unconditional INSTEAD rule");
  kv::Txn& txn = *transaction_.txn;
  txn.BeginStatement();
  transaction_.NoteWrites(PlanOf(*compiled->plan));
  state_.recorder.NotePlan(*compiled, compiled->plan);
  ExecEnv env = MakeFrameEnv(statement.parameters, &txn);
  // A statement that has left its locks to its writes can restart invisibly, and its actions restart with it.
  if (transaction_.leaves_locks && !compiled->routines.runs_routines() && state_.routine_depth == 0)
    env.leaves_locks = &transaction_.leaves_locks;
  StatementHooks hooks(state_, transaction_, *compiled, env.memory, state_.hooks);
  // The action of a foreign key evaluates its table's rules, defaults and triggers as that table's owner.
  const bool is_action = compiled->command != "SELECT";
  std::optional<Settings::Definer> outer;
  if ((is_action || compiled->routines.runs_routines()) && !compiled->uses.empty() && compiled->uses[0].table) {
    const RoleId owner = OwnerOf(compiled->uses[0].table->descriptor);
    const Access& access = *roles_.known();
    outer = state_.settings.ExchangeDefiner({{owner, access.NameOf(owner), access.IsSuperuser(owner)}, {}});
    state_.AdoptFormat();
  }
  Status status = is_action ? privileges_.CheckAction(*compiled) : OkStatus();
  if (status.ok()) status = RunRules(compiled->before, env);
  if (status.ok())
    status = hooks.Run(&env, [&] {
      RunResult result;
      if (PlanOf(*compiled->plan).direct)
        return RunDirect(state_.context, *compiled->plan, env, LastWrite::kLeaveOpen, sink, result);
      Execution execution(compiled->plan, env);
      return execution.Run(state_.context, 0, sink);
    });
  if (outer) {
    state_.settings.ExchangeDefiner(*outer);
    state_.AdoptFormat();
  }
  if (is_action) audit_.Tell(*compiled, status);
  RETURN_IF_ERROR(status);
  return hooks.Finish([] { return OkStatus(); });
}

ExecutablePlanPtr StatementRunner::PlanFor(const CompiledStatement& compiled, std::span<const Datum> parameters) {
  ExecutablePlanPtr plan = compiler_.PlanFor(compiled, parameters);
  state_.recorder.NotePlan(compiled, plan);
  return plan;
}

ExecEnv StatementRunner::MakeEnv(std::span<const Datum> parameters, kv::Txn* txn, MemoryAccount& memory) {
  state_.frames.top().catalog_info().reset();
  catalog_.Get();  // functions may look up names even if the plan has no table
  if (txn != nullptr) state_.eval.row_version = state_.RowVersion();
  // The jobs of a schema change write rows from several tasks.
  const bool is_published = txn != nullptr && roles_.known() && !roles_.known()->descriptor().publications.empty() &&
                            !catalog_.Get().has_changes() && state_.IsActive(kv::Feature::kChangeJournals);
  return {.database = state_.shared.services.database,
          .txn = txn,
          .eval = state_.eval,
          .parameters = parameters,
          .memory = memory,
          .lock_timeout = state_.settings.hot().lock_timeout,
          .next_row_id = [this] { return state_.shared.NextRowId(state_.runtime.clock()); },
          .keeps_open = notifications_.has_messages(),
          .output_failure = &state_.output_failure,
          .held_tables = transaction_.catalog.get(),
          .key_moves = transaction_.key_moves.get(),
          .workspace = state_.WorkspaceOrNull(),
          .on_partition = [this](const PhysicalNode& input) { state_.recorder.NotePartition(input); },
          .journal = is_published ? &transaction_.deferred.journal : nullptr,
          .region = state_.shared.services.region};
}

std::unique_ptr<VirtualContext> StatementRunner::NewVirtualContext(const std::vector<TableUse>& uses) {
  if (!ReadsVirtualTables(uses)) return nullptr;
  auto context = std::make_unique<VirtualContext>(
      VirtualContext{catalog_.Get(), catalog_.Functions(), {}, {}, {}, {}, {}, {}, {}, roles_.acting()});
  context->statistics = state_.shared.services.statistics;
  context->activity = [this] { return ClusterActivityWithLockWaits(state_); };
  context->scans = state_.shared.services.scans;
  context->own_changes = [this](DescriptorId table) {
    for (const auto& [id, changes] : transaction_.row_changes)
      if (id == table) return changes;
    return RowChanges();
  };
  if (state_.shared.services.list_locks) {
    context->locks = [this] { return state_.shared.services.list_locks(state_.context); };
  }
  context->prepared_transactions = [this] { return ListPreparedTransactions(); };
  context->extension_packages = [this] {
    return ExtensionFiles(state_.context, state_.shared.services.database).List();
  };
  context->index_faults = [this] { return FindFaultsOfIndexes(); };
  const auto shows_settings = [](const TableUse& use) {
    return use.table && (use.table->name() == "pg_settings" || use.table->name() == "advice");
  };
  const auto shows_memberships = [](const TableUse& use) {
    return use.table && use.table->virtual_table && use.table->name() == "pg_auth_members";
  };
  const bool may_omit = state_.eval.format.dialect == Dialect::k15 && std::ranges::any_of(uses, shows_memberships);
  const Status omitted = may_omit && roles_.known() ? CheckMembershipsAreShown(*roles_.known()) : OkStatus();
  if (!omitted.ok()) state_.NoteWarning("01000", omitted.message());
  if (!omitted.ok() || std::ranges::any_of(uses, shows_settings)) context->settings = SettingRows(state_.settings);
  for (const auto& [name, portal] : portal_set_.portals()) {
    if (portal.compiled->parsed == nullptr) continue;
    context->cursors.push_back({.name = name,
                                .statement = portal.cursor ? portal.text : *portal.compiled->parsed->source,
                                .is_holdable = portal.cursor && portal.cursor->hold,
                                .is_binary = portal.cursor && portal.cursor->binary,
                                .is_scrollable = IsScrollable(portal),
                                .created = portal.created});
  }
  for (const auto& [name, prepared] : portal_set_.statements()) {
    if (name.empty()) continue;
    PreparedStatementRow row{.name = name, .statement = prepared.text, .created = prepared.created};
    for (Type type : prepared.compiled->parameter_types) row.parameter_types.push_back(type.oid);
    for (const ResultColumn& column : prepared.compiled->result) row.result_types.push_back(column.type.oid);
    row.from_sql = prepared.from_sql;
    context->prepared_statements.push_back(std::move(row));
  }
  std::ranges::sort(context->prepared_statements, {}, &PreparedStatementRow::name);
  return context;
}

ForeignKeyEnforcer StatementRunner::foreign_keys() { return {state_, transaction_, catalog_, *this}; }

void StatementRunner::NoteChanges(const PhysicalPlan& plan, uint64_t rows) const {
  StatisticsBook* const book = state_.shared.services.statistics;
  if (book == nullptr || plan.read_only || rows == 0 || !plan.root) return;
  const PhysicalNode& root = *plan.root;
  const auto note = [&](DescriptorId table, const RowChanges& changes) {
    book->NoteChanges(table, changes);
    if (transaction_.state() == SessionTransaction::State::kNone && !transaction_.txn) return;  // it has committed
    auto& all = transaction_.row_changes;
    const auto found = std::ranges::find_if(all, [&](const auto& counted) { return counted.first == table; });
    RowChanges& own = found != all.end() ? found->second : all.emplace_back(table, RowChanges()).second;
    own.inserted += changes.inserted;
    own.updated += changes.updated;
    own.deleted += changes.deleted;
  };
  switch (root.kind) {
    case PhysicalKind::kInsert: return note(root.As<PhysicalInsert>().table->id(), {.inserted = rows});
    case PhysicalKind::kPointInsert: return note(root.As<PhysicalPointInsert>().table->id(), {.inserted = rows});
    case PhysicalKind::kUpdate: return note(root.As<PhysicalUpdate>().table->id(), {.updated = rows});
    case PhysicalKind::kPointUpdate: return note(root.As<PhysicalPointUpdate>().table->id(), {.updated = rows});
    case PhysicalKind::kDelete: return note(root.As<PhysicalDelete>().table->id(), {.deleted = rows});
    case PhysicalKind::kPointDelete: return note(root.As<PhysicalPointDelete>().table->id(), {.deleted = rows});
    case PhysicalKind::kMerge: return note(root.As<PhysicalMerge>().table->id(), {.updated = rows});
    default: return;
  }
}

ExecEnv StatementRunner::MakeFrameEnv(std::span<const Datum> parameters, kv::Txn* txn) {
  StatementFrame& frame = state_.frames.top();
  ExecEnv env = MakeEnv(parameters, txn, frame.memory());
  env.foreign_keys = &frame.foreign_keys();
  return env;
}

StatusOr<std::vector<IndexFaultRow>> StatementRunner::FindFaultsOfIndexes() {
  constexpr size_t kFaultsMax = 100;  // per table
  std::vector<IndexFaultRow> out;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, catalog_.Get().ListTables(state_.context));
  Binder binder = compiler_.NewBinder(BindAs::kServer);
  for (const TablePtr& listed : tables) {
    if (listed->indexes.size() < 2) continue;
    ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTable(state_.context, listed->schema_name, listed->name()));
    if (!use.table) continue;  // dropped concurrently
    const RestrictedOperation as_owner(state_, transaction_, *roles_.known(), OwnerOf(use.table->descriptor));
    catalog_.Get();  // passes on the search path
    ASSIGN_OR_RETURN(const BoundStatement bound, binder.BindJob(state_.context, {.from = use.table, .to = use.table}));
    ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = catalog_.Functions()}));
    ASSIGN_OR_RETURN(std::vector<IndexFault> faults,
                     FindIndexFaults(state_.context, state_.shared.services.database, *plan, state_.eval, kFaultsMax));
    for (IndexFault& fault : faults) {
      out.push_back(
          {listed->schema_name, listed->name(), std::move(fault.index), std::move(fault.key), std::move(fault.fault)});
    }
  }
  return out;
}

StatusOr<std::vector<PreparedTransactionRow>> StatementRunner::ListPreparedTransactions() {
  ASSIGN_OR_RETURN(const std::vector<PreparedTransaction> all,
                   PreparedTransactions(state_.shared.services.database).List(state_.context));
  std::vector<PreparedTransactionRow> out;
  for (const PreparedTransaction& one : all) {
    const auto number = uint32_t(Hash64(one.state)) | 1;  // 0 is not a valid transaction ID
    out.push_back({.number = number,
                   .identifier = one.identifier,
                   .prepared = one.prepared,
                   .owner = one.owner,
                   .database = one.database});
  }
  return out;
}

}  // namespace orrery::sql
