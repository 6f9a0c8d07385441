// Which extensions a database uses. Pure.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// The database's extensions, for BuildFunctionCatalog.
uint32_t ExtensionBitsOf(const Access& access, DescriptorId database);

}  // namespace orrery::sql
