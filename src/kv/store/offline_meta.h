// Changes to the ranges with meta records while no node runs on the store.
#pragma once

#include <map>

#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/store/salvage.h"
#include "orrery/storage/engine/overlay_batch.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

// Lost replicas may have used further range IDs.
inline constexpr uint64_t kSkippedRangeIds = 1000;

StatusOr<uint64_t> ReadStoredCounter(const storage::Reader& reader, std::string_view name);
Status ChangeRecords(storage::OverlayBatch& batch, const SalvagedRecords& records, Timestamp ts,
                     storage::MvccStats& stats);
// Whether it is range 1, or the first range of a residence.
bool HasMetaRecords(const RangeDescriptor& range);
// Replaces the meta records in `locator` with those of `ranges`, which are keyed by their start.
Status RewriteIndex(storage::OverlayBatch& batch, ResidenceId locator,
                    const std::map<std::string, RangeDescriptor>& ranges, Timestamp ts, storage::MvccStats& stats);

}  // namespace orrery::kv
