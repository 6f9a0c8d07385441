// References to a whole row in the expressions of a table.
#pragma once

#include <string>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// Renames the table, also in those references.
void SetTableName(TableDescriptor& table, const std::string& name);

}  // namespace orrery::sql
