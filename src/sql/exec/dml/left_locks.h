// Which statements may leave the locks of their rows to their writes (docs/design/bulk_load.md, "Large UPDATE and
// DELETE"). Such a statement restarts if a write meets a newer version, so the client must have seen nothing of it.
#pragma once

#include "sql/exec/operator.h"

namespace orrery::sql {

// RETURNING's rows are held until the last write. Foreign key actions follow them, and might need the restart too.
template <class Change>
bool EndsBeforeItReturns(const Change& change) {
  return change.returning.empty() || (change.rules.referenced_by.empty() && !change.table->family);
}

// Whether the root of the plan is such a change. If so, it must not give out a row before its last write is done.
inline bool MayLeaveLocks(const ExecState& state) {
  if (state.env.leaves_locks == nullptr) return false;
  const PhysicalNode& root = *state.plan.root;
  if (root.kind == PhysicalKind::kUpdate) return EndsBeforeItReturns(root.As<PhysicalUpdate>());
  return root.kind == PhysicalKind::kDelete && EndsBeforeItReturns(root.As<PhysicalDelete>());
}

}  // namespace orrery::sql
