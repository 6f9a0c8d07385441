// The holders that stored counters of sequences name (docs/design/indexes.md, "Sequences"). Thread-safe.
#pragma once

#include <cstdint>
#include <span>

#include "orrery/kv/client/database.h"

namespace orrery::sql {

enum class HolderLeases : uint8_t { kNone, kMayRun };

// Removes the holders from the counters of these storage IDs. A former holder can then neither renew its lease nor
// store its position, so its unused values become a gap. kNone is for copies, from which no node has drawn.
Status ClearSequenceHolders(const runtime::Context& context, kv::Txn& txn, std::span<const DescriptorId> storages,
                            HolderLeases leases);

}  // namespace orrery::sql
