// The storage quota, for writes that no plan describes. PrivilegeChecker applies it to the others.
#pragma once

#include "sql/session/session_state.h"

namespace orrery::sql {

// 53400 if `owner` or the database has reached its quota. A superuser can still maintain their tables.
inline Status CheckMayStoreMore(const SessionState& state, RoleId owner) {
  if (state.is_node || state.IsSuperuser()) return OkStatus();
  return state.shared.teams->CheckStorage(owner, state.slot->database());
}

}  // namespace orrery::sql
