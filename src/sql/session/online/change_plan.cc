#include "sql/session/online/change_plan.h"

#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/time_zone.h"
#include "sql/session/online/regional_change.h"

namespace orrery::sql {
namespace {

// What an expression depends on besides its row. Every writer evaluates it, in its own session.
struct Dependence {
  bool on_time_zone = false;
  bool on_chance = false;
  bool on_session = false;

  void Note(const Expr& expr) {
    constexpr std::string_view kRandom[] = {"random", "gen_random_uuid", "uuid_generate_v4", "clock_timestamp",
                                            "uuidv4"};
    const auto is_time = [](Oid type) {
      return type == oid::kTimestamp || type == oid::kTimestamptz || type == oid::kDate;
    };
    for (const ExprPtr& arg : expr.args)
      if (arg) Note(*arg);
    on_session = on_session || CallsUserCode(expr);
    if (OwnVolatility(expr) == Volatility::kImmutable) return;
    if (expr.cast && !expr.cast->domain && is_time(expr.cast->source) && is_time(expr.cast->target.oid))
      on_time_zone = true;
    else if (expr.function != nullptr && std::ranges::count(kRandom, expr.function->name) > 0) on_chance = true;
    else on_session = true;
  }
};

bool IsWidenedInteger(const Table& from, const ColumnDescriptor& column, const Expr& value) {
  const auto is_integer = [](Oid type) { return type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8; };
  return from.OrdinalOfId(column.id) >= 0 && is_integer(column.type) && value.cast && is_integer(value.cast->source) &&
         value.args[0]->kind == Expr::Kind::kColumn && value.args[0]->name == column.name;
}

// Whether the column may be part of a constraint that writing its index entries does not enforce.
bool HasValidatedIndex(const TableDescriptor& table, const ColumnDescriptor& column) {
  const auto may_use = [&](const IndexPart& part) { return part.column_id == column.id || part.column_id == 0; };
  return std::ranges::any_of(table.indexes, [&](const IndexDescriptor& index) {
    return (index.is_deferrable() || index.is_exclusion()) &&
           (!index.predicate_sql.empty() || std::ranges::any_of(index.parts, may_use));
  });
}

// The job itself changes the sequences of identity columns, and a table that only gets a new version needs none.
bool ChangesOthers(const ChangeTrial& trial, DescriptorId table) {
  return std::ranges::any_of(trial.changes, [&](const CatalogTxn::RelationChange& change) {
    if (!change.before || !change.after) return true;
    if (change.before->id() == table || change.before->descriptor.sequence.identity) return false;
    TableDescriptor after = change.after->descriptor;
    after.version = change.before->descriptor.version;
    return wire::Encode(after) != wire::Encode(change.before->descriptor);
  });
}

Status TrySteps(const OnlineParts& parts, const ParsedStatement& statement, ChangeTrial& trial) {
  if (IsRegionalChange(statement.node))
    return AlterToRegional(parts, std::get<ParsedAlterTable>(statement.node), RegionalRun::kTrial, trial.result);
  const ScopedLocking locking(parts.catalog.Get(), {.mode = TableLockMode::kShareUpdateExclusive, .is_trial = true});
  for (SchemaSteps steps; !trial.result.skipped;) {
    RETURN_IF_ERROR(parts.names.Refresh());
    RoutineUses uses;
    BinderOptions options = parts.compiler.OptionsFor(BindAs::kServer);
    options.routine_uses = &uses;
    ASSIGN_OR_RETURN(const std::optional<BoundDdl> step, parts.BindStep(options, statement, steps));
    if (!step) break;
    RETURN_IF_ERROR(parts.catalog.Get().RunDdl(parts.state.context, step->command, trial.result));
    trial.validates = trial.validates || !step->validations.empty() || !trial.result.validations.empty();
  }
  return OkStatus();
}

// Returns the obstacle, if there is one.
StatusOr<std::string_view> PlanConversions(const OnlineParts& parts, const TableJob& job, const ChangeTrial& trial,
                                           PendingChange& change) {
  const FormatContext& format = parts.state.eval.format;
  ASSIGN_OR_RETURN(const BoundStatement bound,
                   parts.compiler.NewBinder(BindAs::kServer).BindJob(parts.state.context, job));
  for (const TableJob::Computed& computed : job.computed) {
    const int ordinal = job.to->OrdinalOfId(computed.column_id);
    const Expr& value = *std::get<BoundInsert>(bound.node).input->exprs[ordinal];
    Dependence depends;
    depends.Note(value);
    if (depends.on_time_zone) change.time_zone = format.time_zone->name();
    // A random value cannot be computed again to find its index entries, which only an existing column has.
    const bool is_unrepeatable = depends.on_chance && job.from->OrdinalOfId(computed.column_id) >= 0;
    const bool is_zone_unknown =
        depends.on_time_zone && (format.time_zones == nullptr || !format.time_zones->Find(change.time_zone).ok());
    if (depends.on_session || is_unrepeatable || is_zone_unknown || !RoutinesNamedBy(computed.sql).empty())
      return std::string_view("the new values depend on the session, a sequence or a routine");
    if (!trial.result.unchecked.empty() && !IsWidenedInteger(*job.from, job.to->columns()[ordinal], value))
      return std::string_view("a foreign key must be checked again");
    if (HasValidatedIndex(job.to->descriptor, job.to->columns()[ordinal]) &&
        !IsWidenedInteger(*job.from, job.to->columns()[ordinal], value))
      return std::string_view("a deferrable or exclusion constraint must be checked again");
    change.computed.push_back({computed.column_id, computed.sql});
  }
  return std::string_view();
}

}  // namespace

StatusOr<ChangeTrial> TryChange(const OnlineParts& parts, const ParsedStatement& statement) {
  const size_t savepoint = parts.transaction.savepoints.size();
  const size_t change_count = parts.catalog.Get().change_count();
  parts.controller.PushSavepoint("");
  ChangeTrial trial;
  const Status status = TrySteps(parts, statement, trial);
  for (const CatalogTxn::RelationChange& change : parts.catalog.Get().ChangesSince(change_count)) {
    const auto earlier = std::ranges::find_if(trial.changes, [&](const CatalogTxn::RelationChange& other) {
      return other.after && change.before && other.after->id() == change.before->id();
    });
    if (earlier == trial.changes.end()) trial.changes.push_back(change);
    else earlier->after = change.after;
  }
  const Status undone = parts.controller.RollBackToSavepoint(savepoint);
  parts.controller.ReleaseSavepoint(savepoint);
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(undone);
  RETURN_IF_ERROR(parts.names.Refresh());
  return trial;
}

bool MayRunOnline(const ParsedNode& node) {
  if (const auto* create = std::get_if<ParsedCreateIndex>(&node)) return create->concurrently;
  if (const auto* drop = std::get_if<ParsedDropIndex>(&node)) return drop->concurrently;
  if (const auto* reindex = std::get_if<ParsedReindex>(&node)) return reindex->concurrently;
  const auto* const alter = std::get_if<ParsedAlterTable>(&node);
  if (alter != nullptr && IsRegionalChange(node)) return true;
  return alter != nullptr && std::ranges::all_of(alter->commands, [](const ParsedAlterTable::Command& command) {
           using enum AlterTableKind;
           if (command.kind == kAddColumn) return command.column.constraints.empty();
           if (command.kind == kAddConstraint) return command.constraint.kind == ParsedConstraint::Kind::kCheck;
           constexpr ParsedAlterTable::Kind kOfColumns[] = {kAlterType, kSetNotNull, kDropNotNull, kSetDefault,
                                                            kDropDefault};
           return std::ranges::count(kOfColumns, command.kind) > 0;
         });
}

StatusOr<bool> IsSmallTable(const OnlineParts& parts, const Table& table) {
  constexpr uint64_t kSmallRows = 1000;
  if (table.descriptor.kind != RelationKind::kTable || table.descriptor.temporary) return true;
  kv::Batch read;
  read.Scan({table.key_prefix(), ordered::PrefixEnd(table.key_prefix())});
  read.wait = kv::WaitPolicy::kError;
  read.max_keys = std::min(kSmallRows, parts.CheckpointRows());
  read.max_bytes = uint64_t{1} << 20;
  const Status status = parts.state.shared.services.database.Read(parts.state.context, read);
  if (kv::GetError<kv::LockConflictError>(status) != nullptr) return false;  // unknown, and a job is always safe
  RETURN_IF_ERROR(status);
  return !std::get<kv::ScanResponse>(read.responses[0]).resume.has_value();
}

StatusOr<AlterPlan> PlanAlter(const OnlineParts& parts, const ParsedNode& node, const TablePtr& table,
                              const ChangeTrial& trial) {
  const std::vector<TableJob>& jobs = trial.result.jobs;
  const auto own = std::ranges::find_if(
      trial.changes, [&](const auto& change) { return change.after && change.after->id() == table->id(); });
  if (own == trial.changes.end() || (jobs.empty() && !trial.validates)) return AlterPlan{};
  if (!MayRunOnline(node)) return AlterPlan{.obstacle = "one of its actions cannot run online"};
  if (IsRegionalChange(node)) {
    if (!trial.result.unchecked.empty()) return AlterPlan{.obstacle = "a foreign key must be checked again"};
    for (const CheckDescriptor& check : table->descriptor.checks)
      if (!RoutinesNamedBy(check.sql).empty()) return AlterPlan{.obstacle = "a constraint calls a routine"};
    return AlterPlan{PendingChange{.target = wire::Encode(own->after->descriptor), .state = IndexState::kDeleteOnly}};
  }
  if (ChangesOthers(trial, table->id())) return AlterPlan{.obstacle = "it changes other relations"};
  TableDescriptor target = own->after->descriptor;
  PendingChange change{.state = IndexState::kDeleteOnly};
  for (const CheckDescriptor& check : target.checks)
    if (!RoutinesNamedBy(check.sql).empty()) return AlterPlan{.obstacle = "a constraint calls a routine"};
  for (const ColumnDescriptor& column : target.columns) {
    const int ordinal = own->before->OrdinalOfId(column.id);
    if (ordinal >= 0 && own->before->columns()[ordinal].full_type() == column.full_type()) continue;
    // Nothing would keep the type from being changed or dropped while only the target uses it.
    if (std::max(column.type, column.collation) >= kFirstUserOid)
      return AlterPlan{.obstacle = "a new type or collation is user-defined"};
    if (jobs.empty()) return AlterPlan{.obstacle = "it changes columns without a rewrite"};
  }
  if (jobs.empty() && std::ranges::count(std::get<ParsedAlterTable>(node).commands,
                                         ParsedAlterTable::Kind::kDropNotNull, &ParsedAlterTable::Command::kind) > 0)
    return AlterPlan{.obstacle = "it changes columns without a rewrite"};
  if (!jobs.empty()) {
    if (jobs.size() > 1 || jobs[0].from->columns().size() != own->before->columns().size())
      return AlterPlan{.obstacle = "its actions depend on each other"};
    ASSIGN_OR_RETURN(
        const std::string_view obstacle,
        PlanConversions(parts, {.from = own->before, .to = own->after, .computed = jobs[0].computed}, trial, change));
    if (!obstacle.empty()) return AlterPlan{.obstacle = obstacle};
  }
  change.target = wire::Encode(target);
  return AlterPlan{.change = std::move(change)};
}

}  // namespace orrery::sql
