// Text output of intervals in each IntervalStyle.
#include <cstdlib>

#include "orrery/sql/types/infinite_interval.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/datetime_digits.h"

namespace orrery::sql {
namespace {

struct IntervalParts {
  explicit IntervalParts(const Interval& i)
      : years(i.months / 12), months(i.months % 12), days(i.days), is_time_negative(i.micros < 0) {
    const uint64_t magnitude = i.micros < 0 ? 0 - uint64_t(i.micros) : uint64_t(i.micros);
    hours = int64_t(magnitude / kMicrosPerHour);
    minutes = int64_t(magnitude / kMicrosPerMinute % 60);
    seconds = int64_t(magnitude / kMicrosPerSecond % 60);
    micros = int64_t(magnitude % kMicrosPerSecond);
    has_time = magnitude != 0;
  }
  int64_t years, months, days;
  bool is_time_negative, has_time;
  int64_t hours, minutes, seconds, micros;  // without the sign
};

void AppendClock(const IntervalParts& p, size_t hour_width, std::string& out) {
  AppendDigits(p.hours, hour_width, out);
  out += ':';
  AppendDigits(p.minutes, 2, out);
  out += ':';
  AppendSeconds(p.seconds, p.micros, 2, out);
}

// 1 year 2 mons -3 days +04:05:06
void AppendPostgres(const IntervalParts& p, std::string& out) {
  bool is_first = true;
  bool after_negative = false;
  const auto part = [&](int64_t value, const char* unit) {
    if (value == 0) return;
    if (!is_first) out += ' ';
    if (after_negative && value > 0) out += '+';
    out += std::to_string(value) + " " + unit + (value != 1 ? "s" : "");
    after_negative = value < 0;
    is_first = false;
  };
  part(p.years, "year");
  part(p.months, "mon");
  part(p.days, "day");
  if (!is_first && !p.has_time) return;
  if (!is_first) out += ' ';
  if (p.is_time_negative) {
    out += '-';
  } else if (after_negative) {
    out += '+';
  }
  AppendClock(p, 2, out);
}

// @ 1 year 2 mons -3 days 4 hours 5 mins 6 secs; the first part's sign is "ago" for all.
void AppendVerbose(const IntervalParts& p, std::string& out) {
  bool is_first = true;
  bool is_ago = false;
  out += '@';
  const auto part = [&](int64_t value, const char* unit) {
    if (value == 0) return;
    if (is_first) is_ago = value < 0;
    if (is_ago) value = -value;
    out += " " + std::to_string(value) + " " + unit + (value == 1 ? "" : "s");
    is_first = false;
  };
  const int sign = p.is_time_negative ? -1 : 1;
  part(p.years, "year");
  part(p.months, "mon");
  part(p.days, "day");
  part(sign * p.hours, "hour");
  part(sign * p.minutes, "min");
  if (p.seconds != 0 || p.micros != 0) {
    if (is_first) is_ago = p.is_time_negative;
    out += p.is_time_negative != is_ago ? " -" : " ";
    AppendSeconds(p.seconds, p.micros, 1, out);
    out += p.seconds != 1 || p.micros != 0 ? " secs" : " sec";
    is_first = false;
  }
  if (is_first) out += " 0";
  if (is_ago) out += " ago";
}

// P1Y2M-3DT4H5M6S
void AppendIso(const IntervalParts& p, std::string& out) {
  const size_t begin = out.size();
  out += 'P';
  const auto part = [&](int64_t value, char unit) {
    if (value != 0) out += std::to_string(value) + unit;
  };
  part(p.years, 'Y');
  part(p.months, 'M');
  part(p.days, 'D');
  if (p.has_time) {
    const int sign = p.is_time_negative ? -1 : 1;
    out += 'T';
    part(sign * p.hours, 'H');
    part(sign * p.minutes, 'M');
    if (p.seconds != 0 || p.micros != 0) {
      if (p.is_time_negative) out += '-';
      AppendSeconds(p.seconds, p.micros, 1, out);
      out += 'S';
    }
  }
  if (out.size() == begin + 1) out += "T0S";
}

// 1-2, 3 4:05:06, or all with signs when the standard has no form for it: +1-2 -3 +4:05:06
void AppendStandard(const IntervalParts& p, std::string& out) {
  const bool has_months = p.years != 0 || p.months != 0;
  const bool has_days = p.days != 0 || p.has_time;
  const bool negative_months = p.years < 0 || p.months < 0;
  const bool has_negative = negative_months || p.days < 0 || p.is_time_negative;
  const bool has_positive = p.years > 0 || p.months > 0 || p.days > 0 || (p.has_time && !p.is_time_negative);
  if (!has_months && !has_days) {
    out += '0';
    return;
  }
  const std::string months = std::to_string(std::abs(p.years)) + "-" + std::to_string(std::abs(p.months));
  const std::string days = std::to_string(std::abs(p.days)) + " ";
  if ((has_negative && has_positive) || (has_months && has_days)) {
    const auto sign = [](bool is_negative) { return is_negative ? "-" : "+"; };
    out += sign(negative_months) + months + " " + sign(p.days < 0) + days + sign(p.is_time_negative);
    AppendClock(p, 1, out);
    return;
  }
  if (has_negative) out += '-';
  if (has_months) {
    out += months;
    return;
  }
  if (p.days != 0) out += days;
  AppendClock(p, 1, out);
}

}  // namespace

void AppendInterval(const Interval& interval, IntervalStyle style, std::string& out) {
  if (const int sign = InfinityOf(interval); sign != 0) {
    out += sign > 0 ? "infinity" : "-infinity";
    return;
  }
  const IntervalParts parts(interval);
  switch (style) {
    case IntervalStyle::kPostgres: return AppendPostgres(parts, out);
    case IntervalStyle::kPostgresVerbose: return AppendVerbose(parts, out);
    case IntervalStyle::kSqlStandard: return AppendStandard(parts, out);
    case IntervalStyle::kIso8601: return AppendIso(parts, out);
  }
}

}  // namespace orrery::sql
