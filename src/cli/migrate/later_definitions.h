// Converts what only PostgreSQL 18 writes in a dump into definitions of 17 that accept the same rows. Pure.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace orrery::cli {

struct AdaptedDefinition {
  std::string text;                                               // any number of statements
  std::vector<std::pair<std::string, std::string>> changes = {};  // what a user can notice, and in which object
};

// `statement` has the layout that pg_dump gives it. What has no equivalent is unchanged, so that the target refuses it.
AdaptedDefinition AdaptDefinition(const std::string& statement);

}  // namespace orrery::cli
