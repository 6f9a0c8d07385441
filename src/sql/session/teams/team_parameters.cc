#include "sql/session/teams/team_parameters.h"

#include <algorithm>
#include <cstdlib>

#include "orrery/sql/catalog/team_settings.h"
#include "sql/session/settings/setting_values.h"

namespace orrery::sql {
namespace {

const SettingDefinition& TeamDefinition(std::string_view name) {
  return *std::ranges::find(SettingDefinitions(), name, &SettingDefinition::name);
}

}  // namespace

StatusOr<std::string> CheckTeamSetting(const AlterRoleSetting& command) {
  const std::string name = ToLower(command.name);
  if (name == kRedisRows) {
    if (command.role) return UnsupportedError(name + " for a role");
    return CanonicalChoice(TeamDefinition(name), *command.value);
  }
  if (command.role.has_value() != command.database.empty())
    return UnsupportedError(name + (command.role ? " for a role in one database" : " for all roles"));
  return CanonicalNumber(TeamDefinition(name), *command.value);
}

uint64_t TeamNumber(std::span<const std::string> settings, std::string_view name) {
  const auto stored = FindStoredSetting(settings, name);
  if (!stored) return 0;
  const SettingDefinition& definition = TeamDefinition(name);
  const StatusOr<std::string> value = CanonicalNumber(definition, *stored);
  if (!value.ok()) return 0;  // older releases store any value
  const uint64_t number = std::strtoull(NumberInUnit(definition, *value).c_str(), nullptr, 10);
  return name == kTeamWeight ? number : number << 20;
}

}  // namespace orrery::sql
