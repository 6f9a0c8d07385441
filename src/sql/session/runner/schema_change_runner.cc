#include "sql/session/runner/schema_change_runner.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/jobs/registry.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/loader.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "orrery/sql/catalog/id_counter.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/loaded_blocks.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/refresh_view.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/exec/table_jobs.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parsed_types.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/parser/statement_traits.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/session/index_work.h"
#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/session/replication_service.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/commands/extension_scripts.h"
#include "sql/session/definition_upgrader.h"
#include "sql/session/online/centroids.h"
#include "sql/session/online/ddl_locks.h"
#include "sql/session/online/online_change.h"
#include "sql/session/online/regional_change.h"
#include "sql/session/other_sessions.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/routines/ddl_triggers.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/session_prepared_call.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/runner/typed_table_cascade.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/teams/administrator_precedence.h"
#include "sql/session/teams/storage_quota.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

namespace {

// REINDEX rewrites a table, which would move cold rows to disks that may have no space for them.
Status CheckNoColdReindex(const DdlResult& result) {
  for (const TableJob& job : result.jobs) {
    if (!kv::IsColdStorage(job.from->descriptor.storage)) continue;
    return Status(Code::kFailedPrecondition, "55000",
                  "cannot reindex table \"" + job.from->name() + "\" in cold storage")
        .WithHint("Use REINDEX CONCURRENTLY, or call orrery.move_to_local() first.");
  }
  return OkStatus();
}

constexpr uint64_t kFilledBlockBytes = uint64_t{4} << 20;

// All writers of a table must agree on which values are stored apart, and older releases would not. The seed alone
// therefore changes nothing that is stored.
bool StoresAllApart(const SessionState& state) {
  return SeedChooses(state.settings.hot().execution.seed, SeededChoice::kInRowBytes) &&
         state.settings.Get("orrery_test.seeded_storage") == "on";
}

class NoResult final : public RowSink {
 public:
  Status Row(std::span<const Datum>) override { return OkStatus(); }
  Status CopyOut(std::string_view) override { return OkStatus(); }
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

// While it exists, the routines that a job calls read the changed tables as they were, and cannot write them.
class TablesBeforeJob {
 public:
  TablesBeforeJob(SessionState& state, CatalogTxn& catalog, std::span<const CatalogTxn::RelationChange> changes)
      : state_(state), catalog_(catalog), outer_(catalog.ShowEarlier({})) {
    std::vector<TablePtr> tables = outer_;
    for (const auto& [before, after] : changes)
      if (before && after && !before->is_sequence()) tables.push_back(before);
    Show(std::move(tables));
  }
  ~TablesBeforeJob() { Show(std::move(outer_)); }
  TablesBeforeJob(const TablesBeforeJob&) = delete;
  TablesBeforeJob& operator=(const TablesBeforeJob&) = delete;

 private:
  void Show(std::vector<TablePtr> tables) {
    state_.tables_in_job.clear();
    for (const TablePtr& table : tables) state_.tables_in_job.push_back(table->id());
    catalog_.ShowEarlier(std::move(tables));
    state_.routines->InvalidatePlans();
  }

  SessionState& state_;
  CatalogTxn& catalog_;
  std::vector<TablePtr> outer_;
};

bool RemovesName(const ParsedNode& node) {
  if (const auto* const alter = std::get_if<ParsedAlterTable>(&node))
    return std::ranges::count(alter->commands, ParsedAlterTable::Kind::kDropColumn, &ParsedAlterTable::Command::kind) >
           0;
  if (const auto* const alter = RoutineActionOf<AlterRoutine>(node))
    return !alter->new_name.empty() || !alter->new_schema.empty();
  if (const auto* const names = std::get_if<NameStatementPtr>(&node))
    return std::holds_alternative<RenameSchema>((*names)->action) ||
           std::holds_alternative<MoveToSchema>((*names)->action);
  if (const auto* const types = std::get_if<TypeStatementPtr>(&node))
    return std::holds_alternative<RenameEnumLabel>((*types)->action);
  return std::holds_alternative<ParsedRename>(node);
}

// Whether the statement contains a query that is bound for the effective role, unlike stored definitions.
bool HasQuery(const ParsedNode& node) {
  const auto* const create = std::get_if<ParsedCreateTable>(&node);
  return std::holds_alternative<ViewStatementPtr>(node) || (create && !create->likes.empty());
}

bool EvaluatesExpressions(const IndexDescriptor& index) {
  const auto is_computed = [](const IndexPart& part) { return !part.expression_sql.empty(); };
  return !index.predicate_sql.empty() || std::ranges::any_of(index.parts, is_computed);
}

// A definition stays in memory, in several forms, without being charged. A large one needs a heap that is not full.
Status CheckSpaceToDefine(std::string_view text) {
  constexpr size_t kBytesPerCharacter = 256, kBytesMax = size_t{16} << 20;
  return Interruptibly(0, [&] {
    AnnounceAllocation(std::min(text.size() * kBytesPerCharacter, kBytesMax));
    return OkStatus();
  });
}

// Whether the statement creates, indexes, empties or drops only temporary tables.
StatusOr<bool> IsAboutTemporaryTables(const runtime::Context& context, SessionCatalog& catalog,
                                      const ParsedNode& node) {
  if (const auto* create = std::get_if<ParsedCreateTable>(&node))
    return create->table.schema == "pg_temp" && create->parents.empty();
  if (const auto* view = std::get_if<ViewStatementPtr>(&node)) {
    const auto* create = std::get_if<CreateTableAs>(&(*view)->what);
    return create != nullptr && create->table.schema == "pg_temp";
  }
  std::vector<ParsedTableName> names;
  if (const auto* index = std::get_if<ParsedCreateIndex>(&node)) names = {index->table};
  if (const auto* truncate = std::get_if<ParsedTruncate>(&node)) names = truncate->tables;
  if (const auto* drop = std::get_if<ParsedDropTable>(&node)) names = drop->tables;
  for (const ParsedTableName& name : names) {
    ASSIGN_OR_RETURN(const TableUse use, catalog.Get().FindTable(context, name.schema, name.name));
    if (use.table && !use.table->descriptor.temporary) return false;
  }
  return !names.empty();
}

Status CheckFenceFor(const CurrentTransaction& transaction, ChangeScope scope) {
  using enum CurrentTransaction::Change;
  if (scope == ChangeScope::kCluster) return OkStatus();
  return transaction.CheckFence(scope == ChangeScope::kRows ? kData : kDefinition);
}

// The session's temporary types, in a restricted operation. A new one would capture a name in the caller's statements.
StatusOr<size_t> CountRestrictedTypes(const SessionState& state, CatalogTxn& catalog) {
  if (!state.settings.IsRestricted() || !state.temporary->id) return size_t{0};
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(state.context));
  return size_t(std::ranges::count(access->types(), state.temporary->id, &TypeDescriptor::schema));
}

}  // namespace

OnlineParts SchemaChangeRunner::online_parts() const {
  return {state_, transaction_, roles_, names_, catalog_, compiler_, runner_, controller_};
}

StatusOr<Progress> SchemaChangeRunner::Run(const CompiledStatement& compiled, Commit commit, ResultSink& sink,
                                           std::span<const Datum> parameters) {
  bool alone = commit == Commit::kWithStatement && transaction_.state() == SessionTransaction::State::kNone;
  if (transaction_.IsReadOnly()) {
    return Status(Code::kFailedPrecondition, "25006",
                  "cannot execute " + std::string(compiled.command) + " in a read-only transaction");
  }
  if (Status fenced = CheckFenceFor(transaction_, TraitsOf(compiled.parsed->node).scope); !fenced.ok()) {
    ASSIGN_OR_RETURN(const bool is_temporary, IsAboutTemporaryTables(state_.context, catalog_, compiled.parsed->node));
    if (!is_temporary) return fenced;
  }
  RETURN_IF_ERROR(CheckMayRun(compiled.parsed->node));
  const ParsedNode& node = compiled.parsed->node;
  if (CreatedDatabaseOf(node) != nullptr) RETURN_IF_ERROR(CheckMayStoreMore(state_, roles_.acting()));
  if (!state_.IsSuperuser()) RETURN_IF_ERROR(CheckSpaceToDefine(compiled.parsed->text()));
  std::optional<AdministratorPrecedence> precedence;
  if (std::holds_alternative<RoleStatementPtr>(node) || std::holds_alternative<GrantStatementPtr>(node) ||
      compiled.command.ends_with("DATABASE") || compiled.command.starts_with("UPDATE"))  // of pg_database
    precedence.emplace(state_);
  // In a pipeline, CONCURRENTLY commits by itself, but ALTER TABLE belongs to the transaction of what follows.
  const bool may_commit = alone || (transaction_.state() == SessionTransaction::State::kNone &&
                                    !std::holds_alternative<ParsedAlterTable>(compiled.parsed->node));
  ASSIGN_OR_RETURN(const bool is_done,
                   may_commit && !state_.IsAmongOthers() ? RunOnline(online_parts(), compiled, sink) : false);
  if (is_done) {
    sink.CommandComplete(compiled.command);
    return Progress::kDone;
  }
  std::string tag;
  RETURN_IF_ERROR(
      controller_.WithRetries(alone ? Commit::kWithStatement : Commit::kLater, &sink, [&](kv::Txn& txn) -> Status {
        tag = compiled.command;
        if (const ParsedStatement* const explained = ExplainedChange(compiled.parsed->node)) {
          RETURN_IF_ERROR(ExplainChange(online_parts(), *explained, sink));
          return alone ? controller_.CommitStatement() : OkStatus();
        }
        const auto run = [&] { return RunWithTriggers(compiled, parameters, sink, tag); };
        // CREATE DATABASE locks the cluster's catalog only after its copy, and then makes its checks again.
        const bool checks_again = CreatedDatabaseOf(node) != nullptr;
        RETURN_IF_ERROR(checks_again ? run() : controller_.WithCurrentCatalog(catalog_.Get(), &sink, run));
        if (!alone) return OkStatus();
        RETURN_IF_ERROR(runner_.foreign_keys().SettleDeferred());  // of statements that triggers have run
        RETURN_IF_ERROR(controller_.CheckOnCommit());
        // Inside the retry loop, so that a commit that must be retried repeats its statement.
        RETURN_IF_ERROR(controller_.CommitKv(txn));
        if (transaction_.catalog) transaction_.catalog->OnCommitted(state_.context);
        controller_.EndTransaction(true);
        return OkStatus();
      }));
  sink.CommandComplete(tag);
  return Progress::kDone;
}

Status SchemaChangeRunner::RunWithTriggers(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                           ResultSink& sink, std::string& tag) {
  tag = compiled.command;
  return DdlTriggers(state_, transaction_, roles_, catalog_).RunStatement(compiled, [&] {
    const auto change = [&] {
      return RunSchemaChange(*compiled.parsed, sink, tag, compiled.parameter_types, parameters);
    };
    return RemovesName(compiled.parsed->node) ? KeepingStandardBodies(change) : change();
  });
}

// Older releases have stored bodies as text, and their nodes bind the text of every body.
Status SchemaChangeRunner::KeepingStandardBodies(absl::FunctionRef<Status()> change) {
  const auto check = [&](const RoutineDescriptor& routine) {
    return CheckRoutineBody(compiler_.OptionsFor(BindAs::kServer), state_.context, routine);
  };
  const kv::ClusterVersion* const version = state_.shared.services.version;
  const bool all_read_ids = version == nullptr || version->IsActive(kv::Feature::kBodyIds);
  RETURN_IF_ERROR(names_.Refresh());
  const AccessPtr access = roles_.known();
  std::vector<Oid> valid;
  for (const RoutinePtr& routine : RoutinesOf(*access)) {
    if (routine->database != names_.database() || !routine->has_standard_body) continue;
    if (all_read_ids && !routine->statements.empty()) continue;
    const Status status = check(*routine);
    if (IsRetryable(status)) return status;
    if (status.ok()) valid.push_back(routine->id);
  }
  RETURN_IF_ERROR(change());
  if (!valid.empty()) RETURN_IF_ERROR(names_.Refresh());
  for (const Oid id : valid) {
    const RoutinePtr routine = FindRoutine(*roles_.known(), id);
    const Status status = routine ? check(*routine) : OkStatus();
    if (status.ok()) continue;
    if (!status.sqlstate().starts_with("42") && status.sqlstate() != "3F000" && status.sqlstate() != "22P02")
      return status;
    return UnsupportedError("renaming or dropping what the body of routine " + routine->name + " refers to")
        .WithHint("Drop the routine first, and create it again afterwards.");
  }
  return OkStatus();
}

Status SchemaChangeRunner::CheckMayRun(const ParsedNode& schema_change) const {
  if (!transaction_.in_block() && !state_.IsAmongOthers()) return OkStatus();
  std::string_view command;
  if (const auto* create = std::get_if<ParsedCreateIndex>(&schema_change); create && create->concurrently) {
    command = "CREATE INDEX CONCURRENTLY";
  } else if (const auto* drop = std::get_if<ParsedDropIndex>(&schema_change); drop && drop->concurrently) {
    command = "DROP INDEX CONCURRENTLY";
  } else if (const auto* alter = std::get_if<ParsedAlterTable>(&schema_change)) {
    if (!alter->commands.empty() && alter->commands[0].kind == ParsedAlterTable::Kind::kDetachConcurrently)
      command = "ALTER TABLE ... DETACH CONCURRENTLY";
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

Status SchemaChangeRunner::RunSchemaChange(const ParsedStatement& written, ResultSink& sink, std::string& tag,
                                           std::span<const Type> types, std::span<const Datum> parameters) {
  if (CreatedDatabaseOf(written.node) != nullptr) return RunCreateDatabase(written, sink);
  if (IsRegionalChange(written.node)) return RunRegional(written, sink);
  PreparedCall call;
  ParsedStatement substituted;
  SchemaSteps steps;
  if (const ParsedExecute* const execute = PreparedCall::InTableAs(written)) {
    ASSIGN_OR_RETURN(call, compiler_.BindCall(*execute));
    ASSIGN_OR_RETURN(substituted, call.SubstituteIn(written));
    types = call.compiled()->parameter_types;
    parameters = call.parameters();
  }
  for (const Type& type : types) steps.parameter_types.push_back(type.oid);
  const ParsedStatement& statement = call.compiled() ? substituted : written;
  RETURN_IF_ERROR(names_.Refresh());  // Functions() depends on the latest refresh
  ASSIGN_OR_RETURN(const auto cascade, CascadeToTypedTables(state_.context, catalog_.Get(), roles_.acting(), written));
  for (const ParsedStatement& part : cascade) RETURN_IF_ERROR(RunSchemaChange(part, sink, tag));
  if (!cascade.empty()) return OkStatus();
  const bool has_query = HasQuery(statement.node);
  RETURN_IF_ERROR(UpgradeDefinitionsBefore(state_.context, statement.node, state_.shared.services,
                                           compiler_.OptionsFor(BindAs::kServer), catalog_.Get()));
  const ScopedLocking locking(catalog_.Get(), LockingOf(statement.node));
  std::shared_ptr<const BoundStatement> deletion;
  std::optional<RestrictedOperation> as_owner;
  while (true) {
    RETURN_IF_ERROR(names_.Refresh());  // Functions() depends on the latest refresh
    RoutineUses uses;
    BinderOptions options = compiler_.OptionsFor(has_query ? BindAs::kUser : BindAs::kServer);
    options.routine_uses = &uses;
    if (tag == "CREATE TABLE AS") options.variables = state_.frames.top().variables();
    ASSIGN_OR_RETURN(const std::optional<BoundDdl> step, online_parts().BindStep(options, statement, steps));
    if (!step) return RunElements(statement, sink);
    if (step->rows) transaction_.txn->BeginStatement();  // T50: binding may have waited for the query's tables
    if (step->rows && IsConcurrentRefresh(statement.node)) {
      if (deletion) return RefreshTable(*deletion, *step->rows, uses, sink);
      deletion = step->rows;
      continue;
    }
    if (step->rows) {
      uint64_t count = 0;
      std::vector<Datum> values(parameters.begin(), parameters.end());
      values.resize(types.size());
      for (const VariableUse& use : uses.variables) {
        ASSIGN_OR_RETURN(values.emplace_back(), options.variables->ValueOf(use));
      }
      RETURN_IF_ERROR(FillTable(*step->rows, uses, values, sink, count));
      if (tag != "REFRESH MATERIALIZED VIEW") tag = "SELECT " + std::to_string(count);
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_postponed, PostponeReindex(step->command));
    if (is_postponed) return OkStatus();
    DdlResult result;
    RETURN_IF_ERROR(RunDdl(*step, sink, result));
    if (tag.starts_with("UPDATE")) tag = result.skipped ? "UPDATE 0" : "UPDATE 1";  // of pg_database
    if (result.skipped) return OkStatus();
    if (call.compiled()) tag = "SELECT 0";  // as in PostgreSQL, even WITH NO DATA
    steps.made = result.made;
    if (has_query && steps.made && steps.made->descriptor.kind == RelationKind::kMaterializedView) {  // its rows follow
      ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
      as_owner.emplace(state_, transaction_, *known, OwnerOf(steps.made->descriptor),
                       RestrictedOperation::Path::kMaintenance);
    }
  }
}

Status SchemaChangeRunner::RunCreateDatabase(const ParsedStatement& written, ResultSink& sink) {
  const auto statement = std::make_shared<NameStatement>(*std::get<NameStatementPtr>(written.node));
  auto& create = std::get<CreateDatabase>(statement->action);
  ASSIGN_OR_RETURN(const std::vector<AsOfClause> clauses, FindAsOf(written.text()));
  if (clauses.size() > 1) return {Code::kInvalidArgument, "42601", "conflicting or redundant options"};
  if (!clauses.empty()) {
    ASSIGN_OR_RETURN(create.as_of, ResolveAsOfTime(state_, transaction_, clauses[0].time));
  }
  RETURN_IF_ERROR(names_.Refresh());
  CatalogTxn& catalog = catalog_.Get();
  DdlResult result;
  RETURN_IF_ERROR(catalog.RunDdl(state_.context, NameStatementPtr(statement), result));
  for (const DdlNotice& notice : result.notices) state_.Warn(sink, Severity::kWarning, notice.sqlstate, notice.message);
  if (result.jobs.empty()) return OkStatus();
  // The indexes use the new database's routines and extensions.
  const DescriptorId own = names_.ExchangeDatabase(catalog.OwnAccess()->FindDatabase(create.name)->id);
  catalog.SetDatabase(names_.database());
  Status status;
  for (const TableJob& job : result.jobs)
    if (status.ok()) status = RunJob(job, {}, "CREATE INDEX");
  names_.ExchangeDatabase(own);
  catalog.SetDatabase(own);
  const Status returned = names_.Refresh();
  return status.ok() ? returned : status;
}

// REINDEX moves the rows to another storage ID, so it follows a statement that is writing them to the present one.
StatusOr<bool> SchemaChangeRunner::PostponeReindex(const DdlCommand& command) {
  if (state_.hooks == nullptr || !std::holds_alternative<ReindexCommand>(command)) return false;
  const size_t savepoint = transaction_.savepoints.size();
  controller_.PushSavepoint("");
  DdlResult trial;  // finds the tables and checks privileges
  Status status = catalog_.Get().RunDdl(state_.context, command, trial);
  if (status.ok()) status = controller_.RollBackToSavepoint(savepoint);
  controller_.ReleaseSavepoint(savepoint);
  RETURN_IF_ERROR(status);
  std::vector<DescriptorId> tables;
  for (const TableJob& job : trial.jobs) tables.push_back(job.from->id());
  return state_.hooks->AfterWritersOf(tables, [this, tables]() -> Status {
    for (const DescriptorId id : tables) {
      ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTableById(state_.context, id));
      if (!use.table) continue;
      // The job will take its caller for a superuser, so this must guard the owner's code.
      using enum RestrictedOperation::Path;
      const bool is_owner = roles_.known()->IsMember(roles_.acting(), OwnerOf(use.table->descriptor));
      const RestrictedOperation as_server(state_, transaction_, *roles_.known(), kRoleOid,
                                          is_owner ? kUnchanged : kGuarded);
      NoAnswer no_notices;
      DdlResult result;
      RETURN_IF_ERROR(
          RunDdl({ReindexCommand{.table = {use.table->schema_name, use.table->name()}}}, no_notices, result));
    }
    return OkStatus();
  });
}

Status SchemaChangeRunner::RunElements(const ParsedStatement& statement, ResultSink& sink) {
  const auto* const names = std::get_if<NameStatementPtr>(&statement.node);
  const auto* const schema = names != nullptr ? std::get_if<CreateSchema>(&(*names)->action) : nullptr;
  if (schema == nullptr || schema->elements.empty()) return OkStatus();
  RETURN_IF_ERROR(names_.Refresh());
  std::string name = schema->name;
  if (name.empty()) {
    const bool is_other = schema->owner && schema->owner->kind == ParsedRoleName::Kind::kNamed;
    name = is_other ? schema->owner->name : std::string(info_.current_user());
  }
  const StatementFrame frame(state_.frames, {.first_schema = name});
  Status status;
  std::string tag;  // not sent to the client
  for (const auto& element : schema->elements) {
    if (const auto* const unsupported = std::get_if<ParsedUnsupported>(&element->node)) status = unsupported->status;
    if (status.ok()) status = RunSchemaChange(*element, sink, tag);
    if (!status.ok()) break;
  }
  return status;
}

Status SchemaChangeRunner::RunDdl(const BoundDdl& ddl, ResultSink& sink, DdlResult& ddl_result) {
  RETURN_IF_ERROR(portal_set_.CheckNotInUse(ddl.command));
  const size_t first_change = catalog_.Get().change_count();
  ASSIGN_OR_RETURN(const size_t types_before, CountRestrictedTypes(state_, catalog_.Get()));
  if (const auto* roles = std::get_if<RoleStatementPtr>(&ddl.command)) {
    ASSIGN_OR_RETURN(const RoleStatementPtr complete, roles_.Complete(*roles));
    RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, complete, ddl_result));
    RETURN_IF_ERROR(FollowRegions(*complete, sink));
  } else if (const auto* names = std::get_if<NameStatementPtr>(&ddl.command)) {
    auto complete = std::make_shared<NameStatement>(**names);
    complete->count_sessions = [this](uint64_t database, NameStatement::Others others) {
      return CountSessionsIn(state_, database, others == NameStatement::Others::kEnd);
    };
    RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, NameStatementPtr(std::move(complete)), ddl_result));
  } else if (const auto* routine = std::get_if<RoutineCommandPtr>(&ddl.command)) {
    RETURN_IF_ERROR(RunRoutineDdl(**routine, ddl_result));
  } else if (const auto* replication = std::get_if<ReplicationStatementPtr>(&ddl.command)) {
    RETURN_IF_ERROR(RunReplicationDdl(*replication, ddl_result));
  } else if (const auto* create = std::get_if<CreateTableCommand>(&ddl.command); create && StoresAllApart(state_)) {
    CreateTableCommand seeded = *create;
    seeded.descriptor.small_values_apart = true;
    RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, std::move(seeded), ddl_result));
  } else if (const auto* truncate = std::get_if<TruncateTablesCommand>(&ddl.command)) {
    RETURN_IF_ERROR(DdlTriggers(state_, transaction_, roles_, catalog_).RunTruncate(*truncate, [&] {
      const size_t truncation = catalog_.Get().change_count();  // after those of BEFORE triggers
      RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, ddl.command, ddl_result));
      return KeepCentroids(online_parts(), truncation);
    }));
  } else {
    const size_t own_changes = catalog_.Get().change_count();
    RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, ddl.command, ddl_result));
    if (!std::holds_alternative<ReindexCommand>(ddl.command))
      RETURN_IF_ERROR(KeepCentroids(online_parts(), own_changes));
  }
  if (state_.extension_script != nullptr)
    RETURN_IF_ERROR(CheckReusedByScript(*state_.extension_script, catalog_.Get(), ddl_result, state_.context));
  state_.SendNotes(sink);
  for (const DdlNotice& notice : ddl_result.notices) {
    state_.Warn(sink, notice.severity == "WARNING" ? Severity::kWarning : Severity::kNotice, notice.sqlstate,
                notice.message, notice.detail);
  }
  if (ddl_result.skipped) return OkStatus();
  const std::vector<CatalogTxn::RelationChange> changes = catalog_.Get().ChangesSince(first_change);
  for (const auto& [before, after] : changes)
    if (!before && after->descriptor.temporary) RETURN_IF_ERROR(state_.CheckUnrestricted("create temporary table"));
  ASSIGN_OR_RETURN(const size_t types_after, CountRestrictedTypes(state_, catalog_.Get()));
  if (types_after > types_before) RETURN_IF_ERROR(state_.CheckUnrestricted("create a type in a temporary schema"));
  const bool rebuilds = std::holds_alternative<ReindexCommand>(ddl.command);
  // A query that only reads continues in the storage that REINDEX has left.
  if (!rebuilds || !state_.tables_in_job.empty()) RETURN_IF_ERROR(portal_set_.CheckNotInUse(changes));
  if (rebuilds) RETURN_IF_ERROR(CheckNoColdReindex(ddl_result));
  for (TableJob& job : ddl_result.jobs) {
    // Other rewrites keep the centroids.
    if (rebuilds || job.from->descriptor.storage == job.to->descriptor.storage)
      RETURN_IF_ERROR(ChooseCentroids(online_parts(), job));
    RETURN_IF_ERROR(RunJob(job, changes, rebuilds ? "REINDEX" : "CREATE INDEX"));
  }
  for (const BoundDdl::Validation& validation : ddl.validations) RETURN_IF_ERROR(Validate(validation));
  for (const DdlValidation& validation : ddl_result.validations) RETURN_IF_ERROR(Validate(validation));
  return runner_.foreign_keys().CheckExisting(ddl_result.unchecked);
}

Status SchemaChangeRunner::RunReplicationDdl(const ReplicationStatementPtr& statement, DdlResult& result) {
  if (state_.extension_script != nullptr && statement->action == ReplicationStatement::Action::kCreate)
    return UnsupportedError(std::string(statement->command) + " in the script of an extension");
  CatalogTxn& catalog = catalog_.Get();
  ASSIGN_OR_RETURN(AccessPtr access, catalog.FindAccess(state_.context));
  RETURN_IF_ERROR(catalog.RunDdl(state_.context, statement, result));
  if (!statement->is_subscription) return OkStatus();
  RETURN_IF_ERROR(AdvanceIdCounter(state_.context, state_.shared.services.database));  // it may be a cutover
  if (statement->action != ReplicationStatement::Action::kDrop) {
    ASSIGN_OR_RETURN(access, catalog.FindAccess(state_.context));
  }
  const bool renames = statement->action == ReplicationStatement::Action::kRename;
  const auto* const subscription = FindReplicationObject(access->descriptor().subscriptions, catalog.database(),
                                                         renames ? statement->value : statement->names[0]);
  if (subscription == nullptr) return OkStatus();
  ReplicationService* const service = state_.shared.services.replication;
  if (service == nullptr) return UnsupportedError("a subscription on this node");
  return service->ChangeSubscription(state_.context,
                                     {*statement, *subscription, catalog, *transaction_.txn,
                                      transaction_.in_block() || state_.IsAmongOthers(), result.notices});
}

// READ COMMITTED sees rows written outside the transaction from its next statement on, and commits after them. The
// other levels keep their snapshot and write intents.
Status SchemaChangeRunner::RunJob(const TableJob& job, std::span<const CatalogTxn::RelationChange> changes,
                                  std::string_view command, const RegionRouter* regions) {
  const bool beside = transaction_.isolation == kv::IsolationLevel::kReadCommitted;
  RETURN_IF_ERROR(CheckMayStoreMore(state_, OwnerOf(job.to->descriptor)));
  if (beside) transaction_.txn->BeginStatement();
  RETURN_IF_ERROR(names_.Refresh());  // CREATE DATABASE has copied the routines that indexes call
  // The expressions of indexes run as the owner. Only a rewrite that evaluates none computes its columns as the caller.
  std::optional<RestrictedOperation> as_owner;
  if (job.computed.empty() || std::ranges::any_of(job.to->descriptor.indexes, EvaluatesExpressions)) {
    using enum RestrictedOperation::Path;
    // A new primary key rebuilds the other indexes, which PostgreSQL leaves alone, so it keeps the search path.
    const bool builds_index = command == "REINDEX" || job.from->descriptor.storage == job.to->descriptor.storage;
    as_owner.emplace(state_, transaction_, *roles_.known(), OwnerOf(job.to->descriptor),
                     job.computed.empty() && builds_index ? kMaintenance : kGuarded);
  }
  Binder binder = compiler_.NewBinder(BindAs::kServer);
  ASSIGN_OR_RETURN(const BoundStatement bound, binder.BindJob(state_.context, job));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = catalog_.Functions()}));
  MemoryAccount memory = state_.NewStatementMemory();
  ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
  const JobWrites writes = !beside                            ? JobWrites::kInTxn
                           : transaction_.statements_run == 1 ? JobWrites::kAllBeside
                                                              : JobWrites::kBeside;
  const uint64_t table = job.to->id().value();
  std::optional<TablesBeforeJob> earlier(std::in_place, state_, catalog_.Get(), changes);
  const JobObserver show = [&](const JobProgress& p) {
    state_.slot->activity().SetIndexProgress(
        IndexProgressRow{table, p.index.value(), command, p.writes, p.rows_total, p.rows_done});
  };
  const SqlServices& node = state_.shared.services;
  const std::string rows = job.from->key_prefix();
  RETURN_IF_ERROR(ToSqlError(kv::CheckCounts(state_.context, node.database, {{rows, ordered::PrefixEnd(rows)}})));
  StatusOr<bool> is_shared = false;
  if (writes == JobWrites::kAllBeside && node.jobs != nullptr && regions == nullptr) {
    is_shared =
        BuildIndexesOnAllNodes(state_.context, node.jobs->workers(),
                               {node.database, node.catalog, node.functions, node.time_zones, node.memory},
                               {job, catalog_.Get().database(), state_.frames.statement_bytes_max(), env, show});
  }
  const Status status = is_shared.ok() && !*is_shared
                            ? RunTableJob(state_.context, job, plan, env, writes, show, regions)
                            : is_shared.status();
  earlier.reset();
  state_.slot->activity().SetIndexProgress(std::nullopt);
  RETURN_IF_ERROR(status);
  return catalog_.Get().NoteRowsBeside(state_.context, *job.to);
}

Status SchemaChangeRunner::Validate(const BoundDdl::Validation& validation) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, sql::Parse(validation.sql, {.is_stored = true}));
  if (parsed.size() != 1) return InternalError("a validation is one query");
  BinderOptions options = compiler_.OptionsFor(BindAs::kServer);
  options.names_tables_by_id = true;
  ASSIGN_OR_RETURN(BoundStatement bound, Binder(options).Bind(state_.context, parsed[0]));
  RETURN_IF_ERROR(state_.routines->CheckMayCall(bound.functions));
  ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Optimize(bound, {.functions = catalog_.Functions()}));
  MemoryAccount memory = state_.NewStatementMemory();
  ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
  std::optional<RestrictedOperation> as_owner;
  if (validation.error.sqlstate() == "23P01") {  // an exclusion constraint has the expressions of an index
    as_owner.emplace(state_, transaction_, *roles_.known(), OwnerOf(bound.uses.at(0).table->descriptor),
                     RestrictedOperation::Path::kMaintenance);
  }
  Execution execution(CompilePlan(std::move(plan)), env);
  FaultSink rows;
  RETURN_IF_ERROR(execution.Run(state_.context, 1, rows));
  if (!rows.found) return OkStatus();
  return rows.detail.empty() ? validation.error : validation.error.WithDetail(rows.detail);
}

StatusOr<CompiledStatement> SchemaChangeRunner::PlanRows(const BoundStatement& rows, const RoutineUses& uses,
                                                         std::span<const Datum> values) {
  RETURN_IF_ERROR(CheckMayStoreMore(state_, roles_.acting()));
  BoundStatement planned = rows;
  planned.calls_volatile = uses.calls_volatile;
  ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Optimize(planned, {.functions = state_.shared.services.functions}));
  CompiledStatement compiled;
  compiled.uses = rows.uses;
  compiled.routines = uses;
  compiled.privileges = rows.privileges;
  compiled.functions = rows.functions;
  compiled.constant_errors = rows.constant_errors;
  compiled.plan = CompilePlan(std::move(plan));
  const Status allowed = compiler_.CheckStart(compiled, values);
  const bool changes_others = PlanOf(*compiled.plan).hides_own_writes;  // inside WITH
  audit_.TellQuery(compiled.uses, changes_others ? AuditClass::kWrite : AuditClass::kRead, allowed);
  RETURN_IF_ERROR(allowed);
  return compiled;
}

Status SchemaChangeRunner::RefreshTable(const BoundStatement& deletion, const BoundStatement& rows,
                                        const RoutineUses& uses, ResultSink& sink) {
  ASSIGN_OR_RETURN(const CompiledStatement compiled, PlanRows(rows, uses, {}));
  // An older snapshot may lack the rows of the previous refresh. Deleting all rows detects that.
  const bool is_current = transaction_.isolation == kv::IsolationLevel::kReadCommitted && catalog_.Get().online();
  if (is_current && PlanOf(*compiled.plan).root->kind == PhysicalKind::kInsert && !uses.calls_volatile) {
    transaction_.NoteWrites(PlanOf(*compiled.plan));
    MemoryAccount memory = state_.NewStatementMemory();
    ExecEnv env = runner_.MakeEnv({}, transaction_.txn.get(), memory);
    const std::unique_ptr<VirtualContext> virtual_context = runner_.NewVirtualContext(compiled.uses);
    env.virtual_context = virtual_context.get();
    bool is_done = false;
    RETURN_IF_ERROR(state_.WithFailedRoutine([&]() -> Status {
      ASSIGN_OR_RETURN(is_done, RefreshByDifference(state_.context, compiled.plan, env, sink));
      return OkStatus();
    }));
    if (is_done) return OkStatus();
  }
  uint64_t count = 0;
  RETURN_IF_ERROR(FillTable(deletion, uses, {}, sink, count));
  return FillTable(rows, uses, {}, sink, count);
}

Status SchemaChangeRunner::FillTable(const BoundStatement& rows, const RoutineUses& uses, std::span<const Datum> values,
                                     ResultSink& sink, uint64_t& row_count) {
  ASSIGN_OR_RETURN(const CompiledStatement compiled, PlanRows(rows, uses, values));
  const PhysicalNode& root = *PlanOf(*compiled.plan).root;
  const TablePtr table = root.kind == PhysicalKind::kInsert ? root.As<PhysicalInsert>().table : nullptr;
  const bool changes_others = PlanOf(*compiled.plan).hides_own_writes;  // inside WITH
  if (table && !changes_others && !uses.calls_volatile && transaction_.MayCopyBeside(*table))
    return state_.WithFailedRoutine([&] { return FillBeside(compiled, values, *table, row_count); });
  RunResult result;
  RETURN_IF_ERROR(runner_.RunPlanOnce(compiled, values, Commit::kLater, transaction_.txn.get(), sink, result));
  row_count = result.row_count;
  return OkStatus();
}

Status SchemaChangeRunner::FillBeside(const CompiledStatement& compiled, std::span<const Datum> values,
                                      const Table& table, uint64_t& row_count) {
  MemoryAccount memory = state_.NewStatementMemory();
  RETURN_IF_ERROR(memory.Charge((kv::Loader::kWriters + 1) * kFilledBlockBytes));
  ExecEnv env = runner_.MakeEnv(values, transaction_.txn.get(), memory);
  const std::unique_ptr<VirtualContext> virtual_context = runner_.NewVirtualContext(compiled.uses);
  env.virtual_context = virtual_context.get();
  kv::LoadedRows loaded;
  kv::Loader loader(
      state_.context.Detached(), kv::Loader::kWriters, [&](const runtime::Context& context, KvBlock block) -> Status {
        for (KvBlock& piece : CutByIndex(table, std::move(block)))
          RETURN_IF_ERROR(kv::LoadAlone(context, state_.shared.services.database, "fill", std::move(piece)));
        return OkStatus();
      });
  const auto write = [&]() -> Status {
    auto block = loaded.Take();
    const Status status = block.ok() ? loader.Write(state_.context, std::move(*block)) : block.status();
    return InsertError(status, table, state_.eval.format);
  };
  env.loaded_rows = &loaded;
  env.on_loaded = [&] { return loaded.bytes() >= kFilledBlockBytes ? write() : OkStatus(); };
  state_.recorder.NotePlan(compiled, compiled.plan);
  Execution execution(compiled.plan, env);
  NoResult nothing;
  RETURN_IF_ERROR(execution.Run(state_.context, 0, nothing));
  row_count = execution.row_count();
  if (!loaded.empty()) RETURN_IF_ERROR(write());
  RETURN_IF_ERROR(InsertError(loader.Finish(state_.context), table, state_.eval.format));
  if (row_count == 0) return OkStatus();
  runner_.NoteChanges(PlanOf(*compiled.plan), row_count);
  // The transaction must see the rows from now on, and commit at a later timestamp.
  transaction_.txn->BeginStatement();
  return catalog_.Get().NoteRowsBeside(state_.context, table);
}

Status SchemaChangeRunner::RunRoutineDdl(RoutineCommand command, DdlResult& result) {
  Settings& settings = state_.settings;
  std::optional<std::string> search_path;
  for (ParsedRoutineOptions::Setting& setting : command.options.settings) {
    if (setting.from_current) setting.value = settings.Get(setting.name).value_or("");
    if (SessionRoles::IsIdentity(ToLower(setting.name)))
      return UnsupportedError("SET " + setting.name + " as a clause of a routine");
    if (!setting.name.empty()) setting.name = Settings::DisplayName(ToLower(setting.name));
    if (!setting.value) continue;
    if (setting.name == "default_toast_compression" && !state_.IsActive(kv::Feature::kOrderedCounters))
      return AwaitsUpgrade("this setting in a routine");
    RETURN_IF_ERROR(settings.CheckStored(setting.name, *setting.value));
    RETURN_IF_ERROR(roles_.CheckMaySet(setting.name));
    if (setting.name == "search_path") search_path = setting.value;
  }
  RETURN_IF_ERROR(catalog_.Get().RunDdl(state_.context, std::make_shared<const RoutineCommand>(command), result));
  const RoutineDescriptor& made = command.made;
  const bool has_body = std::holds_alternative<CreateRoutine>(command.statement->action) &&
                        made.kind <= RoutineKind::kProcedure && !made.has_standard_body;
  if (!has_body || settings.Get("check_function_bodies") == "off") return OkStatus();
  const auto before = settings.CreateSavepoint();
  Status status = search_path ? settings.Set("search_path", *search_path, SettingScope::kLocal) : OkStatus();
  if (status.ok()) status = names_.Refresh();
  RoutineUses uses{.budget = state_.NewBudget()};
  BinderOptions options = compiler_.OptionsFor(BindAs::kServer);
  options.routine_uses = &uses;
  if (status.ok()) status = CheckRoutineBody(options, state_.context, made);
  settings.RollbackTo(*before);
  return status;
}

}  // namespace orrery::sql
