#include "sql/types/datetime/cron_schedule.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "sql/types/datetime/datetime.h"

namespace orrery::sql {
namespace {

struct CronField {
  int min, max;
  std::string_view names = {};  // three letters for each value
};
constexpr std::array<CronField, 5> kCronFields = {
    {{0, 59}, {0, 23}, {1, 31}, {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"}, {0, 7, "sunmontuewedthufrisat"}}};
constexpr size_t kCronMinute = 0, kCronHour = 1, kCronDay = 2, kCronMonth = 3, kCronWeekday = 4;
constexpr uint64_t kLastDayBit = 1;  // there is no day 0

std::optional<int> CronNumber(std::string_view text, const CronField& field) {
  const size_t name = text.size() == 3 ? field.names.find(text) : std::string_view::npos;
  if (name != std::string_view::npos && name % 3 == 0) return field.min + int(name / 3);
  int number = -1;
  const bool is_whole = std::from_chars(text.begin(), text.end(), number).ptr == text.end();
  return is_whole && number >= field.min && number <= field.max ? std::optional(number) : std::nullopt;
}

// A bit for each value of a list such as "1-10/2,30"; 0 if it is invalid.
uint64_t CronValues(const std::string& list, size_t position) {
  const CronField& field = kCronFields[position];
  uint64_t bits = 0;
  for (const std::string& item : std::vector<std::string>(absl::StrSplit(list, ','))) {
    if (item == "$" && position == kCronDay) {
      bits |= kLastDayBit;
      continue;
    }
    const size_t slash = item.find('/');
    const std::string range = item.substr(0, slash);
    const size_t dash = range.find('-');
    const auto first = range == "*" ? field.min : CronNumber(range.substr(0, dash), field);
    const auto last = range == "*" ? field.max : CronNumber(range.substr(dash + 1), field);
    const auto step = slash == std::string::npos ? 1 : CronNumber(item.substr(slash + 1), {1, 1000});
    if (!first || !last || !step || (slash != std::string::npos && range != "*" && dash == std::string::npos)) return 0;
    for (int value = *first; value <= *last; value += *step) bits |= uint64_t{1} << value;
  }
  return position == kCronWeekday ? bits | bits >> 7 : bits;  // Sunday is 0 or 7
}

std::vector<std::string> CronWords(std::string_view schedule) {
  constexpr std::pair<std::string_view, const char*> kWords[] = {
      {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"}, {"@weekly", "0 0 * * 0"},
      {"@daily", "0 0 * * *"},  {"@midnight", "0 0 * * *"}, {"@hourly", "0 * * * *"}};
  std::string text = absl::AsciiStrToLower(absl::StripAsciiWhitespace(std::string(schedule)));
  for (const auto& [word, fields] : kWords)
    if (text == word) text = fields;
  return absl::StrSplit(text, absl::ByAnyChar(" \t"), absl::SkipEmpty());
}

struct CronTable {
  std::array<uint64_t, kCronFields.size()> values{};
  bool needs_both_days = false;  // if both the day and the weekday are restricted, either is enough

  bool Has(size_t position, int value) const { return (values[position] >> value & 1) != 0; }
  bool HasDay(int64_t days) const {
    CivilTime date;
    CivilFromDays(days, date);
    const bool by_day = Has(kCronDay, date.day) || (Has(kCronDay, 0) && date.day == DaysInMonth(date.year, date.month));
    const bool by_weekday = Has(kCronWeekday, DayOfWeek(days));
    return Has(kCronMonth, date.month) && (needs_both_days ? by_day && by_weekday : by_day || by_weekday);
  }
};

}  // namespace

StatusOr<std::optional<TimestampUs>> NextCronTime(std::string_view schedule, TimestampUs after) {
  constexpr int64_t kDaysSearched = int64_t{41} * 366;  // February 29 can take 40 years to fall on a given weekday
  constexpr int kMinutesPerDay = 24 * 60;
  const Status invalid = Status(Code::kInvalidArgument, "22023", "invalid schedule: " + std::string(schedule))
                             .WithHint("Use five fields, such as '0 3 * * *', or '1 second' to '59 seconds'.");
  if (after < 0 || after > 2'000'000 * kMicrosPerDay)
    return Status(Code::kOutOfRange, "22008", "timestamp out of range for a schedule");
  const std::vector<std::string> words = CronWords(schedule);
  if (words.size() == 1 && (words[0] == "@reboot" || words[0] == "@restart"))
    return UnsupportedError("the schedule " + words[0]);
  if (words.size() == 2 && (words[1] == "second" || words[1] == "seconds")) {
    const std::optional<int> seconds = CronNumber(words[0], {1, 59});
    if (!seconds) return invalid;
    return std::optional(after - after % kMicrosPerSecond + *seconds * kMicrosPerSecond);
  }
  if (words.size() != kCronFields.size()) return invalid;
  CronTable table{.needs_both_days = words[kCronDay][0] == '*' || words[kCronWeekday][0] == '*'};
  for (size_t i = 0; i < words.size(); ++i) table.values[i] = CronValues(words[i], i);
  if (std::ranges::count(table.values, 0U) > 0) return invalid;
  const int64_t today = after / kMicrosPerDay;
  for (int64_t day = today; day < today + kDaysSearched; ++day) {
    if (!table.HasDay(day)) continue;
    for (int minute = 0; minute < kMinutesPerDay; ++minute) {
      const TimestampUs time = day * kMicrosPerDay + minute * kMicrosPerMinute;
      if (time > after && table.Has(kCronHour, minute / 60) && table.Has(kCronMinute, minute % 60))
        return std::optional(time);
    }
  }
  return std::optional<TimestampUs>();
}

}  // namespace orrery::sql
