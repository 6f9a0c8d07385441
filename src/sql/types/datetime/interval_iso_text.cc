// Intervals of ISO 8601, sections 4.4.3.2 and 4.4.3.3: with a letter behind each number, or as a date and a time.
#include <charconv>
#include <cmath>

#include "sql/types/datetime/interval_fields.h"

namespace orrery::sql {
namespace {

struct IsoNumber {
  int64_t whole = 0;
  double fraction = 0;
  size_t digits = 0;  // before the point, if there is no sign
};

class IsoReader {
 public:
  IsoReader(std::string_view text, IntervalFields& sum) : in_(text), sum_(sum) {}

  IntervalFault Read() {
    bool in_time = false;
    bool is_first = true;  // of the date, of the time
    while (!in_.empty()) {
      if (Eat('T')) {
        in_time = is_first = true;
        continue;
      }
      IsoNumber number;
      const IntervalFault fault = Number(number);
      if (fault != IntervalFault::kNone) return fault;
      const char unit = in_.empty() ? '\0' : in_[0];
      const bool has_unit = std::string_view(in_time ? "HMS" : "YMWD").find(unit) != std::string_view::npos;
      if (has_unit && unit != '\0') {
        in_.remove_prefix(1);
        if (!AddWithUnit(unit, in_time, number)) return IntervalFault::kOverflow;
        is_first = false;
        continue;
      }
      const IntervalFault rest = in_time ? Time(number, is_first) : Date(number, is_first);
      if (rest != IntervalFault::kNone || in_time) return rest;
    }
    return IntervalFault::kNone;
  }

 private:
  bool Eat(char c) {
    if (in_.empty() || in_[0] != c) return false;
    in_.remove_prefix(1);
    return true;
  }

  IntervalFault Number(IsoNumber& out) {
    if (in_.empty() || (in_[0] != '-' && in_[0] != '.' && (in_[0] < '0' || in_[0] > '9')))
      return IntervalFault::kSyntax;
    while (out.digits < in_.size() && in_[out.digits] >= '0' && in_[out.digits] <= '9') ++out.digits;
    double value = 0;
    const auto [end, error] = std::from_chars(in_.data(), in_.data() + in_.size(), value);
    if (error != std::errc() || end == in_.data()) return IntervalFault::kSyntax;
    if (!(std::fabs(value) <= 1e15)) return IntervalFault::kOverflow;
    in_.remove_prefix(size_t(end - in_.data()));
    out.whole = int64_t(value);
    out.fraction = value - double(out.whole);
    return IntervalFault::kNone;
  }

  bool AddWithUnit(char unit, bool in_time, const IsoNumber& n) {
    switch (unit) {
      case 'Y': return sum_.AddYears(n.whole, n.fraction, 1);
      case 'W': return sum_.AddDays(n.whole, n.fraction, 7);
      case 'D': return sum_.AddDays(n.whole, n.fraction, 1);
      case 'H': return sum_.AddMicros(n.whole, n.fraction, kMicrosPerHour);
      case 'M':
        return in_time ? sum_.AddMicros(n.whole, n.fraction, kMicrosPerMinute) : sum_.AddMonths(n.whole, n.fraction);
      default: return sum_.AddMicros(n.whole, n.fraction, kMicrosPerSecond);
    }
  }

  // yyyymmdd or yyyy-mm-dd; ends at a T or the end of the text.
  IntervalFault Date(const IsoNumber& first, bool is_first) {
    const bool at_end = in_.empty() || in_[0] == 'T';
    if (at_end && first.digits == 8 && is_first) {
      const int64_t n = first.whole;
      return sum_.AddYears(n / 10000, 0, 1) && sum_.AddMonths(n / 100 % 100, 0) &&
                     sum_.AddDays(n % 100, first.fraction, 1)
                 ? IntervalFault::kNone
                 : IntervalFault::kOverflow;
    }
    if (!is_first || (!at_end && in_[0] != '-')) return IntervalFault::kSyntax;
    if (!sum_.AddYears(first.whole, first.fraction, 1)) return IntervalFault::kOverflow;
    for (const char unit : {'M', 'D'}) {
      if (in_.empty() || in_[0] == 'T') return IntervalFault::kNone;
      if (!Eat('-')) return IntervalFault::kSyntax;
      IsoNumber next;
      const IntervalFault fault = Number(next);
      if (fault != IntervalFault::kNone) return fault;
      if (!AddWithUnit(unit, false, next)) return IntervalFault::kOverflow;
    }
    return in_.empty() || in_[0] == 'T' ? IntervalFault::kNone : IntervalFault::kSyntax;
  }

  // hhmmss or hh:mm:ss.
  IntervalFault Time(const IsoNumber& first, bool is_first) {
    if (in_.empty() && first.digits == 6 && is_first) {
      const int64_t n = first.whole;
      return sum_.AddMicros(n / 10000, 0, kMicrosPerHour) && sum_.AddMicros(n / 100 % 100, 0, kMicrosPerMinute) &&
                     sum_.AddMicros(n % 100, first.fraction, kMicrosPerSecond)
                 ? IntervalFault::kNone
                 : IntervalFault::kOverflow;
    }
    if (!is_first || (!in_.empty() && in_[0] != ':')) return IntervalFault::kSyntax;
    if (!AddWithUnit('H', true, first)) return IntervalFault::kOverflow;
    for (const char unit : {'M', 'S'}) {
      if (in_.empty()) return IntervalFault::kNone;
      if (!Eat(':')) return IntervalFault::kSyntax;
      IsoNumber next;
      const IntervalFault fault = Number(next);
      if (fault != IntervalFault::kNone) return fault;
      if (!AddWithUnit(unit, true, next)) return IntervalFault::kOverflow;
    }
    return in_.empty() ? IntervalFault::kNone : IntervalFault::kSyntax;
  }

  std::string_view in_;
  IntervalFields& sum_;
};

}  // namespace

IntervalFault ReadIsoInterval(std::string_view text, IntervalFields& sum) {
  if (text.size() < 2 || text[0] != 'P') return IntervalFault::kSyntax;
  return IsoReader(text.substr(1), sum).Read();
}

}  // namespace orrery::sql
