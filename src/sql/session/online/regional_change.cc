#include "sql/session/online/regional_change.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "orrery/base/quoting.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/regional_ddl.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/catalog/table_locks.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/runner/session_foreign_keys.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kGatewayRegionSql = "pg_catalog.current_setting('orrery.gateway_region')";

bool IsRegionalOption(const ParsedOption& option) { return option.name == "regional" || option.name == "regional_by"; }

Status CheckGivenOnce(std::span<const ParsedOption> options, const std::string& name) {
  if (std::ranges::count(options, name, &ParsedOption::name) == 1) return OkStatus();
  return {Code::kInvalidArgument, "22023", "parameter \"" + name + "\" specified more than once"};
}

std::string RegionalTableSql(const Table& table) {
  return QuoteIdentifier(table.schema_name) + "." + QuoteIdentifier(table.name());
}

StatusOr<ParsedStatement> ParseRegionalStep(const std::string& sql) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, Parse(sql));
  if (parsed.size() != 1) return InternalError("a step of a regional change is one statement");
  return std::move(parsed[0]);
}

StatusOr<std::vector<std::string>> RegionsOfDatabase(const OnlineParts& parts) {
  ASSIGN_OR_RETURN(const AccessPtr access, parts.catalog.Get().FindAccess(parts.state.context));
  const std::string prefix = std::string(kPartitionRegionsSetting) + "=";
  if (const DatabaseDescriptor* const database = access->FindDatabase(parts.names.database())) {
    for (const std::string& setting : database->settings)
      if (setting.starts_with(prefix)) return ReadRegions(std::string_view(setting).substr(prefix.size()));
  }
  const auto& of_nodes = parts.state.shared.services.storage_regions;
  const std::vector<std::string> regions = of_nodes ? of_nodes() : std::vector<std::string>();
  if (!regions.empty()) return ReadRegions(absl::StrJoin(regions, ","));
  return Status(Code::kFailedPrecondition, "55000", "the database has no regions")
      .WithHint("Start the nodes with --locality region=NAME, or set " + std::string(kPartitionRegionsSetting) +
                " for the database.");
}

StatusOr<RegionalDdl> OpenRegionalDdl(const OnlineParts& parts, DdlResult& result) {
  OnlineDdl* const ddl = parts.catalog.Get().online();
  if (ddl == nullptr || !parts.state.IsActive(kv::Feature::kOrderedCounters)) return AwaitsUpgrade("a regional table");
  return ddl->Regional(parts.state.context, result);
}

// Turns one plain table, which is locked, into a regional one.
class RegionalConversion {
 public:
  RegionalConversion(const OnlineParts& parts, TablePtr table, RegionalLayout layout, std::string home)
      : parts_(parts),
        table_(std::move(table)),
        layout_(std::move(layout)),
        home_(std::move(home)),
        adds_column_(table_->FindColumn(layout_.column) < 0) {}

  Status Run(RegionalRun run, DdlResult& result) {
    ASSIGN_OR_RETURN(RegionalDdl ddl, OpenRegionalDdl(parts_, result));
    ASSIGN_OR_RETURN(const std::vector<RegionFollower> followers, ddl.Prepare(table_, layout_.column));
    if (adds_column_) RETURN_IF_ERROR(AddColumn(*table_, layout_.column));
    else if (!table_->columns()[size_t(table_->FindColumn(layout_.column))].default_sql)
      RETURN_IF_ERROR(SetDefault(*table_, layout_.column));
    for (const RegionFollower& follower : followers) {
      result.notices.push_back(FollowerNotice(follower.table->name(), table_->name(), follower.column));
      if (follower.table->FindColumn(follower.column) >= 0) continue;
      if (!extended_.contains(follower.table->id())) RETURN_IF_ERROR(AddColumn(*follower.table, follower.column));
      if (adds_column_) continue;
      if (layout_.copy != nullptr) return ChangedMeanwhile();
      if (!follower.table->descriptor.rules.empty()) return UnsupportedError("adding the region to a table with rules");
      if (run == RegionalRun::kTrial) continue;
      RETURN_IF_ERROR(FillFromParent(follower));
      RETURN_IF_ERROR(parts_.names.Refresh());
      parts_.catalog.Get();  // the catalog has acted as the follower's owner, and this restores the session's role
    }
    RETURN_IF_ERROR(ddl.Partition(table_->id(), layout_, followers));
    // Where both columns are new, all rows on both sides have the same region.
    std::erase_if(result.unchecked,
                  [&](const ReferenceDescriptor& key) { return adds_column_ && extended_.contains(key.child); });
    return layout_.copy != nullptr && !result.unchecked.empty() ? ChangedMeanwhile() : OkStatus();
  }

 private:
  Status ChangedMeanwhile() const {
    return {Code::kFailedPrecondition, "55006",
            "a table that references \"" + table_->name() + "\" was changed concurrently"};
  }

  // For actions that touch no rows.
  Status Alter(const Table& table, const std::string& action) const {
    ASSIGN_OR_RETURN(const ParsedStatement statement,
                     ParseRegionalStep("ALTER TABLE " + RegionalTableSql(table) + " " + action));
    for (SchemaSteps steps;;) {
      RETURN_IF_ERROR(parts_.names.Refresh());
      RoutineUses uses;
      BinderOptions options = parts_.compiler.OptionsFor(BindAs::kServer);
      options.routine_uses = &uses;
      ASSIGN_OR_RETURN(const std::optional<BoundDdl> step, parts_.BindStep(options, statement, steps));
      if (!step) return OkStatus();
      DdlResult result;
      RETURN_IF_ERROR(parts_.catalog.Get().RunDdl(parts_.state.context, step->command, result));
      if (!step->validations.empty() || !result.validations.empty() || !result.jobs.empty())
        return InternalError("a region column needs work on the rows of table \"" + table.name() + "\"");
    }
  }

  Status SetDefault(const Table& table, const std::string& column) const {
    return Alter(table, "ALTER " + QuoteIdentifier(column) + " SET DEFAULT " + std::string(kGatewayRegionSql));
  }

  Status AddColumn(const Table& table, const std::string& column) {
    extended_.insert(table.id());
    RETURN_IF_ERROR(
        Alter(table, "ADD " + QuoteIdentifier(column) + " pg_catalog.text NOT NULL DEFAULT " + QuotedText(home_)));
    return SetDefault(table, column);
  }

  // Like a rewrite, it fires no triggers. No constraint has the column yet, so there is none to check afterwards.
  Status FillFromParent(const RegionFollower& follower) const {
    const std::string own = QuoteIdentifier(follower.column), parents = "p." + QuoteIdentifier(layout_.column);
    std::string sql = "UPDATE " + SqlOfTable(*follower.table) + " c SET " + own + " = " + parents + " FROM " +
                      SqlOfTable(*table_) + " p WHERE c." + own + " OPERATOR(pg_catalog.<>) " + parents;
    for (size_t i = 0; i < follower.key.columns.size(); ++i) {
      sql += " AND c." + SqlOfPart(follower.table->descriptor, {follower.key.columns[i]}) +
             ComparedAsParent(*follower.table, follower.key, *table_, i) + " = p." +
             SqlOfPart(table_->descriptor, {follower.key.parent_columns[i]});
    }
    SessionState& state = parts_.state;
    ASSIGN_OR_RETURN(const ParsedStatement update, ParseRegionalStep(sql));
    RETURN_IF_ERROR(parts_.names.Refresh());
    const RestrictedOperation as_owner(state, parts_.transaction, *parts_.roles.known(),
                                       OwnerOf(follower.table->descriptor));
    BinderOptions options = parts_.compiler.OptionsFor(BindAs::kServer);
    options.names_tables_by_id = true;
    ASSIGN_OR_RETURN(const BoundStatement bound, Binder(options).Bind(state.context, update));
    ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Optimize(bound, {.functions = parts_.catalog.Functions()}));
    parts_.transaction.NoteWrites(*plan);
    MemoryAccount memory = state.NewStatementMemory();
    ExecEnv env = parts_.runner.MakeEnv({}, parts_.transaction.txn.get(), memory);
    ForeignKeyChanges unchanged(memory);
    env.foreign_keys = &unchanged;
    NoAnswer no_rows;
    return Execution(CompilePlan(std::move(plan)), env).Run(state.context, 0, no_rows);
  }

  const OnlineParts& parts_;
  const TablePtr table_;
  const RegionalLayout layout_;
  const std::string home_;
  const bool adds_column_;
  std::set<DescriptorId> extended_;  // the tables that have gained a column
};

Status CheckPartitionColumn(const Table& table, const RegionalRequest& request) {
  if (request.column.empty() ||
      SqlOfPart(table.descriptor, table.descriptor.partition_key[0]) == QuoteIdentifier(request.column))
    return OkStatus();
  return UnsupportedError("changing the partition key of table \"" + table.name() + "\"");
}

Status ConvertToRegional(const OnlineParts& parts, const TablePtr& table, const RegionalRequest& request,
                         RegionalRun run, DdlResult& result) {
  RegionalLayout layout{.column = request.column.empty() ? std::string(kDefaultRegionColumn) : request.column,
                        .placement = request.placement};
  ASSIGN_OR_RETURN(layout.regions, RegionsOfDatabase(parts));
  const std::string& home = parts.state.shared.services.region;
  if (table->FindColumn(layout.column) < 0) {
    if (!request.column.empty()) {
      return {Code::kNotFound, "42703",
              "column \"" + request.column + "\" of relation \"" + table->name() + "\" does not exist"};
    }
    if (std::ranges::count(layout.regions, home) == 0) {
      return Status(Code::kFailedPrecondition, "55000", "this node is in none of the database's regions")
          .WithHint("Existing rows get the region of the node. Connect to another, or use regional_by.");
    }
  }
  return RegionalConversion(parts, table, std::move(layout), home).Run(run, result);
}

}  // namespace

bool IsRegionalChange(const ParsedNode& node) {
  if (const auto* const create = std::get_if<ParsedCreateTable>(&node))
    return std::ranges::any_of(create->options, IsRegionalOption);
  if (const auto* const view = std::get_if<ViewStatementPtr>(&node)) {
    const auto* const create = std::get_if<CreateTableAs>(&(*view)->what);
    return create != nullptr && std::ranges::any_of(create->options, IsRegionalOption);
  }
  const auto* const alter = std::get_if<ParsedAlterTable>(&node);
  return alter != nullptr && std::ranges::any_of(alter->commands, [](const ParsedAlterTable::Command& command) {
           return command.kind == AlterTableKind::kSetOptions && std::ranges::any_of(command.options, IsRegionalOption);
         });
}

StatusOr<RegionalRequest> TakeRegionalOptions(std::vector<ParsedOption>& options) {
  const auto invalid = [](const std::string& message) { return Status(Code::kInvalidArgument, "22023", message); };
  RegionalRequest request{.is_on = true};
  for (const ParsedOption& option : options) {
    if (!IsRegionalOption(option)) continue;
    RETURN_IF_ERROR(CheckGivenOnce(options, option.name));
    if (option.name == "regional_by") {
      if (option.value.empty()) return invalid("option \"regional_by\" wants the name of a column");
      request.column = option.value;
    } else if (option.has_value) {
      const StatusOr<Datum> value = ParseText({oid::kBool, -1}, option.value, FormatContext());
      if (!value.ok()) return invalid("invalid value for boolean option \"regional\": " + option.value);
      request.is_on = value->as_bool();
    }
  }
  if (!request.is_on && !request.column.empty()) return invalid("option \"regional_by\" conflicts with regional = off");
  std::erase_if(options, IsRegionalOption);
  return request;
}

StatusOr<std::vector<std::string>> TakePlacementOptions(std::vector<ParsedOption>& options) {
  std::vector<std::string> placement;
  const auto is_taken = [](const ParsedOption& option) {
    return IsPlacementOption(option.name) && option.name.find('=') == std::string::npos;
  };
  for (const ParsedOption& option : options) {
    if (!is_taken(option)) continue;
    RETURN_IF_ERROR(CheckGivenOnce(options, option.name));
    const std::string value = option.has_value ? option.value : "true";
    RETURN_IF_ERROR(CheckPlacementValue(option.name, value));
    placement.push_back(option.name + "=" + value);
  }
  std::erase_if(options, is_taken);
  return placement;
}

StatusOr<ParsedColumnDefinition> DefineRegionColumn(const std::string& name) {
  ParsedColumnDefinition column{.name = name, .type = {.names = {"pg_catalog", "text"}}, .not_null = true};
  ASSIGN_OR_RETURN(column.default_value, ParseExpression(kGatewayRegionSql));
  return column;
}

DdlNotice FollowerNotice(const std::string& table, const std::string& parent, const std::string& column) {
  return {"WARNING", "01000",
          "rows of \"" + table + "\" must now have the region of the \"" + parent + "\" row that they reference",
          "The foreign key has gained column \"" + column + "\"."};
}

Status AlterToRegional(const OnlineParts& parts, const ParsedAlterTable& alter, RegionalRun run, DdlResult& result) {
  std::vector<ParsedOption> others = alter.commands[0].options;
  ASSIGN_OR_RETURN(RegionalRequest request, TakeRegionalOptions(others));
  if (request.is_on) {
    ASSIGN_OR_RETURN(request.placement, TakePlacementOptions(others));
  }
  if (alter.commands.size() > 1 || !others.empty())
    return UnsupportedError("making a table regional together with other actions or parameters");
  RETURN_IF_ERROR(parts.names.Refresh());
  CatalogTxn& catalog = parts.catalog.Get();
  const runtime::Context& context = parts.state.context;
  const ScopedLocking locking(catalog, {.is_trial = run == RegionalRun::kTrial});
  ASSIGN_OR_RETURN(const TableUse use, catalog.FindTableForChange(context, alter.table.schema, alter.table.name));
  if (!use.table)  // the catalog has the error or the notice
    return catalog.RunDdl(context, AlterTableCommand{{alter.table.schema, alter.table.name}, alter.if_exists}, result);
  const TableDescriptor& table = use.table->descriptor;
  if (use.table->virtual_table || table.kind != RelationKind::kTable || alter.command != "ALTER TABLE")
    return {Code::kInvalidArgument, "42809", "only ALTER TABLE can make a relation regional, and only a table"};
  if (!request.is_on) {
    if (RegionColumnOf(table) == nullptr) return OkStatus();
    return UnsupportedError("merging the partitions of a regional table")
        .WithHint("RESET (regional) leaves an ordinary partitioned table.");
  }
  if (!table.is_partitioned()) return ConvertToRegional(parts, use.table, request, run, result);
  RETURN_IF_ERROR(CheckPartitionColumn(*use.table, request));
  for (const std::string& option : request.placement) {
    if (std::ranges::count(table.options, option) > 0) continue;
    return UnsupportedError("setting \"" + option + "\" together with \"regional\" on a partitioned table")
        .WithHint("Set it in a separate statement.");
  }
  ASSIGN_OR_RETURN(RegionalDdl ddl, OpenRegionalDdl(parts, result));
  ASSIGN_OR_RETURN(const std::vector<std::string> regions, RegionsOfDatabase(parts));
  return ddl.Complete(table.id, regions);
}

Status MakeNewTableRegional(const OnlineParts& parts, const TablePtr& table, const RegionalRequest& request,
                            DdlResult& result) {
  const ScopedLocking locking(parts.catalog.Get(), {});
  if (!table->descriptor.is_partitioned()) return ConvertToRegional(parts, table, request, RegionalRun::kReal, result);
  // This is the form of a dump, which attaches the partitions itself.
  RETURN_IF_ERROR(CheckPartitionColumn(*table, request));
  ASSIGN_OR_RETURN(RegionalDdl ddl, OpenRegionalDdl(parts, result));
  return ddl.Complete(table->id(), {});
}

Status LockRegionalSwitch(const OnlineParts& parts, OnlineDdl& ddl, const Table& table, Duration patience,
                          std::vector<DescriptorId>& order) {
  CatalogTxn& catalog = parts.catalog.Get();  // each such call restores the session's lock_timeout
  catalog.SetLockTimeout(patience);
  const ScopedLocking locking(catalog, {.waits_for_jobs = false});
  DdlResult unused;
  return ddl.Regional(parts.state.context, unused).LockForSwitch(table, order);
}

Status PublishRegionalCopy(const OnlineParts& parts, const TablePtr& table, const std::string& home) {
  const TableDescriptor& copy = table->target->descriptor;
  RegionalLayout layout{.column = RegionColumnOf(copy)->name, .copy = &copy};
  for (const ChildTable& child : copy.children) layout.regions.push_back(RegionOfBound(child.bound));
  std::ranges::copy_if(copy.options, std::back_inserter(layout.placement), IsPlacementOption);
  CatalogTxn& catalog = parts.catalog.Get();
  // Waiting for the jobs of related tables could wait for one that is waiting for this one.
  const ScopedLocking locking(catalog, {.waits_for_jobs = false});
  ASSIGN_OR_RETURN(const TableUse plain, catalog.FindTableById(parts.state.context, table->id()));
  DdlResult result;  // the client has had the notices of the trial
  return RegionalConversion(parts, plain.table, std::move(layout), home).Run(RegionalRun::kReal, result);
}

}  // namespace orrery::sql
