// Which errors of a conversion a clause such as ON ERROR may replace with a value. Pure.
#pragma once

#include <string_view>

#include "orrery/base/status.h"

namespace orrery::sql {

// Whether the value is at fault: it is malformed, violates a domain, or names no object. An error of the statement,
// such as a cancellation, a conflict, a missing privilege or a lack of memory, is never soft.
inline bool IsSoftError(const Status& error) {
  const std::string_view state = error.sqlstate();
  return state.starts_with("22") || state == "23502" || state == "23514" || state == "3F000" ||
         (state.starts_with("42") && state != "42501");
}

}  // namespace orrery::sql
