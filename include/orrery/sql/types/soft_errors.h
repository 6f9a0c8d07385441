// Which errors of a conversion a clause such as ON ERROR may replace with a value. Pure.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status.h"

namespace orrery::sql {

// Marks an error that the condition of a domain has raised. Only a false condition says that the value is invalid.
struct RaisedByCondition final : ErrorPayload {
  std::string DebugString() const override { return "raised by the condition of a domain"; }
};

// Whether the value is at fault: it is malformed, violates a domain, or names no object. An error of the statement,
// such as a cancellation, a conflict, a missing privilege or a lack of memory, is never soft.
inline bool IsSoftError(const Status& error) {
  if (error.has_payload()) return false;  // RaisedByCondition, or an error of a lower layer
  const std::string_view state = error.sqlstate();
  return state.starts_with("22") || state == "23502" || state == "23514" || state == "3F000" ||
         (state.starts_with("42") && state != "42501");
}

}  // namespace orrery::sql
