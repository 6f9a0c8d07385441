// What a store refuses so that the keys of a residence stay on its nodes (R17, docs/design/residency.md).
#pragma once

#include <string_view>

#include "orrery/base/status.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/placement_policy.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

// Whether the batch locks or writes rows of a residence.
bool LocksResidentRows(const BatchRequest& request);

// `placement` may be null, which knows no node of any residence.
Status CheckMayStoreResidentRows(const PlacementPolicy* placement, const RangeDescriptor& range);
// A salvage leaves each range with one voter, wherever that is. It accepts no rows before it has read the rules.
bool AwaitsResidency(const PlacementPolicy* placement, const RangeDescriptor& range);
Status AwaitResidencyOfOnlyVoter(const runtime::Context& context, const PlacementPolicy* placement,
                                 const RangeDescriptor& range);
Status CheckMayAddReplica(const PlacementPolicy* placement, const RangeDescriptor& range, NodeId node);
Status CheckResidenceMaySplit(const PlacementPolicy* placement, const RangeDescriptor& range, std::string_view key);

}  // namespace orrery::kv
