#include "sql/session/session_triggers.h"

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/session/portals/session_parts.h"

namespace orrery::sql {
namespace {

// The tables' ids with a comma behind each. As a setting it goes back with its transaction, and by RESET ALL.
constexpr std::string_view kTables = "orrery.tables_without_triggers";
constexpr std::string_view kRole = "session_replication_role";

std::string EntryOf(const Table& table) { return ToString(table.id()) + ","; }

}  // namespace

Status Session::Triggers::Run(const SwitchTriggers& statement) {
  const ParsedTableName& name = statement.table;
  ASSIGN_OR_RETURN(const TableUse use, session_.Catalog().FindTable(session_.context_, name.schema, name.name));
  const std::string full = (name.schema.empty() ? "" : name.schema + ".") + name.name;
  if (!use.table) return {Code::kNotFound, "42P01", "relation \"" + full + "\" does not exist"};
  ASSIGN_OR_RETURN(const Access* const known, session_.access());
  if (use.table->virtual_table || !IsOwner(*known, session_.acting_role(), OwnerOf(use.table->descriptor)))
    return {Code::kPermissionDenied, "42501", "must be owner of table " + use.table->name()};
  if (!statement.name.empty())
    return {Code::kNotFound, "42704",
            "trigger \"" + statement.name + "\" for table \"" + use.table->name() + "\" does not exist"};
  const TableDescriptor& table = use.table->descriptor;
  if (!statement.all || (table.foreign_keys.empty() && table.referenced_by.empty())) return OkStatus();  // it has none
  if (!known->IsSuperuser(session_.acting_role()))
    return {Code::kPermissionDenied, "42501", "permission denied: the triggers of foreign keys are system triggers"};
  std::string tables = session_.settings_.Get(kTables).value_or("");
  const std::string entry = EntryOf(*use.table);
  const size_t at = ("," + tables).find("," + entry);
  if (statement.enables && at != std::string::npos) tables.erase(at, entry.size());
  if (!statement.enables && at == std::string::npos) tables += entry;
  return session_.settings_.Set(kTables, tables, SettingScope::kSession);
}

void Session::Triggers::LeaveOut(std::vector<ForeignKeyWork>& work) const {
  const bool none = session_.settings_.Get(kRole) == "replica";
  const std::string tables = "," + session_.settings_.Get(kTables).value_or("");
  if (!none && tables.size() == 1) return;
  std::erase_if(work, [&](const ForeignKeyWork& each) {
    const bool of_child = each.kind == ForeignKeyWork::Kind::kChildWritten;
    const Table& changed = of_child ? *each.use.child : *each.use.parent;
    const bool is_foreign = each.kind != ForeignKeyWork::Kind::kKeyWritten;
    return is_foreign && (none || tables.find("," + EntryOf(changed)) != std::string::npos);
  });
}

}  // namespace orrery::sql
