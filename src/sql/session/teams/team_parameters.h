// The values of the parameters in team_settings.h. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_roles.h"

namespace orrery::sql {

// The value to store. Precondition: the command sets one of these parameters.
StatusOr<std::string> CheckTeamSetting(const AlterRoleSetting& command);
// In bytes for a quota. 0 if it is not set.
uint64_t TeamNumber(std::span<const std::string> settings, std::string_view name);

}  // namespace orrery::sql
