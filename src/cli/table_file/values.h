// Numbers, dates and times as people write them, and the same in SQL's spelling. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace orrery::cli {

enum class DecimalMark : uint8_t { kPoint, kComma };
// "1,234.50" under kPoint and "1.234,50" under kComma are 1234.50; blanks and apostrophes may part thousands, too.
// Nothing for a text that is no number so, and for one with leading zeros: that is a name, like 007.
std::optional<std::string> ReadNumber(std::string_view text, DecimalMark mark);

// The magnitude of a number in SQL's spelling: `significant`, without zeros at its ends, times 10 to the `exponent`.
struct Digits {
  std::string significant;  // empty for 0
  int exponent = 0;
  // Whether `value` has these digits when it is printed with as many.
  bool Equal(double value) const;
};
std::optional<Digits> DigitsOf(std::string_view number);

// Of 3/4/2024 and 3.4.2024. After a year that stands first comes the month.
enum class DateOrder : uint8_t { kDayFirst, kMonthFirst };
// How years of two digits are read.
struct ShortYears {
  bool come_first = false;  // 24-12-30 is in 2024
  int last = 2069;          // the latest year that two digits stand for; the default is PostgreSQL's
};
struct Moment {
  enum class Kind : uint8_t { kDate, kTime, kTimestamp, kTimestampWithZone };
  Kind kind = Kind::kDate;
  std::string text;  // 2024-04-03 17:05:00
};
std::optional<Moment> ReadMoment(std::string_view text, DateOrder order, ShortYears years = {});
// The text with the date at its beginning in SQL's spelling, whatever follows it: "3/4/2024 17:05 CET".
std::optional<std::string> WithIsoDate(std::string_view text, DateOrder order, ShortYears years = {});

// Nothing for what is neither "true" nor "false", in whatever case.
std::optional<bool> ReadTruth(std::string_view text);

// Whether the text is a number, a date, a time or a truth value under any convention.
bool IsValue(std::string_view text);

// Without the blanks around it; those that do not break lines count, too.
std::string_view Trimmed(std::string_view text);

}  // namespace orrery::cli
