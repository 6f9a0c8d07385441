// Adds up the parts of an interval as they are read; fractions go down to smaller units.
#pragma once

#include <cmath>
#include <cstdint>

#include "sql/types/datetime/datetime.h"

namespace orrery::sql {

// All methods return false on overflow, after which the sum is of no use.
class IntervalFields {
 public:
  // whole + fraction, both with the sign, times a unit of so many …
  bool AddMicros(int64_t whole, double fraction, int64_t unit) {
    int64_t amount = 0;
    return !__builtin_mul_overflow(whole, unit, &amount) && AddTime(amount) && AddFractionOfMicros(fraction, unit);
  }
  bool AddDays(int64_t whole, double fraction, int unit) {
    int32_t amount = 0;
    return whole == int32_t(whole) && !__builtin_mul_overflow(int32_t(whole), unit, &amount) &&
           !__builtin_add_overflow(days_, amount, &days_) && AddFractionOfDays(fraction, unit);
  }
  bool AddMonths(int64_t whole, double fraction) {
    return whole == int32_t(whole) && !__builtin_add_overflow(months_, int32_t(whole), &months_) &&
           AddFractionOfDays(fraction, 30);
  }
  bool AddYears(int64_t whole, double fraction, int unit) {
    int32_t amount = 0;
    const double extra_months = std::rint(fraction * unit * 12);
    return whole == int32_t(whole) && !__builtin_mul_overflow(int32_t(whole), unit, &amount) &&
           !__builtin_add_overflow(years_, amount, &years_) &&
           !__builtin_add_overflow(months_, int32_t(extra_months), &months_);
  }
  bool AddTime(int64_t micros) { return !__builtin_add_overflow(micros_, micros, &micros_); }
  void SetTime(int64_t micros) { micros_ = micros; }

  bool Negate() {
    if (micros_ == INT64_MIN || days_ == INT32_MIN || months_ == INT32_MIN || years_ == INT32_MIN) return false;
    micros_ = -micros_;
    days_ = -days_;
    months_ = -months_;
    years_ = -years_;
    return true;
  }
  bool Get(Interval& out) const {
    const int64_t months = int64_t(years_) * 12 + months_;
    out = {micros_, days_, int32_t(months)};
    return months == int32_t(months);
  }

 private:
  bool AddFractionOfMicros(double fraction, int64_t unit) {
    if (fraction == 0) return true;
    fraction *= double(unit);
    auto amount = int64_t(fraction);
    fraction -= double(amount);
    if (fraction > 0.5) ++amount;
    if (fraction < -0.5) --amount;
    return AddTime(amount);
  }
  bool AddFractionOfDays(double fraction, int unit) {
    if (fraction == 0) return true;
    fraction *= unit;
    const auto extra_days = int32_t(fraction);
    return !__builtin_add_overflow(days_, extra_days, &days_) &&
           AddFractionOfMicros(fraction - extra_days, kMicrosPerDay);
  }

  int64_t micros_ = 0;
  int32_t days_ = 0;
  int32_t months_ = 0;
  int32_t years_ = 0;
};

// P1Y2M3DT4H5M6S and the other forms of ISO 8601.
enum class IntervalFault : uint8_t { kNone, kSyntax, kOverflow };
IntervalFault ReadIsoInterval(std::string_view text, IntervalFields& sum);

}  // namespace orrery::sql
