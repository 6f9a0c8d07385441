// What depends on an extension. Pure.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// The lines of the error's DETAIL: "column a of table t depends on type hstore".
std::vector<std::string> UsersOfExtension(const ExtensionDescriptor& extension, const std::vector<TablePtr>& tables);

// The database's extensions, for BuildFunctionCatalog.
uint32_t ExtensionBitsOf(const Access& access, DescriptorId database);

}  // namespace orrery::sql
