#include "sql/exec/columnar/time_kernels.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <string>
#include <string_view>

namespace orrery::sql::columnar {
namespace {

constexpr int64_t kSecondMicros = 1'000'000;
constexpr int64_t kMinuteMicros = 60 * kSecondMicros;
constexpr int64_t kHourMicros = 60 * kMinuteMicros;
constexpr int64_t kDayMicros = 24 * kHourMicros;
constexpr int64_t kSecondsBefore2000 = 946'684'800;
constexpr int64_t kOrdinaryDays = 365'000;
// A multiple of 400 years, and so of a week. Adding it makes ordinary times positive.
constexpr int64_t kShiftDays = int64_t{5} * 146'097;

// Rounds down.
template <int64_t kUnit>
int64_t UnitsIn(int64_t micros) {
  return int64_t(uint64_t(micros + kShiftDays * kDayMicros) / kUnit) - kShiftDays * (kDayMicros / kUnit);
}

struct CalendarDay {
  int64_t year = 0;
  int64_t month = 0;
  int64_t day = 0;
};

// Years are counted from March, so that the leap day comes last. The year 0 begins 60 days after the shifted day 0.
CalendarDay CalendarDayOf(int64_t date) {
  const auto quarters = 4 * uint32_t(date + kShiftDays - 60) + 3;
  const uint32_t in_century = quarters % 146'097 | 3;
  const uint32_t day_of_year = in_century % 1461 / 4;
  const uint32_t month = (5 * day_of_year + 2) / 153;
  const uint32_t is_next_year = month >= 10 ? 1 : 0;
  return {quarters / 146'097 * 100 + in_century / 1461 + is_next_year, month + 3 - 12 * is_next_year,
          day_of_year - (153 * month + 2) / 5 + 1};
}

int64_t FirstOfMonth(int64_t year, int64_t month) {
  const auto years = uint32_t(month <= 2 ? year - 1 : year);
  const auto months = uint32_t(month <= 2 ? month + 9 : month - 3);
  return int64_t{365 * years + years / 4 - years / 100 + years / 400 + (153 * months + 2) / 5} + 60 - kShiftDays;
}

int64_t DaysSinceMonday(int64_t date) { return (date + kShiftDays + 5) % 7; }

template <class Compute>
std::shared_ptr<Vector> MapTimes(const Vector& times, const Compute& compute) {
  auto out = NewVector(Form::kInt, times.size());
  out->tags = times.tags;
  const int64_t* const in = times.words.data();
  const std::span<int64_t> words = out->words;
  if (times.tags.empty()) {
    for (size_t i = 0; i < words.size(); ++i) words[i] = compute(in[i]);
  } else {
    for (size_t i = 0; i < words.size(); ++i) words[i] = compute(times.IsNull(i) ? 0 : in[i]);
  }
  return out;
}

bool AreOrdinaryTimes(const VectorPtr& times, Oid type) {
  if (!times || times->form != Form::kInt) return false;
  if (type != oid::kDate && type != oid::kTimestamp && type != oid::kTimestamptz) return false;
  const int64_t limit = type == oid::kDate ? kOrdinaryDays : kOrdinaryDays * kDayMicros;
  const auto [min, max] = BoundsOf(*times);
  return min >= -limit && max <= limit;
}

VectorPtr LocalTimes(const VectorPtr& times, Oid type, ZoneOffsets& offsets) {
  if (type != oid::kTimestamptz) return times;
  return MapTimes(*times, [&](int64_t utc) { return utc + offsets.AtInstant(utc); });
}

VectorPtr LocalDates(const VectorPtr& times, Oid type, ZoneOffsets& offsets) {
  if (type == oid::kDate) return times;
  return MapTimes(*LocalTimes(times, type, offsets), [](int64_t local) { return UnitsIn<kDayMicros>(local); });
}

VectorPtr Midnights(const Vector& dates, Oid type, ZoneOffsets& offsets) {
  if (type == oid::kTimestamp) return MapTimes(dates, [](int64_t date) { return date * kDayMicros; });
  return MapTimes(dates, [&](int64_t date) { return date * kDayMicros - offsets.AtLocalMidnight(date); });
}

template <int64_t kUnit>
VectorPtr TruncateClock(const Vector& times, Oid type, ZoneOffsets& offsets) {
  return MapTimes(times, [&](int64_t time) {
    const int64_t offset = type == oid::kTimestamptz ? offsets.AtInstant(time) : 0;
    return UnitsIn<kUnit>(time + offset) * kUnit - offset;
  });
}

VectorPtr TruncateTimes(std::string_view unit, const VectorPtr& times, Oid type, ZoneOffsets& offsets) {
  if (unit == "second") return TruncateClock<kSecondMicros>(*times, type, offsets);
  if (unit == "minute") return TruncateClock<kMinuteMicros>(*times, type, offsets);
  if (unit == "hour") return TruncateClock<kHourMicros>(*times, type, offsets);
  VectorPtr dates = LocalDates(times, type, offsets);
  if (unit == "week") {
    dates = MapTimes(*dates, [](int64_t date) { return date - DaysSinceMonday(date); });
  } else if (unit == "month") {
    dates = MapTimes(*dates, [](int64_t date) { return date - CalendarDayOf(date).day + 1; });
  } else if (unit == "quarter") {
    dates = MapTimes(*dates, [](int64_t date) {
      const CalendarDay day = CalendarDayOf(date);
      return FirstOfMonth(day.year, day.month - (day.month - 1) % 3);
    });
  } else if (unit == "year") {
    dates = MapTimes(*dates, [](int64_t date) { return FirstOfMonth(CalendarDayOf(date).year, 1); });
  } else if (unit != "day") {
    return nullptr;
  }
  return Midnights(*dates, type, offsets);
}

std::shared_ptr<Vector> DateField(std::string_view unit, const Vector& dates) {
  if (unit == "year") return MapTimes(dates, [](int64_t date) { return CalendarDayOf(date).year; });
  if (unit == "quarter") return MapTimes(dates, [](int64_t date) { return (CalendarDayOf(date).month + 2) / 3; });
  if (unit == "month") return MapTimes(dates, [](int64_t date) { return CalendarDayOf(date).month; });
  if (unit == "day") return MapTimes(dates, [](int64_t date) { return CalendarDayOf(date).day; });
  if (unit == "dow") return MapTimes(dates, [](int64_t date) { return DaysSinceMonday(date + 1); });
  if (unit == "isodow") return MapTimes(dates, [](int64_t date) { return DaysSinceMonday(date) + 1; });
  if (unit == "doy")
    return MapTimes(dates, [](int64_t date) { return date - FirstOfMonth(CalendarDayOf(date).year, 1) + 1; });
  if (unit != "week") return nullptr;
  return MapTimes(dates, [](int64_t date) {
    const int64_t thursday = date - DaysSinceMonday(date) + 3;
    return (thursday - FirstOfMonth(CalendarDayOf(thursday).year, 1)) / 7 + 1;
  });
}

VectorPtr ExtractField(std::string_view unit, const VectorPtr& times, const Expr& e, ZoneOffsets& offsets) {
  const Oid type = e.function->arguments[1];
  const bool is_float = e.function->result == oid::kFloat8;
  std::shared_ptr<Vector> out;
  if (type != oid::kDate && unit == "hour") {
    out = MapTimes(*LocalTimes(times, type, offsets),
                   [](int64_t local) { return UnitsIn<kHourMicros>(local) - 24 * UnitsIn<kDayMicros>(local); });
  } else if (type != oid::kDate && unit == "minute") {
    out = MapTimes(*LocalTimes(times, type, offsets),
                   [](int64_t local) { return UnitsIn<kMinuteMicros>(local) - 60 * UnitsIn<kHourMicros>(local); });
  } else if (type != oid::kDate && unit == "epoch" && !is_float) {
    out = MapTimes(*times, [](int64_t time) { return time + kSecondsBefore2000 * kSecondMicros; });
    out->scale = 6;
  } else {
    out = DateField(unit, *LocalDates(times, type, offsets));
  }
  if (!out) return nullptr;
  out->form = is_float ? Form::kFloat : Form::kDecimal;
  if (is_float)
    for (int64_t& word : out->words) word = std::bit_cast<int64_t>(double(word));
  return out;
}

VectorPtr CastTimes(const CastPath& cast, const VectorPtr& times, ZoneOffsets& offsets) {
  const Oid target = cast.target.oid;
  const bool is_timestamp = target == oid::kTimestamp || target == oid::kTimestamptz;
  if (cast.target.typmod != -1 || (!is_timestamp && target != oid::kDate) || !AreOrdinaryTimes(times, cast.source))
    return nullptr;
  if (target == oid::kDate) return LocalDates(times, cast.source, offsets);
  if (cast.source == oid::kDate) return Midnights(*times, target, offsets);
  return target == oid::kTimestamp ? LocalTimes(times, cast.source, offsets) : nullptr;
}

// Months, and days in a time zone, have no fixed length.
VectorPtr ShiftTimes(const Expr& e, const VectorPtr& times) {
  const Oid type = e.op->left;
  const Interval shift = e.args[1]->value.as_interval();
  if ((e.op->name != "+" && e.op->name != "-") || shift.months != 0 || (type == oid::kTimestamptz && shift.days != 0) ||
      std::abs(int64_t{shift.days}) > kOrdinaryDays || std::abs(shift.micros / kDayMicros) > kOrdinaryDays ||
      !AreOrdinaryTimes(times, type))
    return nullptr;
  const int64_t micros = (e.op->name == "+" ? 1 : -1) * (shift.days * kDayMicros + shift.micros);
  const int64_t unit = type == oid::kDate ? kDayMicros : 1;
  return MapTimes(*times, [=](int64_t time) { return time * unit + micros; });
}

}  // namespace

ZoneOffsets::Day& ZoneOffsets::SlotOf(std::vector<Day>& days, int64_t day) {
  constexpr size_t kDays = 4096;
  if (days.empty()) days.resize(kDays);
  return days[size_t(day) % kDays];
}

// Like PostgreSQL, this assumes that a zone does not change its offset twice within a day.
int64_t ZoneOffsets::AtInstant(int64_t utc) {
  const auto seconds_at = [this](int64_t micros) {
    return zone_.AtInstant(UnitsIn<kSecondMicros>(micros) + kSecondsBefore2000).offset_seconds;
  };
  const int64_t day = UnitsIn<kDayMicros>(utc);
  Day& known = SlotOf(instants_, day);
  if (known.day != day) [[unlikely]] {
    const int32_t seconds = seconds_at(day * kDayMicros);
    known = {int32_t(day), seconds, seconds == seconds_at((day + 1) * kDayMicros - 1)};
  }
  return (known.is_constant ? known.seconds : seconds_at(utc)) * kSecondMicros;
}

int64_t ZoneOffsets::AtLocalMidnight(int64_t day) {
  Day& known = SlotOf(midnights_, day);
  if (known.day != day) [[unlikely]]
    known = {int32_t(day), zone_.OffsetOfLocal(day * (kDayMicros / kSecondMicros) + kSecondsBefore2000)};
  return known.seconds * kSecondMicros;
}

VectorPtr TryTimeKernel(const Expr& e, std::span<const VectorPtr> args, ZoneOffsets& offsets) {
  if (e.kind == Expr::Kind::kCast) return CastTimes(*e.cast, args[0], offsets);
  if (e.kind != Expr::Kind::kFunction || args.size() != 2 || e.function->oid >= kFirstUserOid) return nullptr;
  const auto is_constant = [&](size_t arg, Datum::Kind kind) {
    return e.args[arg]->kind == Expr::Kind::kConstant && e.args[arg]->value.kind() == kind;
  };
  if (e.op != nullptr) return is_constant(1, Datum::Kind::kInterval) ? ShiftTimes(e, args[0]) : nullptr;
  const bool truncates = e.function->name == "date_trunc";
  if ((!truncates && e.function->name != "extract" && e.function->name != "date_part") ||
      !is_constant(0, Datum::Kind::kBytes) || !AreOrdinaryTimes(args[1], e.function->arguments[1]))
    return nullptr;
  std::string unit(e.args[0]->value.as_bytes());
  for (char& c : unit) c = c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c;
  return truncates ? TruncateTimes(unit, args[1], e.function->arguments[1], offsets)
                   : ExtractField(unit, args[1], e, offsets);
}

}  // namespace orrery::sql::columnar
