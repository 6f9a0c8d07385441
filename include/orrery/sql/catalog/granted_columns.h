// The columns of a relation that can have privileges. Pure functions.
#pragma once

#include <vector>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// Returns pointers to the relation's own columns, followed by the system columns that have privileges. `Descriptor` is
// TableDescriptor, which may be const.
template <class Descriptor>
auto GrantableColumns(Descriptor& relation) {
  std::vector<decltype(relation.columns.data())> out;
  for (auto& column : relation.columns) out.push_back(&column);
  for (auto& column : relation.system_columns) out.push_back(&column);
  return out;
}

}  // namespace orrery::sql
