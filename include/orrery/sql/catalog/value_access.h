// Decides whether a role may see a table's values where no plan reads them: in statistics, advice, the bounds of
// ranges, the details of errors and the names of tracked keys. It may if a plan that selects them would pass the check
// of privileges and would have no policy.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::sql {

// `columns` has IDs. If it is empty, the privilege on the whole table is required.
inline bool MaySeeValues(const Access& access, RoleId role, const Table& table, std::vector<uint32_t> columns = {}) {
  const RequiredPrivilege select{.object = table.id(), .needed = privilege::kSelect, .columns = std::move(columns)};
  return HasRequired(access, role, table, select) && !IsUnderRowSecurity(access, role, table.descriptor);
}

}  // namespace orrery::sql
