// What a leaseholder does for a load before it proposes it (docs/design/bulk_load.md).
#pragma once

#include <string_view>

#include "kv/replica/host.h"
#include "kv/replica/proposal.h"
#include "orrery/storage/engine/write_batch.h"

namespace orrery::kv {

// Whether the load whose first version has this key is of a table's rows: they are likely to be asked for one by one.
// Scans find the entries of its other indexes.
bool HoldsRows(std::string_view version_key);

// If the effects are a load, says so in the proposal's command. The proposer's task brings its rows to disk, so that
// the cycle which applies them need not. They come first among the effects, so that taking them out again leaves them
// where they are. `new_rows`: versions of keys that had none.
Status PrepareLoad(ReplicaHost& host, storage::WriteBatch& effects, size_t new_rows, Proposal& proposal);

// Gives the command its effects, after PrepareLoad. Those of a load are compressed.
void SetEffects(ReplicaHost& host, storage::WriteBatch effects, Proposal& proposal);

}  // namespace orrery::kv
