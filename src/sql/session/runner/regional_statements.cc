// The statements of SchemaChangeRunner that concern regional tables (docs/design/regional_tables.md).
#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/regional_ddl.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/online/regional_change.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/schema_change_runner.h"
#include "sql/session/runner/session_foreign_keys.h"

namespace orrery::sql {
namespace {

// A tree cannot be copied, so the statement is parsed again. The padding keeps the positions that errors report.
StatusOr<ParsedStatement> CopyOfCreateTable(const ParsedStatement& written) {
  if (!std::holds_alternative<ParsedCreateTable>(written.node))
    return UnsupportedError("creating a regional table from a query");
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> again,
                   Parse(std::string(written.begin, ' ').append(written.text()), {}, written.dialect));
  if (again.size() != 1 || !std::holds_alternative<ParsedCreateTable>(again[0].node))
    return UnsupportedError("creating a regional table within CREATE SCHEMA");
  again[0].source = written.source;
  return std::move(again[0]);
}

// Adds the region to a foreign key of a new table, if it references a regional table without it.
Status FollowRegionalParent(const OnlineParts& parts, const ParsedCreateTable& create, const std::string& region,
                            ParsedForeignKey& key, DdlResult& result) {
  ASSIGN_OR_RETURN(const TableUse parent,
                   parts.catalog.Get().FindTable(parts.state.context, key.parent.schema, key.parent.name));
  const ColumnDescriptor* const column = parent.table ? RegionColumnOf(parent.table->descriptor) : nullptr;
  if (column == nullptr) return OkStatus();
  std::vector<std::string> referenced = key.parent_columns;
  if (referenced.empty() && parent.table->has_primary_key()) {
    for (const Table::KeyPart& part : parent.table->key())
      referenced.push_back(parent.table->columns()[part.ordinal].name);
  }
  std::erase(referenced, column->name);
  if (referenced.size() != key.columns.size()) return OkStatus();
  RETURN_IF_ERROR(CheckMayFollowRegion(key.match_full, key.on_update == 'n'   ? ForeignKeyAction::kSetNull
                                                       : key.on_update == 'd' ? ForeignKeyAction::kSetDefault
                                                                              : ForeignKeyAction::kNoAction));
  if ((key.on_delete == 'n' || key.on_delete == 'd') && key.set_columns.empty()) key.set_columns = key.columns;
  key.columns.push_back(region);
  key.parent_columns = std::move(referenced);
  key.parent_columns.push_back(column->name);
  result.notices.push_back(FollowerNotice(create.table.name, parent.table->name(), region));
  return OkStatus();
}

// Gives the definition what it needs before the table exists: the column, and foreign keys that match their parents.
Status AddRegionToDefinition(const OnlineParts& parts, const RegionalRequest& request, ParsedCreateTable& create,
                             DdlResult& result) {
  const std::string region = request.column.empty() ? std::string(kDefaultRegionColumn) : request.column;
  const bool lists_all_columns = create.likes.empty() && create.parents.empty() && !create.of_type;
  if (request.column.empty() && lists_all_columns &&
      std::ranges::count(create.columns, region, &ParsedColumnDefinition::name) == 0) {
    ASSIGN_OR_RETURN(create.columns.emplace_back(), DefineRegionColumn(region));
  }
  const auto follow = [&](std::vector<ParsedConstraint>& constraints) -> Status {
    for (ParsedConstraint& constraint : constraints) {
      if (constraint.kind != ParsedConstraint::Kind::kForeignKey) continue;
      RETURN_IF_ERROR(FollowRegionalParent(parts, create, region, constraint.foreign_key, result));
    }
    return OkStatus();
  };
  for (ParsedColumnDefinition& column : create.columns) RETURN_IF_ERROR(follow(column.constraints));
  return follow(create.constraints);
}

}  // namespace

Status SchemaChangeRunner::RunRegional(const ParsedStatement& statement, ResultSink& sink) {
  const size_t first_change = catalog_.Get().change_count();
  DdlResult result;
  if (const auto* const alter = std::get_if<ParsedAlterTable>(&statement.node)) {
    RETURN_IF_ERROR(AlterToRegional(online_parts(), *alter, RegionalRun::kReal, result));
    // Deferred checks would use the former storage and keys.
    for (const auto& [before, after] : catalog_.Get().ChangesSince(first_change))
      if (before) RETURN_IF_ERROR(portal_set_.CheckNotInUse(AlterTableCommand{{before->schema_name, before->name()}}));
  } else {
    RETURN_IF_ERROR(CreateRegional(statement, sink, result));
  }
  return FinishRegional(first_change, result, sink);
}

Status SchemaChangeRunner::CreateRegional(const ParsedStatement& written, ResultSink& sink, DdlResult& result) {
  ASSIGN_OR_RETURN(ParsedStatement statement, CopyOfCreateTable(written));
  auto* const create = &std::get<ParsedCreateTable>(statement.node);
  ASSIGN_OR_RETURN(RegionalRequest request, TakeRegionalOptions(create->options));
  RETURN_IF_ERROR(names_.Refresh());
  if (request.is_on && create->strategy.empty()) {
    ASSIGN_OR_RETURN(request.placement, TakePlacementOptions(create->options));
    RETURN_IF_ERROR(AddRegionToDefinition(online_parts(), request, *create, result));
  }
  const size_t first_change = catalog_.Get().change_count();
  std::string tag;  // the caller has it
  RETURN_IF_ERROR(RunSchemaChange(statement, sink, tag));
  TablePtr table;
  for (const auto& [before, after] : catalog_.Get().ChangesSince(first_change)) {
    if (after && (table ? after->id() == table->id() : !before && !after->is_sequence())) table = after;
  }
  if (!table) result = {};  // IF NOT EXISTS
  if (!table || !request.is_on) return OkStatus();
  RETURN_IF_ERROR(MakeNewTableRegional(online_parts(), table, request, result));
  result = {.notices = std::move(result.notices)};  // there are no rows to copy or check
  return OkStatus();
}

Status SchemaChangeRunner::FinishRegional(size_t first_change, const DdlResult& result, ResultSink& sink) {
  for (const DdlNotice& notice : result.notices) {
    state_.Warn(sink, notice.severity == "WARNING" ? Severity::kWarning : Severity::kNotice, notice.sqlstate,
                notice.message, notice.detail);
  }
  const std::vector<CatalogTxn::RelationChange> changes = catalog_.Get().ChangesSince(first_change);
  RETURN_IF_ERROR(portal_set_.CheckNotInUse(changes));
  for (const TableJob& job : result.jobs) {
    ASSIGN_OR_RETURN(const TableUse parent, catalog_.Get().FindTableById(state_.context, job.from->id()));
    const RegionRouter router(*parent.table);
    RETURN_IF_ERROR(RunJob(job, changes, "CREATE INDEX", &router));
  }
  for (const DdlValidation& validation : result.validations) RETURN_IF_ERROR(Validate(validation));
  return runner_.foreign_keys().CheckExisting(result.unchecked);
}

Status SchemaChangeRunner::FollowRegions(const RoleStatement& statement, ResultSink& sink) {
  const auto* const setting = std::get_if<AlterRoleSetting>(&statement.action);
  if (setting == nullptr || setting->name != kPartitionRegionsSetting || !setting->value) return OkStatus();
  OnlineDdl* const online = catalog_.Get().online();
  if (online == nullptr || !state_.IsActive(kv::Feature::kOrderedCounters)) return AwaitsUpgrade("a regional table");
  ASSIGN_OR_RETURN(const std::vector<std::string> regions, ReadRegions(*setting->value));
  ASSIGN_OR_RETURN(const AccessPtr access, catalog_.Get().FindAccess(state_.context));
  const DatabaseDescriptor* const database = access->FindDatabase(setting->database);
  if (database == nullptr) return InternalError("the database of a setting is missing");
  const size_t first_change = catalog_.Get().change_count();
  DdlResult result;
  RegionalDdl ddl = online->Regional(state_.context, result);
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl.List(database->id));
  if (!tables.empty() && database->id != names_.database()) {
    return UnsupportedError("changing the regions of another database that has regional tables")
        .WithHint("Connect to database \"" + database->name + "\".");
  }
  for (const TablePtr& table : tables) {
    RETURN_IF_ERROR(ddl.Complete(table->id(), regions));
    RETURN_IF_ERROR(DropOtherRegions(table->id(), regions, sink));
  }
  return FinishRegional(first_change, result, sink);
}

Status SchemaChangeRunner::DropOtherRegions(DescriptorId table, std::span<const std::string> regions,
                                            ResultSink& sink) {
  const auto run = [&](const std::string& sql) -> Status {
    ASSIGN_OR_RETURN(const std::vector<ParsedStatement> parsed, Parse(sql));
    std::string tag;  // not sent to the client
    return RunSchemaChange(parsed.at(0), sink, tag);
  };
  const auto sql_of = [](const Table& t) { return QuoteIdentifier(t.schema_name) + "." + QuoteIdentifier(t.name()); };
  ASSIGN_OR_RETURN(const TableUse parent, catalog_.Get().FindTableById(state_.context, table));
  for (const ChildTable& child : parent.table->descriptor.children) {
    const std::string region = RegionOfBound(child.bound);
    if (region.empty() || std::ranges::count(regions, region) > 0) continue;
    ASSIGN_OR_RETURN(const TableUse partition, catalog_.Get().FindTableById(state_.context, child.id));
    const std::string name = sql_of(*partition.table);
    // A new constraint is checked under a lock, against all committed rows and regardless of row security.
    const Status is_empty = run("ALTER TABLE " + name + " ADD CHECK (false)");
    if (is_empty.sqlstate() == "23514") {
      return Status(Code::kFailedPrecondition, "2BP01",
                    "cannot remove region \"" + region + "\" because table \"" + parent.table->name() +
                        "\" has rows in it")
          .WithHint("Move the rows to another region, or delete them.");
    }
    RETURN_IF_ERROR(is_empty);
    RETURN_IF_ERROR(run("ALTER TABLE " + sql_of(*parent.table) + " DETACH PARTITION " + name));
    RETURN_IF_ERROR(run("DROP TABLE " + name));
  }
  return OkStatus();
}

}  // namespace orrery::sql
