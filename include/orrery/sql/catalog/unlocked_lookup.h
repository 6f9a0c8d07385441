// Resolves the name of a relation without locking it, as a cast to regclass does.
#pragma once

#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

inline constexpr TableLockMode kNoTableLock{0};

// Only the identity of the result may be used, unless it is a sequence. Does not wait for table locks.
inline StatusOr<TableUse> FindUnlocked(const runtime::Context& context, CatalogReader& catalog, std::string_view schema,
                                       std::string_view name) {
  return catalog.OpenTable(context, schema, name, kNoTableLock);
}

}  // namespace orrery::sql
