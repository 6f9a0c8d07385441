// Text input of intervals: PostgreSQL documentation, section 8.5.4.
#include <algorithm>
#include <cmath>

#include "absl/strings/ascii.h"
#include "orrery/sql/types/infinite_interval.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/datetime_reader.h"
#include "sql/types/datetime/datetime_words.h"
#include "sql/types/datetime/interval_fields.h"

namespace orrery::sql {
namespace {

constexpr int32_t kFullRange = 0x7FFF;
// Bits of an interval's fields in its type modifier.
constexpr int32_t kMonthField = 1 << 1, kYearField = 1 << 2, kDayField = 1 << 3, kHourField = 1 << 10;
constexpr int32_t kMinuteField = 1 << 11, kSecondField = 1 << 12;

// Reads the fields from the last to the first, so that a unit is known before its number.
class Reader {
 public:
  Reader(int32_t range, IntervalStyle style, IntervalFields& sum) : range_(range), style_(style), sum_(sum) {}

  IntervalFault Read(const std::vector<DateTimeField>& fields) {
    // In the standard's style a leading minus is for all fields, unless others have signs of their own.
    const auto has_sign = [](const DateTimeField& f) { return f.text[0] == '-' || f.text[0] == '+'; };
    all_negative_ = style_ == IntervalStyle::kSqlStandard && !fields.empty() && fields[0].text[0] == '-' &&
                    std::none_of(fields.begin() + 1, fields.end(), has_sign);
    for (size_t i = fields.size(); i-- > 0;) {
      uint32_t given = 0;
      const IntervalFault fault = Field(fields[i], given);
      if (fault != IntervalFault::kNone) return fault;
      if ((given & given_) != 0) return IntervalFault::kSyntax;
      given_ |= given;
    }
    if (given_ == 0) return IntervalFault::kSyntax;
    return !is_ago_ || sum_.Negate() ? IntervalFault::kNone : IntervalFault::kOverflow;
  }

 private:
  using Kind = DateTimeField::Kind;
  static uint32_t Bit(TimeUnit unit) { return uint32_t(1) << uint32_t(unit); }

  IntervalFault Field(const DateTimeField& field, uint32_t& given) {
    const std::string_view text = field.text;
    switch (field.kind) {
      case Kind::kTime: return Clock(text, false, given);
      case Kind::kSigned:
        if (text.find(':') != std::string_view::npos &&
            Clock(text.substr(1), text[0] == '-', given) == IntervalFault::kNone) {
          return IntervalFault::kNone;
        }
        return Number(text, given);  // which says what is wrong with it
      case Kind::kDate:
      case Kind::kNumber: return Number(text, given);
      default: break;
    }
    if (text == "ago") {
      is_ago_ = true;
      unit_ = TimeUnit::kNone;
      has_unit_ = true;
      return IntervalFault::kNone;
    }
    unit_ = UnitByName(text);
    has_unit_ = true;
    return unit_ == TimeUnit::kNone ? IntervalFault::kSyntax : IntervalFault::kNone;
  }

  IntervalFault Clock(std::string_view text, bool is_negative, uint32_t& given) {
    DateInput clock;
    const DateFault fault = ReadClock(text, range_ == (kMinuteField | kSecondField), clock);
    if (fault != DateFault::kNone) {
      return fault == DateFault::kSyntax ? IntervalFault::kSyntax : IntervalFault::kOverflow;
    }
    int64_t micros = 0;
    if (__builtin_mul_overflow(clock.hour, kMicrosPerHour, &micros) ||
        __builtin_add_overflow(micros, clock.minute * kMicrosPerMinute + clock.second * kMicrosPerSecond + clock.micros,
                               &micros)) {
      return IntervalFault::kOverflow;
    }
    sum_.SetTime(is_negative || all_negative_ ? -micros : micros);
    given = Bit(TimeUnit::kHour) | Bit(TimeUnit::kMinute) | AllSeconds();
    unit_ = TimeUnit::kDay;  // of a number before it
    has_unit_ = true;
    return IntervalFault::kNone;
  }
  static uint32_t AllSeconds() {
    return Bit(TimeUnit::kSecond) | Bit(TimeUnit::kMillisecond) | Bit(TimeUnit::kMicrosecond);
  }

  // The unit of a last number without one: the last field of INTERVAL '…' YEAR TO MONTH and the like.
  TimeUnit DefaultUnit() const {
    if (range_ == kFullRange || (range_ & kSecondField) != 0) return TimeUnit::kSecond;
    if ((range_ & kMinuteField) != 0) return TimeUnit::kMinute;
    if ((range_ & kHourField) != 0) return TimeUnit::kHour;
    if ((range_ & kDayField) != 0) return TimeUnit::kDay;
    if ((range_ & kMonthField) != 0) return TimeUnit::kMonth;
    return (range_ & kYearField) != 0 ? TimeUnit::kYear : TimeUnit::kSecond;
  }

  IntervalFault Number(std::string_view text, uint32_t& given) {
    if (!has_unit_) unit_ = DefaultUnit();
    has_unit_ = true;
    const bool is_negative = text[0] == '-';
    const auto whole = TakeInteger(text, INT64_MIN, INT64_MAX);
    if (!whole) return IntervalFault::kOverflow;
    int64_t value = *whole;
    double fraction = 0;
    if (!text.empty() && text[0] == '-') {  // years-months
      text.remove_prefix(1);
      const auto months = TakeInt32(text);
      if (!months || *months < 0 || *months > 11) return IntervalFault::kOverflow;
      if (!text.empty()) return IntervalFault::kSyntax;
      unit_ = TimeUnit::kMonth;
      if (__builtin_mul_overflow(value, 12, &value) ||
          __builtin_add_overflow(value, is_negative ? -*months : *months, &value)) {
        return IntervalFault::kOverflow;
      }
    } else if (!text.empty()) {
      const auto read = text[0] == '.' ? ReadFraction(text) : std::nullopt;
      if (!read) return IntervalFault::kSyntax;
      fraction = is_negative ? -*read : *read;
    }
    if (all_negative_) {
      value = value > 0 ? -value : value;
      fraction = -std::fabs(fraction);
    }
    return Add(value, fraction, given);
  }

  IntervalFault Add(int64_t value, double fraction, uint32_t& given) {
    given = Bit(unit_);
    bool fits = true;
    switch (unit_) {
      case TimeUnit::kMicrosecond: fits = sum_.AddMicros(value, fraction, 1); break;
      case TimeUnit::kMillisecond: fits = sum_.AddMicros(value, fraction, 1000); break;
      case TimeUnit::kSecond:
        fits = sum_.AddMicros(value, fraction, kMicrosPerSecond);
        if (fraction != 0) given = AllSeconds();
        break;
      case TimeUnit::kMinute: fits = sum_.AddMicros(value, fraction, kMicrosPerMinute); break;
      case TimeUnit::kHour:
        fits = sum_.AddMicros(value, fraction, kMicrosPerHour);
        unit_ = TimeUnit::kDay;
        break;
      case TimeUnit::kDay: fits = sum_.AddDays(value, fraction, 1); break;
      case TimeUnit::kWeek: fits = sum_.AddDays(value, fraction, 7); break;
      case TimeUnit::kMonth: fits = sum_.AddMonths(value, fraction); break;
      case TimeUnit::kYear: fits = sum_.AddYears(value, fraction, 1); break;
      case TimeUnit::kDecade: fits = sum_.AddYears(value, fraction, 10); break;
      case TimeUnit::kCentury: fits = sum_.AddYears(value, fraction, 100); break;
      case TimeUnit::kMillennium: fits = sum_.AddYears(value, fraction, 1000); break;
      default: return IntervalFault::kSyntax;
    }
    return fits ? IntervalFault::kNone : IntervalFault::kOverflow;
  }

  const int32_t range_;
  const IntervalStyle style_;
  IntervalFields& sum_;
  uint32_t given_ = 0;  // units
  TimeUnit unit_ = TimeUnit::kNone;
  bool has_unit_ = false;
  bool all_negative_ = false;
  bool is_ago_ = false;
};

// PostgreSQL 17 requires a number before each unit, and allows "ago" only at the end.
bool HasStrayWord(const std::vector<DateTimeField>& fields) {
  const auto is_word = [&](size_t i) { return absl::ascii_isalpha(uint8_t(fields[i].text[0])); };
  for (size_t i = 0; i < fields.size(); ++i)
    if (fields[i].text == "ago" ? i + 1 < fields.size() : is_word(i) && (i == 0 || is_word(i - 1))) return true;
  return false;
}

}  // namespace

StatusOr<Interval> ParseInterval(std::string_view text, int32_t typmod, const FormatContext& context) {
  constexpr size_t kBytesMax = 255;
  const int32_t range = typmod < 0 ? kFullRange : typmod >> 16 & kFullRange;
  IntervalFields sum;
  const auto fields = SplitDateTime(text, kBytesMax);
  IntervalFault fault = fields ? Reader(range, context.interval_style, sum).Read(*fields) : IntervalFault::kSyntax;
  if (fault == IntervalFault::kNone && context.dialect == Dialect::k17 && HasStrayWord(*fields))
    fault = IntervalFault::kSyntax;
  if (fault == IntervalFault::kSyntax) {
    sum = IntervalFields();
    fault = ReadIsoInterval(text, sum);
  }
  const std::string quoted = "\"" + std::string(text) + "\"";
  if (fault == IntervalFault::kSyntax) {
    std::string word = absl::AsciiStrToLower(std::string(text));
    absl::StripAsciiWhitespace(&word);
    if (word == "infinity" || word == "+infinity" || word == "-infinity")
      return InfiniteInterval(word[0] == '-' ? -1 : 1);
    return Status(Code::kInvalidArgument, "22007", "invalid input syntax for type interval: " + quoted);
  }
  if (fault == IntervalFault::kOverflow) {
    return Status(Code::kOutOfRange, "22015", "interval field value out of range: " + quoted);
  }
  Interval out;
  if (!sum.Get(out) || InfinityOf(out) != 0) return IntervalOutOfRange();
  return out;
}

}  // namespace orrery::sql
