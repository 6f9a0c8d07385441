// Where the executor's loops can be cancelled, and let the statements of other teams go first (base/work_limits.h).
#pragma once

#include "orrery/base/work_limits.h"
#include "orrery/runtime/context.h"

namespace orrery::sql {

// May wait, so the caller must hold no mutex.
inline Status Checkpoint(const runtime::Context& context) {
  RETURN_IF_ERROR(context.Check());
  return PauseWork();
}

}  // namespace orrery::sql
