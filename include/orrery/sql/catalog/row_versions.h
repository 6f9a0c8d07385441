// A row's version, which clients read as xmin, is a number that its last writer stored behind its columns. Descriptors
// do not list it: only a statement that names xmin sees it, as a hidden column. Pure functions.
#pragma once

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

inline constexpr uint32_t kRowVersionColumn = 250'000;

// The table with that column. Rows without a version show the storage ID, which changes when a rewrite drops versions.
TablePtr WithRowVersions(const Table& table);

}  // namespace orrery::sql
