// Dates, times and intervals as text are read in two steps: first into fields by their outer form alone, then
// field by field. PostgreSQL documentation, section B.1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::sql {

struct DateTimeField {
  enum class Kind : uint8_t {
    kNumber,   // digits, perhaps with a fraction
    kDate,     // digits or letters with '-', '/' or '.' between them; also names of zones
    kTime,     // digits with ':'
    kSigned,   // a sign and a digit: an offset from UTC, or a number of an interval
    kWord,     // letters
    kSpecial,  // a sign and letters
  };
  Kind kind = Kind::kNumber;
  std::string text;  // in lower case
};

// nullopt if a character fits nowhere, or if there are more than 25 fields or, with their ends, `bytes_max` bytes.
std::optional<std::vector<DateTimeField>> SplitDateTime(std::string_view text, size_t bytes_max);

// What a word means in dates and times.
struct DateWord {
  enum class Kind : uint8_t {
    kUnknown,
    kIgnored,  // at, on
    kMonth,    // value: 1 … 12
    kDayOfWeek,
    kEra,        // value: 1 for BC
    kHalfOfDay,  // value: 12 for PM
    kDaylight,   // DST after a zone
    kLabel,      // value: a DateLabel of the number that follows
    kSpecial,    // value: a DateSpecial
  };
  Kind kind = Kind::kUnknown;
  int value = 0;
};
enum class DateLabel : uint8_t { kNone, kYear, kMonth, kDay, kHour, kMinute, kSecond, kJulian, kTime, kOther };
enum class DateSpecial : uint8_t { kNow, kToday, kTomorrow, kYesterday, kEpoch, kInfinity, kMinusInfinity, kAllBalls };
DateWord FindDateWord(std::string_view word);

// A decimal number at the front of `text`, which is advanced behind it: sign and digits; 0 if there are none.
// nullopt if it is beyond [min, max].
std::optional<int64_t> TakeInteger(std::string_view& text, int64_t min, int64_t max);
inline std::optional<int64_t> TakeInt32(std::string_view& text) { return TakeInteger(text, INT32_MIN, INT32_MAX); }
// The fraction that a text like ".25" is; nullopt if there is anything else in it.
std::optional<double> ReadFraction(std::string_view text);

}  // namespace orrery::sql
