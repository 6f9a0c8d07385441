// The functions of later releases of PostgreSQL, the first of which came with cluster version 22. Pure.
#pragma once

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// Whether PostgreSQL added it after release 15. Such a function yields to any user-defined one that fits the call.
inline bool IsLaterFunction(const Function& function) {
  constexpr Oid kFirst = 15400, kEnd = 15500;
  return function.oid >= kFirst && function.oid < kEnd;
}

}  // namespace orrery::sql
