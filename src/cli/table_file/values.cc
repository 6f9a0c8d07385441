#include "cli/table_file/values.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdio>

namespace orrery::cli {

namespace {

constexpr std::string_view kHardBlank = "\xC2\xA0";            // U+00A0
constexpr std::string_view kNarrowBlank = "\xE2\x80\xAF";      // U+202F
constexpr std::string_view kCurlyApostrophe = "\xE2\x80\x99";  // U+2019
constexpr std::string_view kMinusSign = "\xE2\x88\x92";        // U+2212

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
char Lower(char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; }

// Reads a text from its beginning.
class Cursor {
 public:
  explicit Cursor(std::string_view text) : rest_(text) {}
  bool done() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }
  char peek() const { return rest_.empty() ? '\0' : rest_[0]; }
  bool Take(char c) { return peek() == c && c != '\0' && (rest_.remove_prefix(1), true); }
  bool TakeWord(std::string_view word) {
    if (rest_.size() < word.size()) return false;
    for (size_t i = 0; i < word.size(); ++i)
      if (Lower(rest_[i]) != word[i]) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  std::string_view TakeDigits() { return TakeWhile(IsDigit); }
  std::string_view TakeLetters() {
    return TakeWhile([](char c) { return Lower(c) >= 'a' && Lower(c) <= 'z'; });
  }
  void SkipBlanks() {
    TakeWhile([](char c) { return c == ' '; });
  }
  // What parts thousands: a comma or point (`mark`), a blank of any kind, an apostrophe.
  std::string_view TakeSeparator(char mark) {
    for (const std::string_view blank : {kHardBlank, kNarrowBlank, kCurlyApostrophe})
      if (rest_.starts_with(blank)) return Remove(blank.size());
    return peek() == mark || peek() == ' ' || peek() == '\'' ? Remove(1) : "";
  }

 private:
  template <class Predicate>
  std::string_view TakeWhile(const Predicate& predicate) {
    return Remove(size_t(std::find_if_not(rest_.begin(), rest_.end(), predicate) - rest_.begin()));
  }
  std::string_view Remove(size_t size) {
    const std::string_view out = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return out;
  }
  std::string_view rest_;
};

int IntOf(std::string_view digits) {
  int out = 0;
  for (const char c : digits) out = out * 10 + (c - '0');
  return out;
}

// The digits before the decimal mark, without what parts thousands.
bool ReadWhole(Cursor& in, char separator, std::string& out) {
  const std::string_view first = in.TakeDigits();
  out += first;
  std::string_view used;
  while (true) {
    Cursor ahead = in;
    const std::string_view between = ahead.TakeSeparator(separator);
    if (between.empty() || first.empty()) break;
    constexpr size_t kGroup = 3;
    const std::string_view group = ahead.TakeDigits();
    if (group.size() != kGroup || first.size() > kGroup || (!used.empty() && used != between)) return false;
    used = between;
    out += group;
    in = ahead;
  }
  const bool has_groups = !used.empty();
  if (has_groups && (in.peek() == 'e' || in.peek() == 'E')) return false;
  return !first.starts_with('0') || (first.size() == 1 && !has_groups);
}

std::optional<int> MonthOf(std::string_view word) {
  constexpr std::array<std::string_view, 12> kMonths = {"january",   "february", "march",    "april",
                                                        "may",       "june",     "july",     "august",
                                                        "september", "october",  "november", "december"};
  constexpr size_t kShortest = 3;
  if (word.size() < kShortest) return std::nullopt;
  for (size_t i = 0; i < kMonths.size(); ++i) {
    Cursor month(word);
    if (word.size() <= kMonths[i].size() && month.TakeWord(kMonths[i].substr(0, word.size()))) return int(i) + 1;
  }
  return std::nullopt;
}

int FullYear(std::string_view digits, ShortYears years) {
  const int year = IntOf(digits);
  return digits.size() > 2 ? year : years.last - (years.last - year) % 100;
}

struct Date {
  int year = 0;
  int month = 0;
  int day = 0;
};
std::optional<std::string> Spelled(const Date& date) {
  const std::chrono::year_month_day real{std::chrono::year(date.year), std::chrono::month(unsigned(date.month)),
                                         std::chrono::day(unsigned(date.day))};
  if (!real.ok() || date.year < 1) return std::nullopt;
  char out[32];
  const int size = std::snprintf(out, sizeof out, "%04d-%02d-%02d", date.year, date.month, date.day);
  return std::string(out, size_t(size));
}

// "31-Jan-2024", "31 January 2024", "Jan 31, 2024": whichever number comes first is the day.
std::optional<std::string> ReadNamedDate(Cursor& in, ShortYears years) {
  std::string_view day = in.TakeDigits();
  if (!day.empty() && !in.Take('-')) in.Take('.');
  in.SkipBlanks();
  const std::optional<int> month = MonthOf(in.TakeLetters());
  if (!month) return std::nullopt;
  if (!in.Take('-')) in.Take('.');
  in.SkipBlanks();
  if (day.empty()) {
    day = in.TakeDigits();
    in.Take(',');
    in.SkipBlanks();
  }
  const std::string_view year = in.TakeDigits();
  if (day.empty() || day.size() > 2 || (year.size() != 2 && year.size() != 4)) return std::nullopt;
  return Spelled({FullYear(year, years), *month, IntOf(day)});
}

std::optional<std::string> ReadDate(Cursor& in, DateOrder order, ShortYears years) {
  Cursor named = in;
  if (const auto found = ReadNamedDate(named, years)) {
    in = named;
    return found;
  }
  const std::string_view first = in.TakeDigits();
  const char separator = in.peek();
  if (separator != '-' && separator != '/' && separator != '.') return std::nullopt;
  in.Take(separator);
  const std::string_view second = in.TakeDigits();
  if (!in.Take(separator)) return std::nullopt;
  const std::string_view third = in.TakeDigits();
  const auto is_short = [](std::string_view digits) { return !digits.empty() && digits.size() <= 2; };
  if ((first.size() == 4 || (first.size() == 2 && years.come_first)) && is_short(second) && is_short(third))
    return Spelled({FullYear(first, years), IntOf(second), IntOf(third)});
  if (!is_short(first) || !is_short(second) || (third.size() != 2 && third.size() != 4)) return std::nullopt;
  const bool day_first = order == DateOrder::kDayFirst;
  return Spelled({FullYear(third, years), IntOf(day_first ? second : first), IntOf(day_first ? first : second)});
}

// "17:05", "5:05:30.25 PM".
std::optional<std::string> ReadClock(Cursor& in) {
  const std::string_view hours = in.TakeDigits();
  if (hours.empty() || hours.size() > 2 || !in.Take(':')) return std::nullopt;
  const std::string_view minutes = in.TakeDigits();
  if (minutes.size() != 2 || IntOf(minutes) > 59) return std::nullopt;
  std::string_view seconds = "00";
  std::string fraction;
  if (in.Take(':')) {
    seconds = in.TakeDigits();
    if (seconds.size() != 2 || IntOf(seconds) > 59) return std::nullopt;
    if (in.Take('.') || in.Take(',')) fraction = "." + std::string(in.TakeDigits());
  }
  int hour = IntOf(hours);
  Cursor half = in;
  half.SkipBlanks();
  const bool is_morning = half.TakeWord("am");
  if (is_morning || half.TakeWord("pm")) {
    if (hour < 1 || hour > 12) return std::nullopt;
    hour = hour % 12 + (is_morning ? 0 : 12);
    in = half;
  }
  if (hour > 23) return std::nullopt;
  char out[16];
  const int size = std::snprintf(out, sizeof out, "%02d:%s:", hour, std::string(minutes).c_str());
  return std::string(out, size_t(size)) + std::string(seconds) + fraction;
}

// "Z", "+02:00", "-0500"; empty: none is there.
std::optional<std::string> ReadZone(Cursor& in) {
  if (in.done()) return "";
  if (in.Take('Z') || in.Take('z')) return "+00";
  in.SkipBlanks();
  const char sign = in.peek();
  if (!in.Take('+') && !in.Take('-')) return std::nullopt;
  const std::string_view hours = in.TakeDigits();
  if (hours.size() == 4) return sign + std::string(hours.substr(0, 2)) + ":" + std::string(hours.substr(2));
  if (hours.size() != 2) return std::nullopt;
  if (!in.Take(':')) return sign + std::string(hours);
  const std::string_view minutes = in.TakeDigits();
  if (minutes.size() != 2) return std::nullopt;
  return sign + std::string(hours) + ":" + std::string(minutes);
}

}  // namespace

std::string_view Trimmed(std::string_view text) {
  const auto starts = [&] {
    return text.starts_with(kHardBlank) ? kHardBlank.size() : text.find_first_not_of(" \t\r\n");
  };
  while (!text.empty()) {
    const size_t blanks = std::min(starts(), text.size());
    if (blanks == 0) break;
    text.remove_prefix(blanks);
  }
  while (!text.empty()) {
    if (text.ends_with(kHardBlank)) text.remove_suffix(kHardBlank.size());
    else if (std::string_view(" \t\r\n").find(text.back()) != std::string_view::npos) text.remove_suffix(1);
    else break;
  }
  return text;
}

std::optional<std::string> ReadNumber(std::string_view text, DecimalMark mark) {
  Cursor in(text);
  std::string out;
  if (in.Take('-') || in.TakeWord(kMinusSign)) out = "-";
  else in.Take('+');
  const size_t sign = out.size();
  const bool point = mark == DecimalMark::kPoint;
  if (!ReadWhole(in, point ? ',' : '.', out)) return std::nullopt;
  if (in.Take(point ? '.' : ',')) {
    const std::string_view fraction = in.TakeDigits();
    if (out.size() == sign) out += "0";
    if (fraction.empty()) return std::nullopt;
    out += "." + std::string(fraction);
  }
  if (out.size() == sign) return std::nullopt;
  if (in.Take('e') || in.Take('E')) {
    out += "e";
    if (in.Take('-')) out += "-";
    else in.Take('+');
    const std::string_view exponent = in.TakeDigits();
    constexpr size_t kExponentDigitsMax = 3;
    if (exponent.empty() || exponent.size() > kExponentDigitsMax) return std::nullopt;
    out += exponent;
  }
  if (!in.done()) return std::nullopt;
  return out;
}

std::optional<Digits> DigitsOf(std::string_view number) {
  Cursor in(number);
  if (!in.Take('-')) in.Take('+');
  Digits out{.significant = std::string(in.TakeDigits()), .exponent = 0};
  if (in.Take('.')) {
    const std::string_view fraction = in.TakeDigits();
    out.significant += fraction;
    out.exponent = -int(fraction.size());
  }
  if (in.Take('e') || in.Take('E')) {
    const bool is_negative = in.Take('-');
    if (!is_negative) in.Take('+');
    constexpr size_t kIntDigits = 8;
    const std::string_view exponent = in.TakeDigits();
    if (exponent.empty() || exponent.size() > kIntDigits) return std::nullopt;
    out.exponent += is_negative ? -IntOf(exponent) : IntOf(exponent);
  }
  if (!in.done() || out.significant.empty()) return std::nullopt;
  out.significant.erase(0, out.significant.find_first_not_of('0'));
  if (out.significant.empty()) return Digits();
  for (; out.significant.back() == '0'; ++out.exponent) out.significant.pop_back();
  return out;
}

bool Digits::Equal(double value) const {
  if (significant.empty()) return value == 0;
  char shown[64];
  std::snprintf(shown, sizeof shown, "%.*e", int(std::min<size_t>(significant.size(), 40)) - 1, std::abs(value));
  const std::optional<Digits> other = DigitsOf(shown);
  return other && other->significant == significant && other->exponent == exponent;
}

std::optional<std::string> WithIsoDate(std::string_view text, DateOrder order, ShortYears years) {
  Cursor in(text);
  const auto date = ReadDate(in, order, years);
  if (!date) return std::nullopt;
  if (in.done()) return *date;
  if (!in.Take('T') && !in.Take(',') && in.peek() != ' ') return std::nullopt;
  in.SkipBlanks();
  return *date + " " + std::string(in.rest());
}

bool IsValue(std::string_view text) {
  return ReadNumber(text, DecimalMark::kPoint) || ReadNumber(text, DecimalMark::kComma) ||
         ReadMoment(text, DateOrder::kDayFirst) || ReadMoment(text, DateOrder::kMonthFirst) || ReadTruth(text);
}

std::optional<Moment> ReadMoment(std::string_view text, DateOrder order, ShortYears years) {
  Cursor clock_alone(text);
  if (const auto time = ReadClock(clock_alone)) {
    if (!clock_alone.done()) return std::nullopt;
    return Moment{Moment::Kind::kTime, *time};
  }
  Cursor in(text);
  const auto date = ReadDate(in, order, years);
  if (!date) return std::nullopt;
  if (in.done()) return Moment{Moment::Kind::kDate, *date};
  if (!in.Take('T')) {
    in.Take(',');
    if (in.peek() != ' ') return std::nullopt;
    in.SkipBlanks();
  }
  const auto time = ReadClock(in);
  if (!time) return std::nullopt;
  const auto zone = ReadZone(in);
  if (!zone || !in.done()) return std::nullopt;
  const auto kind = zone->empty() ? Moment::Kind::kTimestamp : Moment::Kind::kTimestampWithZone;
  return Moment{kind, *date + " " + *time + *zone};
}

std::optional<bool> ReadTruth(std::string_view text) {
  Cursor in(text);
  const bool is_true = in.TakeWord("true");
  if ((!is_true && !in.TakeWord("false")) || !in.done()) return std::nullopt;
  return is_true;
}

}  // namespace orrery::cli
