// What the column caches and column files of the cluster hold of an index, for the planner. Thread-safe. See
// docs/design/column_files.md.
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/runtime/context.h"
#include "orrery/sql/optimizer/cached_part.h"

namespace orrery::sql {

class QueryEngine;

// The rows that have these columns in a cache or in a file. The count may be a second old. None if a node that stores
// some of the rows has not responded.
std::optional<uint64_t> CountCachedRows(const runtime::Context& context, QueryEngine& engine,
                                        const ScannedColumns& columns);

// Has files built in the background for the rows that have none. It may have no effect, so the caller repeats it.
void OrderColumnFiles(const runtime::Context& context, QueryEngine& engine, const ScannedColumns& columns);

}  // namespace orrery::sql
