// What built-in extensions require before they can be created. Constant.
#pragma once

#include <string_view>

namespace orrery::sql {

// Empty if it requires no other extension.
constexpr std::string_view RequiredExtension(std::string_view name) { return name == "earthdistance" ? "cube" : ""; }

// Whether the CREATE privilege on the database suffices to create it.
constexpr bool IsTrustedExtension(std::string_view name) {
  return name != "amcheck" && name != "bloom" && name != "earthdistance" && name != "pgstattuple";
}

constexpr bool IsExtensionOfVersion26(std::string_view name) {
  return name == "amcheck" || name == "bloom" || name == "cube" || name == "earthdistance" || name == "isn" ||
         name == "pgstattuple";
}

}  // namespace orrery::sql
