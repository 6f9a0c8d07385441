// The view orrery.team_usage, which shows what each role and database uses of a node (docs/design/sharing.md).
#pragma once

#include <cstddef>
#include <memory>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class Teams;

// For SqlServices.
std::shared_ptr<Teams> NewTeams(size_t cpus);
TablePtr ProvideTeamUsage(std::shared_ptr<Teams> teams);

}  // namespace orrery::sql
