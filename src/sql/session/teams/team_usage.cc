#include "orrery/sql/session/team_usage.h"

#include <optional>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/provided_view.h"
#include "sql/session/teams/teams.h"

namespace orrery::sql {
namespace {

ViewRow TeamRow(Team& team, const std::string& name, std::optional<uint32_t> sessions_max) {
  const bool is_role = team.id.first == TeamKind::kRole;
  ViewRow row{cell::Text(is_role ? "role" : "database"), cell::Text(name), cell::Int(team.sessions.load()),
              sessions_max ? cell::Int(*sessions_max) : Datum()};
  for (const Resource resource : {Resource::kMemory, Resource::kTempFiles, Resource::kStorage}) {
    const uint64_t limit = team.of(resource).limit;
    row.push_back(limit != 0 || resource != Resource::kStorage ? cell::Int(team.of(resource).used.load()) : Datum());
    row.push_back(limit != 0 ? cell::Int(limit) : Datum());
  }
  row.push_back(is_role || team.weight != 0 ? cell::Int(team.effective_weight()) : Datum());
  row.push_back(cell::Milliseconds(team.paused_ns));
  return row;
}

}  // namespace

std::shared_ptr<Teams> NewTeams(size_t cpus) { return std::make_shared<Teams>(cpus); }

TablePtr ProvideTeamUsage(std::shared_ptr<Teams> teams) {
  constexpr ViewShape kShape{15925, "team_usage",
                             "kind text, name name, connections int8, connection_limit int8, memory_bytes int8, "
                             "memory_quota int8, temp_file_bytes int8, temp_file_quota int8, stored_bytes int8, "
                             "storage_quota int8, weight int8, paused_ms float8"};
  return ProvideView(kShape, [teams = std::move(teams)](ViewRead& read) {
    const bool sees_all = read.access.Inherits(read.source.role, kReadAllStatistics);
    for (const RoleDescriptor& role : read.access.roles()) {
      if (role.name.starts_with("pg_") || !(sees_all || read.access.Inherits(read.source.role, role.id))) continue;
      read.rows.push_back(TeamRow(*teams->Find({TeamKind::kRole, role.id}), role.name, role.sessions_max));
    }
    for (const DatabaseDescriptor& database : read.access.databases()) {
      if (!sees_all && !IsOwner(read.access, read.source.role, database.owner)) continue;
      const TeamPtr team = teams->Find({TeamKind::kDatabase, database.id.value()});
      read.rows.push_back(TeamRow(*team, database.name, database.sessions_max));
    }
    return OkStatus();
  });
}

}  // namespace orrery::sql
