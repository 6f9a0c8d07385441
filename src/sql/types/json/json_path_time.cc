#include "sql/types/json/json_path_time.h"

#include <algorithm>
#include <array>

#include "orrery/sql/types/text_io.h"
#include "sql/types/datetime/date_picture.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/timetz.h"

namespace orrery::sql {
namespace {

class PathTimeReader {
 public:
  explicit PathTimeReader(std::string_view text) : text_(text) {}

  std::optional<PathTime> Read() {
    PathTime out;
    const bool has_date = text_.size() > 4 && text_.find('-') != std::string_view::npos && text_.find('-') <= 4;
    if (has_date) {
      if (!Date()) return std::nullopt;
      out.type = oid::kDate;
      out.value = DaysFromCivil(civil_.year, civil_.month, civil_.day);
      if (text_.empty()) return out;
      if (text_[0] != ' ' && text_[0] != 'T') return std::nullopt;
      text_.remove_prefix(1);
    }
    if (!Time()) return std::nullopt;
    const bool has_zone = !text_.empty();
    if (has_zone && !Zone(out.zone)) return std::nullopt;
    if (!has_date) {
      out.type = has_zone ? oid::kTimetz : oid::kTime;
      out.value = TimeOfDay(civil_);
      return out;
    }
    out.type = has_zone ? oid::kTimestamptz : oid::kTimestamp;
    if (!TimestampFromCivil(civil_, out.value) || !IsTimestampInRange(out.value)) return std::nullopt;
    out.value -= int64_t(out.zone) * kMicrosPerSecond;
    return out;
  }

 private:
  bool Number(size_t digits_max, int64_t max, int64_t& value) {
    size_t digits = 0;
    for (value = 0; digits < digits_max && digits < text_.size() && text_[digits] >= '0' && text_[digits] <= '9';) {
      value = value * 10 + (text_[digits++] - '0');
    }
    text_.remove_prefix(digits);
    return digits > 0 && value <= max;
  }
  bool Sign(char c) {
    if (text_.empty() || text_[0] != c) return false;
    text_.remove_prefix(1);
    return true;
  }
  bool Date() {
    int64_t month = 0, day = 0;
    if (!Number(4, 9999, civil_.year) || !Sign('-') || !Number(2, 12, month) || !Sign('-') || !Number(2, 31, day)) {
      return false;
    }
    civil_.month = int(month);
    civil_.day = int(day);
    return civil_.year > 0 && month > 0 && day > 0 && day <= DaysInMonth(civil_.year, civil_.month);
  }
  bool Time() {
    int64_t hour = 0, minute = 0, second = 0;
    if (!Number(2, 23, hour) || !Sign(':') || !Number(2, 59, minute) || !Sign(':') || !Number(2, 59, second))
      return false;
    civil_.hour = int(hour);
    civil_.minute = int(minute);
    civil_.second = int(second);
    if (!Sign('.')) return true;
    constexpr size_t kDigitsMax = 6;
    const size_t before = text_.size();
    int64_t micros = 0;
    if (!Number(kDigitsMax, kMicrosPerSecond, micros)) return false;
    for (size_t digits = before - text_.size(); digits < kDigitsMax; ++digits) micros *= 10;
    civil_.micros = int(micros);
    return true;
  }
  bool Zone(int32_t& seconds) {
    if (text_[0] != '+' && text_[0] != '-') return false;
    const int sign = text_[0] == '-' ? -1 : 1;
    text_.remove_prefix(1);
    int64_t hours = 0, minutes = 0;
    if (!Number(2, 15, hours) || (Sign(':') && !Number(2, 59, minutes)) || !text_.empty()) return false;
    seconds = int32_t(sign * (hours * 3600 + minutes * 60));
    return true;
  }

  std::string_view text_;
  CivilTime civil_;
};

std::string ZoneText(int32_t seconds) {
  const int32_t minutes = (seconds < 0 ? -seconds : seconds) / 60;
  std::string out = seconds < 0 ? "-" : "+";
  for (const int32_t part : {minutes / 60, minutes % 60}) {
    if (out.size() > 1) out += ':';
    out += char('0' + part / 10);
    out += char('0' + part % 10);
  }
  return out;
}

bool IsTimeOfDay(Oid type) { return type == oid::kTime || type == oid::kTimetz; }
bool HasZone(Oid type) { return type == oid::kTimetz || type == oid::kTimestamptz; }

std::string_view CastName(Oid type) {
  switch (type) {
    case oid::kDate: return "date";
    case oid::kTime: return "time";
    case oid::kTimetz: return "timetz";
    case oid::kTimestamp: return "timestamp";
    default: return "timestamptz";
  }
}

Status NeedsTimeZone(const PathTime& time, Oid target) {
  return Status(Code::kUnimplemented, "0A000",
                "cannot convert value from " + std::string(CastName(time.type)) + " to " +
                    std::string(CastName(target)) + " without time zone usage")
      .WithHint("Use *_tz() function for time zone support.");
}

// Precondition: the types differ, and a time of day is converted only to another.
StatusOr<PathTime> CastPathTime(const FormatContext& format, const PathTime& time, Oid target) {
  const TimeZone& zone = *format.time_zone;
  if (IsTimeOfDay(time.type))
    return PathTime{target, time.value, target == oid::kTimetz ? OffsetAt(format.transaction_time, zone) : 0};
  ASSIGN_OR_RETURN(const int64_t local, time.type == oid::kDate        ? TimestampFromDate(time.value)
                                        : time.type == oid::kTimestamp ? StatusOr<int64_t>(time.value)
                                                                       : LocalFromUtc(time.value, zone));
  if (target == oid::kDate) return PathTime{target, DateFromTimestamp(local)};
  if (target == oid::kTimestamp) return PathTime{target, local};
  if (IsTimeOfDay(target))
    return PathTime{target, TimeOfDay(CivilFromTimestamp(local)), HasZone(target) ? OffsetAt(time.value, zone) : 0};
  ASSIGN_OR_RETURN(const int64_t utc, UtcFromLocal(local, zone));
  return PathTime{target, utc, OffsetAt(utc, zone)};
}

StatusOr<Oid> TypeOfPicture(const DatePicture& picture) {
  using enum DateField;
  bool has_date = false, has_time = false, has_zone = false;
  for (const DateNode& node : picture) {
    if (node.keyword == nullptr || node.keyword->field == kFixed) continue;
    const DateField field = node.keyword->field;
    if (field >= kZoneName && field <= kZoneOffset) has_zone = true;
    else if (field == kHalfDay || field == kHalfDayDotted || (field >= kHour12 && field <= kSecondsOfDay))
      has_time = true;
    else has_date = true;
  }
  if (has_date && has_time) return has_zone ? oid::kTimestamptz : oid::kTimestamp;
  if (has_time) return has_zone ? oid::kTimetz : oid::kTime;
  if (has_date && !has_zone) return oid::kDate;
  return Status(Code::kInvalidArgument, "22007",
                has_date ? "datetime format is zoned but not timed" : "datetime format is not dated and not timed");
}

}  // namespace

std::optional<PathTime> ParsePathTime(std::string_view text) { return PathTimeReader(text).Read(); }

Status CheckPathTimeTemplate(std::string_view format) {
  for (const DateNode& node : ParseDatePicture(format)) {
    if (node.keyword == nullptr && !node.is_quoted && node.text.find_first_of("-./,':; ") != 0)
      return {Code::kInvalidArgument, "22007", "invalid datetime format separator: \"" + std::string(node.text) + "\""};
  }
  return OkStatus();
}

StatusOr<PathTime> ParsePathTime(std::string_view text, std::string_view format) {
  const DatePicture picture = ParseDatePicture(format);
  ASSIGN_OR_RETURN(const ReadDate read, ReadByStrictPicture(picture, text));
  PathTime out{.zone = read.offset_seconds.value_or(0)};
  ASSIGN_OR_RETURN(out.type, TypeOfPicture(picture));
  const int32_t digits = read.fraction_digits > 0 ? read.fraction_digits : -1;
  if (out.type == oid::kDate) {
    out.value = DaysFromCivil(read.civil.year, read.civil.month, read.civil.day);
    if (out.value < kDateMin || out.value >= kDateEnd) return DateOutOfRange();
  } else if (IsTimeOfDay(out.type)) {
    out.value = RoundTime(TimeOfDay(read.civil), digits);
  } else {
    if (!TimestampFromCivil(read.civil, out.value) || !IsTimestampInRange(out.value)) return TimestampOutOfRange();
    ASSIGN_OR_RETURN(out.value, RoundTimestamp(out.value - int64_t(out.zone) * kMicrosPerSecond, digits));
  }
  return out;
}

std::string PathTimeText(const PathTime& time) {
  std::string out;
  const FormatContext iso;
  switch (time.type) {
    case oid::kDate: AppendDate(time.value, iso, out); return out;
    case oid::kTime: AppendTime(time.value, out); return out;
    case oid::kTimetz: AppendTime(time.value, out); return out + ZoneText(time.zone);
    default: break;
  }
  if (!IsFiniteTimestamp(time.value)) return time.value > 0 ? "infinity" : "-infinity";
  AppendTimestamp(time.value + int64_t(time.zone) * kMicrosPerSecond, iso, out);
  if (const size_t blank = out.find(' '); blank != std::string::npos) out[blank] = 'T';
  return time.type == oid::kTimestamptz ? out + ZoneText(time.zone) : out;
}

bool HasZoneField(std::string_view format) {
  const StatusOr<Oid> type = TypeOfPicture(ParseDatePicture(format));
  return type.ok() && HasZone(*type);
}

std::optional<PathTime> PathTimeOfValue(Oid type, const Datum& value, const FormatContext& format) {
  if (type == oid::kTimetz) return PathTime{type, ZonedTime::Of(value).time, ZonedTime::Of(value).offset};
  if (type == oid::kDate || type == oid::kTime || type == oid::kTimestamp) return PathTime{type, value.as_int()};
  if (type != oid::kTimestamptz) return std::nullopt;
  return PathTime{type, value.as_int(),
                  IsFiniteTimestamp(value.as_int()) ? OffsetAt(value.as_int(), *format.time_zone) : 0};
}

std::string PathTimeAsSqlText(const PathTime& time, const FormatContext& format) {
  const Datum value = time.type == oid::kTimetz ? ZonedTime{time.value, time.zone}.ToDatum() : Datum::Int(time.value);
  return FormatText(time.type, value, format);
}

StatusOr<std::optional<PathTime>> ConvertPathTime(const EvalContext& context, bool uses_zones, PathTime time,
                                                  Type target) {
  constexpr int32_t kDigitsMax = 6;
  const bool lacks_part = IsTimeOfDay(target.oid) ? time.type == oid::kDate : IsTimeOfDay(time.type);
  if (lacks_part || (target.oid == oid::kTimetz && time.type == oid::kTimestamp)) return std::optional<PathTime>();
  if (HasZone(time.type) != HasZone(target.oid) && !uses_zones) return NeedsTimeZone(time, target.oid);
  if (time.type != target.oid) {
    ASSIGN_OR_RETURN(time, CastPathTime(context.format, time, target.oid));
  }
  const int32_t digits = std::min(target.typmod, kDigitsMax);
  ASSIGN_OR_RETURN(time.value, IsTimeOfDay(time.type) ? StatusOr<int64_t>(RoundTime(time.value, digits))
                                                      : RoundTimestamp(time.value, digits));
  return std::optional(time);
}

std::string_view PathTimeType(Oid type) {
  switch (type) {
    case oid::kDate: return "date";
    case oid::kTime: return "time without time zone";
    case oid::kTimetz: return "time with time zone";
    case oid::kTimestamp: return "timestamp without time zone";
    default: return "timestamp with time zone";
  }
}

StatusOr<std::optional<std::strong_ordering>> ComparePathTimes(const EvalContext& context, bool uses_zones,
                                                               const PathTime& a, const PathTime& b) {
  using Order = std::optional<std::strong_ordering>;
  if (IsTimeOfDay(a.type) != IsTimeOfDay(b.type)) return Order();
  if (a.type != b.type && HasZone(a.type) != HasZone(b.type) && !uses_zones) {
    return HasZone(a.type) ? NeedsTimeZone(b, a.type) : NeedsTimeZone(a, b.type);
  }
  const bool zoned = HasZone(a.type) || HasZone(b.type);
  std::array<int64_t, 2> values{};
  std::array<int32_t, 2> zones{};
  for (size_t i = 0; i < 2; ++i) {
    const PathTime& time = i == 0 ? a : b;
    values[i] = time.value;
    zones[i] = time.zone;
    if (time.type == oid::kDate && a.type != b.type) {
      ASSIGN_OR_RETURN(values[i], TimestampFromDate(time.value));
    }
    if (!zoned || time.type == oid::kTimestamptz) continue;
    if (IsTimeOfDay(time.type)) {
      if (time.type == oid::kTime) zones[i] = OffsetAt(context.format.transaction_time, *context.format.time_zone);
      values[i] -= int64_t(zones[i]) * kMicrosPerSecond;
    } else {
      ASSIGN_OR_RETURN(values[i], UtcFromLocal(values[i], *context.format.time_zone));
    }
  }
  if (values[0] != values[1] || !IsTimeOfDay(a.type)) return Order(values[0] <=> values[1]);
  return Order(zones[1] <=> zones[0]);  // PostgreSQL's zones count to the west
}

}  // namespace orrery::sql
