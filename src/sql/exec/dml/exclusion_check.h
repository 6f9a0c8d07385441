// What writes have to do for exclusion constraints; their checks are declared in orrery/sql/exec/foreign_keys.h.
#pragma once

#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

// Readers wait for the writes of a SERIALIZABLE transaction. It therefore takes the lock of its check before it writes
// the entries in `batch`, or it would deadlock with a holder of that lock who reads them.
Status LockBeforeExclusionEntries(const runtime::Context& context, ExecEnv& env, const Table& table,
                                  const kv::Batch& batch);

}  // namespace orrery::sql
