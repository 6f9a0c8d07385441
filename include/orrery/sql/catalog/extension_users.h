// What depends on an extension. Pure.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// The lines of the error's DETAIL: "column a of table t depends on type hstore".
std::vector<std::string> UsersOfExtension(const ExtensionDescriptor& extension, const std::vector<TablePtr>& tables);

}  // namespace orrery::sql
