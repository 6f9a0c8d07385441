// time with time zone: a time of day and the zone's offset then. A Datum holds PostgreSQL's binary form, 12 bytes
// big-endian: microseconds since midnight, seconds west of Greenwich.
#pragma once

#include <cstdint>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "sql/types/datetime/datetime.h"

namespace orrery::sql {

struct ZonedTime {
  int64_t time = 0;    // local, microseconds
  int32_t offset = 0;  // seconds east of Greenwich

  static ZonedTime Of(const Datum& value);
  Datum ToDatum() const;
  // The order of times; those of one instant are ordered by their zones.
  int64_t utc() const { return time - offset * kMicrosPerSecond; }
};

// The offset of the session's zone on the day of the transaction for a time without one (datetime_text.cc).
StatusOr<ZonedTime> ParseZonedTime(std::string_view text, const FormatContext& context);
void AppendZonedTime(const ZonedTime& value, std::string& out);  // datetime_format.cc
// `time` on the day of the transaction in the session's zone.
ZonedTime ZonedTimeToday(int64_t time, const FormatContext& context);

}  // namespace orrery::sql
