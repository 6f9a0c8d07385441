// The configuration parameters that only superusers can change. Pure.
#pragma once

#include <string_view>

namespace orrery::sql {

// `name` is in lower case.
bool IsSuperuserSetting(std::string_view name);

}  // namespace orrery::sql
