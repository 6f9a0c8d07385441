// Carries the runs of deleted keys over an orderly restart, in a store-local record (docs/formats/storage.md).
//
// Invariant: saved runs are used only if their record was the last write to the store. A release or a tool that knows
// nothing of them therefore cannot make them wrong.
#pragma once

#include "orrery/base/status.h"
#include "orrery/storage/engine/cached_engine.h"

namespace orrery::storage {

// Both require that no other task uses the engine.
Status SaveDeletedRuns(CachedEngine& engine);
// Also deletes the record. After an error the engine has no runs.
Status RestoreDeletedRuns(CachedEngine& engine);

}  // namespace orrery::storage
