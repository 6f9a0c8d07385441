// The text of a value can be exponentially longer than the value: the quotes of nested records double at each level.
// Code that formats a client's value outside a function call therefore uses FormatBounded.
#pragma once

#include <string>

#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

// FormatText within the statement's limits of time and memory.
inline StatusOr<std::string> FormatBounded(Oid type, const Datum& value, const FormatContext& format) {
  return InterruptibleValue(0, [&]() -> StatusOr<std::string> { return FormatText(type, value, format); });
}

}  // namespace orrery::sql
