// The objects of the current database that DROP OWNED drops.
#pragma once

#include <vector>

#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct DropOwned;

// 2BP01 if another role's object depends on one of them and the statement has no CASCADE.
Status DropOwnedObjects(const DdlContext& ddl, const std::vector<RoleId>& owners, const DropOwned& statement);

}  // namespace orrery::sql
