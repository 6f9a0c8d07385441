// Changes to range 1 while no node runs on the store (recovery.cc).
#pragma once

#include <map>

#include "orrery/kv/api/descriptor.h"
#include "orrery/storage/engine/overlay_batch.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

// Aborts the intents in the span.
Status Unlock(storage::OverlayBatch& batch, const Span& index, storage::MvccStats& stats);
// Replaces all meta records with those of `ranges`, which are keyed by their start.
Status RewriteIndex(storage::OverlayBatch& batch, const std::map<std::string, RangeDescriptor>& ranges, Timestamp ts,
                    storage::MvccStats& stats);

}  // namespace orrery::kv
