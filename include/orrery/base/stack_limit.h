// The stack check of all recursion over what a client has sent or stored. It measures from the start of the task's
// stack, so it also stops recursion that passes through several layers. Thread-safe.
#pragma once

#include <cstddef>

#include "orrery/base/status.h"

namespace orrery {

// The stack of a task that runs SQL. It is address space: only the pages that were used take memory.
inline constexpr size_t kSqlStackBytes = size_t{64} << 20;

// 54001 once the task has used a quarter of kSqlStackBytes, or three quarters of a smaller stack. The rest is for what
// is called at the deepest point, and for passes over the same trees that have no check.
Status CheckStackDepth();

}  // namespace orrery
