// Text output of dates, times and timestamps in each DateStyle.
#include <cstdlib>

#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/datetime_digits.h"
#include "sql/types/datetime/timetz.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                        "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
constexpr std::string_view kDays[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};

void AppendYear(const CivilTime& c, std::string& out) { AppendDigits(c.year > 0 ? c.year : 1 - c.year, 4, out); }

// Year, month and day, with the delimiter and in the order of the style.
void AppendCalendar(const CivilTime& c, const FormatContext& context, std::string& out) {
  const DateStyle style = context.date_style;
  if (style == DateStyle::kIso) {
    AppendYear(c, out);
    out += '-';
    AppendDigits(c.month, 2, out);
    out += '-';
    AppendDigits(c.day, 2, out);
    return;
  }
  const char delimiter = style == DateStyle::kSql ? '/' : style == DateStyle::kGerman ? '.' : '-';
  const bool day_first = style == DateStyle::kGerman || context.date_order == DateOrder::kDmy;
  AppendDigits(day_first ? c.day : c.month, 2, out);
  out += delimiter;
  AppendDigits(day_first ? c.month : c.day, 2, out);
  out += delimiter;
  AppendYear(c, out);
}

void AppendClock(const CivilTime& c, std::string& out) {
  AppendDigits(c.hour, 2, out);
  out += ':';
  AppendDigits(c.minute, 2, out);
  out += ':';
  AppendSeconds(c.second, c.micros, 2, out);
}

// Date and time; the Postgres style has the year at the end: Wed Dec 17 07:37:16 1997.
void AppendLocal(const CivilTime& c, const FormatContext& context, std::string& out) {
  if (context.date_style != DateStyle::kPostgres) {
    AppendCalendar(c, context, out);
    out += ' ';
    AppendClock(c, out);
    return;
  }
  out += kDays[DayOfWeek(DaysFromCivil(c.year, c.month, c.day))];
  const std::string_view month = kMonths[c.month - 1];
  const bool day_first = context.date_order == DateOrder::kDmy;
  out += ' ';
  if (!day_first) out += std::string(month) + " ";
  AppendDigits(c.day, 2, out);
  if (day_first) out += " " + std::string(month);
  out += ' ';
  AppendClock(c, out);
  out += ' ';
  AppendYear(c, out);
}

bool AppendInfinity(bool is_plus, bool is_minus, std::string& out) {
  if (is_plus) out += "infinity";
  if (is_minus) out += "-infinity";
  return is_plus || is_minus;
}

void AppendOffset(int32_t offset, std::string& out) {
  out += offset < 0 ? '-' : '+';
  const int32_t magnitude = std::abs(offset);
  AppendDigits(magnitude / 3600, 2, out);
  if (magnitude % 3600 == 0) return;
  out += ':';
  AppendDigits(magnitude / 60 % 60, 2, out);
  if (magnitude % 60 == 0) return;
  out += ':';
  AppendDigits(magnitude % 60, 2, out);
}

}  // namespace

void AppendDate(int64_t date, const FormatContext& context, std::string& out) {
  if (AppendInfinity(date == kDateInfinity, date == kDateMinusInfinity, out)) return;
  CivilTime c;
  CivilFromDays(date, c);
  AppendCalendar(c, context, out);
  if (c.year <= 0) out += " BC";
}

void AppendTime(int64_t time, std::string& out) {
  CivilTime c;
  c.hour = int(time / kMicrosPerHour);
  c.minute = int(time / kMicrosPerMinute % 60);
  c.second = int(time / kMicrosPerSecond % 60);
  c.micros = int(time % kMicrosPerSecond);
  AppendClock(c, out);
}

void AppendZonedTime(const ZonedTime& value, std::string& out) {
  AppendTime(value.time, out);
  AppendOffset(value.offset, out);
}

void AppendTimestamp(int64_t timestamp, const FormatContext& context, std::string& out) {
  if (AppendInfinity(timestamp == kTimestampInfinity, timestamp == kTimestampMinusInfinity, out)) return;
  const CivilTime c = CivilFromTimestamp(timestamp);
  AppendLocal(c, context, out);
  if (c.year <= 0) out += " BC";
}

void AppendTimestamptz(int64_t timestamp, const FormatContext& context, std::string& out) {
  if (AppendInfinity(timestamp == kTimestampInfinity, timestamp == kTimestampMinusInfinity, out)) return;
  // Near the ends of the range the local time may be out of it; it still has a calendar date.
  const int32_t offset = OffsetAt(timestamp, *context.time_zone);
  int64_t local = 0;
  if (__builtin_add_overflow(timestamp, offset * kMicrosPerSecond, &local)) local = timestamp;
  const CivilTime c = CivilFromTimestamp(local);
  AppendLocal(c, context, out);
  if (context.date_style == DateStyle::kIso) {
    AppendOffset(offset, out);
  } else {
    const int64_t unix_seconds =
        (timestamp - (timestamp % kMicrosPerSecond + kMicrosPerSecond) % kMicrosPerSecond) / kMicrosPerSecond +
        kUnixEpochSeconds;
    out += " " + context.time_zone->AtInstant(unix_seconds).abbreviation;
  }
  if (c.year <= 0) out += " BC";
}

}  // namespace orrery::sql
