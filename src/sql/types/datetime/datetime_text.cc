// Text input of dates, times and timestamps: PostgreSQL documentation, section B.1 and B.2.
#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/datetime_reader.h"
#include "sql/types/datetime/timetz.h"

namespace orrery::sql {
namespace {

Status FaultStatus(DateFault fault, std::string_view type, std::string_view text, const DateInput& parts) {
  const std::string quoted = "\"" + std::string(text) + "\"";
  switch (fault) {
    case DateFault::kOverflow:
    case DateFault::kDayMonthOverflow: {
      const Status status(Code::kOutOfRange, "22008", "date/time field value out of range: " + quoted);
      return fault == DateFault::kOverflow ? status
                                           : status.WithHint("Perhaps you need a different \"datestyle\" setting.");
    }
    case DateFault::kZoneOverflow:
      return Status(Code::kOutOfRange, "22009", "time zone displacement out of range: " + quoted);
    case DateFault::kUnknownZone:
      return Status(Code::kInvalidArgument, "22023", "time zone \"" + parts.unknown_zone + "\" not recognized");
    default:
      return Status(Code::kInvalidArgument, "22007",
                    "invalid input syntax for type " + std::string(type) + ": " + quoted);
  }
}

StatusOr<DateInput> ReadAll(std::string_view type, std::string_view text, const FormatContext& context) {
  DateInput parts;
  const DateWanted wanted = type.starts_with("time ") || type == "time" ? DateWanted::kTime : DateWanted::kDate;
  const DateFault fault = ReadDateTime(text, wanted, context, parts);
  if (fault != DateFault::kNone) return FaultStatus(fault, type, text, parts);
  return parts;
}

Status OutOfRangeInput(std::string_view type, std::string_view text) {
  return Status(Code::kOutOfRange, "22008", std::string(type) + " out of range: \"" + std::string(text) + "\"");
}

int64_t TimestampOf(DateInput::Special special) {
  return special == DateInput::Special::kInfinity        ? kTimestampInfinity
         : special == DateInput::Special::kMinusInfinity ? kTimestampMinusInfinity
                                                         : -kPostgresEpochUnixUs;
}

// The local timestamp of the parts.
StatusOr<int64_t> LocalOf(const DateInput& p, std::string_view text) {
  CivilTime c;
  c.year = p.year;
  c.month = int(p.month);
  c.day = int(p.day);
  int64_t timestamp = 0;
  if (!TimestampFromCivil(c, timestamp) || __builtin_add_overflow(timestamp, p.TimeOfDay(), &timestamp)) {
    return OutOfRangeInput("timestamp", text);
  }
  return timestamp;
}

// The zone's at a local time, seconds east.
int32_t OffsetOf(int64_t local, const TimeZone& zone) {
  const auto utc = UtcFromLocal(local, zone);
  return utc.ok() ? int32_t((local - *utc) / kMicrosPerSecond) : 0;
}

}  // namespace

StatusOr<int64_t> ParseDate(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const DateInput p, ReadAll("date", text, context));
  if (p.special == DateInput::Special::kInfinity) return kDateInfinity;
  if (p.special == DateInput::Special::kMinusInfinity) return kDateMinusInfinity;
  if (p.special == DateInput::Special::kEpoch) return DaysFromCivil(1970, 1, 1);
  const int64_t date = DaysFromCivil(p.year, int(p.month), int(p.day));
  if (date < kDateMin || date >= kDateEnd) return OutOfRangeInput("date", text);
  return date;
}

StatusOr<int64_t> ParseTime(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const DateInput p, ReadAll("time", text, context));
  return p.TimeOfDay();
}

ZonedTime ZonedTimeToday(int64_t time, const FormatContext& context) {
  const auto now = LocalFromUtc(context.transaction_time, *context.time_zone);
  const int64_t local = DateFromTimestamp(now.ok() ? *now : 0) * kMicrosPerDay + time;
  return {time, OffsetOf(local, *context.time_zone)};
}

StatusOr<ZonedTime> ParseZonedTime(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const DateInput p, ReadAll("time with time zone", text, context));
  if (p.zone == nullptr && p.offset) return ZonedTime{p.TimeOfDay(), *p.offset};
  if (!p.has_date && p.zone == nullptr) return ZonedTimeToday(p.TimeOfDay(), context);
  int64_t local = 0;
  if (p.has_date) {
    ASSIGN_OR_RETURN(local, LocalOf(p, text));
  } else if (p.is_abbreviation) {
    ASSIGN_OR_RETURN(const int64_t now, LocalFromUtc(context.transaction_time, *context.time_zone));
    local = DateFromTimestamp(now) * kMicrosPerDay + p.TimeOfDay();
  }
  return ZonedTime{p.TimeOfDay(), OffsetOf(local, p.zone ? *p.zone : *context.time_zone)};
}

StatusOr<int64_t> ParseTimestamp(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const DateInput p, ReadAll("timestamp", text, context));
  if (p.special != DateInput::Special::kNone) return TimestampOf(p.special);
  ASSIGN_OR_RETURN(const int64_t local, LocalOf(p, text));
  if (!IsTimestampInRange(local)) return OutOfRangeInput("timestamp", text);
  return local;
}

StatusOr<int64_t> ParseTimestamptz(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const DateInput p, ReadAll("timestamp with time zone", text, context));
  if (p.special != DateInput::Special::kNone) return TimestampOf(p.special);
  ASSIGN_OR_RETURN(const int64_t local, LocalOf(p, text));
  int64_t utc = 0;
  if (p.zone != nullptr || !p.offset) {
    const auto found = UtcFromLocal(local, p.zone ? *p.zone : *context.time_zone);
    if (!found.ok()) return OutOfRangeInput("timestamp", text);
    utc = *found;
  } else if (__builtin_sub_overflow(local, *p.offset * kMicrosPerSecond, &utc)) {
    return OutOfRangeInput("timestamp", text);
  }
  if (!IsTimestampInRange(utc)) return OutOfRangeInput("timestamp", text);
  return utc;
}

}  // namespace orrery::sql
