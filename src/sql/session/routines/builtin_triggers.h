// The built-in trigger functions (kBuiltinTriggers). Pure functions.
#pragma once

#include "orrery/base/status_or.h"

namespace orrery::sql {

class SessionInfo;
struct TriggerCall;

// Whether the row is to be written.
StatusOr<bool> FireBuiltinTrigger(TriggerCall& call, const SessionInfo* session);

}  // namespace orrery::sql
