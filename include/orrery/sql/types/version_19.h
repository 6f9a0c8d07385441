// The types and extensions that nodes before cluster version 19 lack. No stored definition may use them until that
// version is active. Pure functions.
#pragma once

#include <string_view>

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

bool IsTypeOfVersion19(Oid type);
bool IsExtensionOfVersion19(std::string_view name);
// 55000.
Status AwaitsUpgrade(std::string_view what);

}  // namespace orrery::sql
