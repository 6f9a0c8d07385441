// What a scan does that passes one deleted key after the other.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/storage/engine/deleted_runs.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::storage {

// Up to when deletions are worth noting for a reader at `ts`: many others do not know yet of what came just before him.
Timestamp SettledAt(Timestamp ts);

// Walks from `from`, a bound of NewestEntries, over all that is deleted, and notes it in `runs` for those who come
// later. Returns where that ends: at a key that has something for some reader or is locked, or at `upper`. Returns
// `from` if somebody else is at it. Preconditions: as a plain read of the interval at `ts`.
StatusOr<std::string> WalkDeleted(const Reader& reader, DeletedRuns& runs, std::string_view from,
                                  std::string_view upper, Timestamp ts);

// Under the knob engine.trusts_caches, asserts that a reader at `ts` misses no row of `bounds` by skipping `run`.
// Preconditions: as a plain read of `bounds`.
void CheckDeletedRun(const Reader& reader, const DeletedRun& run, const IteratorOptions& bounds, Timestamp ts);

}  // namespace orrery::storage
