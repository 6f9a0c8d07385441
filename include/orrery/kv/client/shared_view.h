// ShareView lets a cursor read what the running statement of a transaction reads. Not thread-safe, like the Txn.
#pragma once

#include <cstdint>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

// Returns a copy of the view of the running statement, or of the cursor whose turn it is. Neither snapshot moves
// afterwards. `own_writes_up_to` is as in Batch, and applies only to a statement.
StatusOr<ReadView> ShareView(const runtime::Context& context, Txn& txn, uint32_t own_writes_up_to);

}  // namespace orrery::kv
