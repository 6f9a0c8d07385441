// The way back for a store whose cluster is gone for good: it becomes a cluster of one, with what it has.
#pragma once

#include <string>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/store/salvage.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

struct StoreAlone {
  uint64_t range_count = 0;
};

// Makes the store, which no node runs on, the only voter of all its ranges, in their descriptors and in the index of
// ranges. What the others acknowledged without it is lost; what its log has and was never acknowledged may come true.
// Range 1 may lag behind the others, so it skips range IDs, and gets the changes of `records`.
// FailedPrecondition, and nothing is changed, unless its ranges cover all keys. Synced.
StatusOr<StoreAlone> LeaveOtherStores(storage::Engine& engine, NodeId node, StoreId store,
                                      const SalvagedRecords& records = {});

}  // namespace orrery::kv
