#include "sql/session/commands/trigger_commands.h"

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {
namespace {

// Table IDs, each followed by a comma. As a setting, the list is restored by a rollback and by RESET ALL.
constexpr std::string_view kTables = "orrery.tables_without_triggers";

std::string EntryOf(const Table& table) { return ToString(table.id()) + ","; }

}  // namespace

Status TriggerCommands::Run(const SwitchTriggers& statement, ResultSink& sink) {
  const RoutineCommand command{std::make_shared<const RoutineStatement>(RoutineStatement{"ALTER TABLE", statement})};
  DdlResult result;
  const Status status = catalog_.Get().RunDdl(state_.context, std::make_shared<const RoutineCommand>(command), result);
  for (const DdlNotice& notice : result.notices) state_.Warn(sink, Severity::kNotice, notice.sqlstate, notice.message);
  const bool has_older_nodes = status.sqlstate() == "55000";
  if (!has_older_nodes && (!status.ok() || state_.settings.Get(kTables).value_or("").empty())) return status;
  for (const SwitchTriggers::Switch& change : statement.switches)
    if (has_older_nodes || change.all) RETURN_IF_ERROR(SwitchForSession(statement.table, change));
  return OkStatus();
}

Status TriggerCommands::SwitchForSession(const ParsedTableName& name, const SwitchTriggers::Switch& statement) {
  const bool enables = statement.firing != TriggerFiring::kNever;
  ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTable(state_.context, name.schema, name.name));
  const std::string full = (name.schema.empty() ? "" : name.schema + ".") + name.name;
  if (!use.table) return {Code::kNotFound, "42P01", "relation \"" + full + "\" does not exist"};
  ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
  if (use.table->virtual_table || !IsOwner(*known, roles_.acting(), OwnerOf(use.table->descriptor)))
    return {Code::kPermissionDenied, "42501", "must be owner of table " + use.table->name()};
  if (!statement.name.empty())
    return {Code::kNotFound, "42704",
            "trigger \"" + statement.name + "\" for table \"" + use.table->name() + "\" does not exist"};
  const TableDescriptor& table = use.table->descriptor;
  if (!statement.all || (table.foreign_keys.empty() && table.referenced_by.empty())) return OkStatus();  // no triggers
  if (!known->IsSuperuser(roles_.acting()))
    return {Code::kPermissionDenied, "42501", "permission denied: the triggers of foreign keys are system triggers"};
  std::string tables = state_.settings.Get(kTables).value_or("");
  const std::string entry = EntryOf(*use.table);
  const size_t at = ("," + tables).find("," + entry);
  if (enables && at != std::string::npos) tables.erase(at, entry.size());
  if (!enables && at == std::string::npos) tables += entry;
  return state_.settings.Set(kTables, tables, SettingScope::kSession);
}

// As in PostgreSQL, a replica skips deferrable unique and exclusion constraints too: it applies a statement row by row.
void RemoveDisabledChecks(const Settings& settings, std::vector<ForeignKeyWork>& work) {
  const bool none = settings.hot().is_replica;
  const std::string tables = "," + settings.Get(kTables).value_or("");
  std::erase_if(work, [&](const ForeignKeyWork& each) {
    if (each.kind == ForeignKeyWork::Kind::kKeyWritten) return none && each.is_deferrable();
    const bool of_child = each.kind == ForeignKeyWork::Kind::kChildWritten;
    const Table& changed = of_child ? *each.use.child : *each.use.parent;
    return none || changed.descriptor.ignores_foreign_keys ||
           (tables.size() > 1 && tables.find("," + EntryOf(changed)) != std::string::npos);
  });
}

}  // namespace orrery::sql
