// The pages in which long scans read their rows.
#pragma once

#include <cstdint>

namespace orrery::sql {

// A leaseholder reads a page with this limit by a bulk walk (docs/design/storage.md).
inline constexpr uint64_t kBulkPageRows = 16384;
// A bulk walk is slow to start, so smaller pages would gain little.
inline constexpr uint64_t kBulkPageBytes = uint64_t{2} << 20;

}  // namespace orrery::sql
