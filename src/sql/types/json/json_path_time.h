// Dates and times within a jsonpath: what .datetime() makes of a string. Pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

struct PathTime {
  Oid type = oid::kInvalid;  // date, time, timetz, timestamp, timestamptz
  int64_t value = 0;         // as in a Datum; of a timetz the local time
  int32_t zone = 0;          // seconds east, as it was written
};

// ISO 8601 with a blank or T; nullopt if the text is none.
std::optional<PathTime> ParsePathTime(std::string_view text);
// 22007 for a template with a separator that the SQL standard does not allow.
Status CheckPathTimeTemplate(std::string_view format);
// The fields of the template decide the type.
StatusOr<PathTime> ParsePathTime(std::string_view text, std::string_view format);
std::string PathTimeText(const PathTime& time);  // as JSON has it, without quotes
std::string_view PathTimeType(Oid type);         // what .type() says
bool HasZoneField(std::string_view format);
// nullopt unless the type is a date or time.
std::optional<PathTime> PathTimeOfValue(Oid type, const Datum& value, const FormatContext& format);
std::string PathTimeAsSqlText(const PathTime& time, const FormatContext& format);
// nullopt: there is no such conversion. 0A000 as below. The type's modifier is a precision.
StatusOr<std::optional<PathTime>> ConvertPathTime(const EvalContext& context, bool uses_zones, PathTime time,
                                                  Type target);
// nullopt: they cannot be compared. 0A000: only with the session's time zone, which may not be used.
StatusOr<std::optional<std::strong_ordering>> ComparePathTimes(const EvalContext& context, bool uses_zones,
                                                               const PathTime& a, const PathTime& b);

}  // namespace orrery::sql
