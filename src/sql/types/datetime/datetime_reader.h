// Puts the fields of a date, time or timestamp together.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/datetime_fields.h"

namespace orrery::sql {

// What is wrong with an input, before it is put into words.
enum class DateFault : uint8_t {
  kNone,
  kSyntax,
  kOverflow,
  kDayMonthOverflow,  // perhaps another DateStyle would do
  kZoneOverflow,
  kUnknownZone
};

struct DateInput {
  enum class Special : uint8_t { kNone, kInfinity, kMinusInfinity, kEpoch };
  Special special = Special::kNone;
  int64_t year = 0;
  int64_t month = 0;
  int64_t day = 0;
  int64_t hour = 0;
  int64_t minute = 0;
  int64_t second = 0;
  int64_t micros = 0;
  std::optional<int32_t> offset;         // seconds east of Greenwich
  std::shared_ptr<const TimeZone> zone;  // if it was named
  bool is_abbreviation = false;          // `zone` stands for one whose offset has changed
  std::string unknown_zone;
  bool has_date = false;  // of DateWanted::kTime, where there need not be one

  int64_t TimeOfDay() const {
    return hour * kMicrosPerHour + minute * kMicrosPerMinute + second * kMicrosPerSecond + micros;
  }
};

// kTime: a date is not needed, unless the zone's offset depends on it.
enum class DateWanted : uint8_t { kDate, kTime };
DateFault ReadDateTime(std::string_view text, DateWanted wanted, const FormatContext& context, DateInput& out);

// "+05:30", "-8", "+0530": seconds east.
DateFault ReadOffset(std::string_view text, int32_t& offset);
// hh:mm[:ss[.f]]; mm:ss.f when the fraction follows the second number, or always if `is_minute_second`.
DateFault ReadClock(std::string_view text, bool is_minute_second, DateInput& out);

}  // namespace orrery::sql
