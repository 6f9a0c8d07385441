// Reads dates and times as PostgreSQL does: which field a number is depends on what came before it (documentation,
// section B.1).
#include "sql/types/datetime/datetime_reader.h"

#include <cmath>

#include "sql/types/datetime/zone_abbreviations.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

// Which parts have been given. Each may come once.
enum Given : uint32_t {
  kYear = 1 << 0,
  kMonth = 1 << 1,
  kDay = 1 << 2,
  kDate = kYear | kMonth | kDay,
  kHour = 1 << 3,
  kMinute = 1 << 4,
  kSecond = 1 << 5,
  kTime = kHour | kMinute | kSecond,
  kZone = 1 << 6,
  kDaylight = 1 << 7,
  kDayOfYear = 1 << 8,
  kDayOfWeek = 1 << 9,
  kEra = 1 << 10,
  kHalfOfDay = 1 << 11,
  kSpecial = 1 << 12,
};

constexpr int64_t kJulianDay2000 = 2451545;

int64_t ToNumber(std::string_view digits) { return TakeInt32(digits).value_or(0); }

bool ExceedsDay(const DateInput& p) {
  return p.hour > 24 || p.minute > 59 || p.second > 60 || p.TimeOfDay() > kMicrosPerDay;
}

class Reader {
 public:
  Reader(DateWanted wanted, const FormatContext& context, DateInput& out)
      : is_time_(wanted == DateWanted::kTime), context_(context), out_(out) {}

  DateFault Read(std::vector<DateTimeField> fields) {
    fields_ = std::move(fields);
    for (index_ = 0; index_ < fields_.size(); ++index_) {
      uint32_t given = 0;
      const DateFault fault = Field(fields_[index_], given);
      if (fault != DateFault::kNone) return fault;
      if ((given & given_) != 0) return DateFault::kSyntax;
      given_ |= given;
    }
    if (label_ != DateLabel::kNone) return DateFault::kSyntax;
    return Finish();
  }

 private:
  using Kind = DateTimeField::Kind;

  DateFault Field(DateTimeField& field, uint32_t& given) {
    switch (field.kind) {
      case Kind::kDate: return is_time_ ? DateOfTime(field, given) : DateField(field, given);
      case Kind::kTime: {
        if (label_ != DateLabel::kNone && label_ != DateLabel::kTime) return DateFault::kSyntax;
        label_ = DateLabel::kNone;
        given = kTime;
        const DateFault fault = ReadClock(field.text, false, out_);
        if (fault != DateFault::kNone) return fault;
        return !is_time_ && ExceedsDay(out_) ? DateFault::kOverflow : DateFault::kNone;  // of a time: at the end
      }
      case Kind::kSigned: given = kZone; return Offset(field.text);
      case Kind::kNumber:
        if (label_ != DateLabel::kNone) return LabelledNumber(field.text, given);
        return is_time_ ? NumberOfTime(field.text, given) : NumberField(field.text, given);
      default: return Word(field.text, given);
    }
  }

  DateFault Offset(std::string_view text) {
    int32_t offset = 0;
    const DateFault fault = ReadOffset(text, offset);
    out_.offset = offset;
    return fault;
  }

  void SetDay(int64_t days) {
    CivilTime civil;
    CivilFromDays(days, civil);
    out_.year = civil.year;
    out_.month = civil.month;
    out_.day = civil.day;
  }

  // 040506-08, the date being known.
  DateFault RunTogetherWithOffset(DateTimeField& field, uint32_t& given) {
    if ((given_ & kTime) == kTime) return DateFault::kSyntax;
    const size_t dash = field.text.find('-');
    if (dash == std::string::npos) return DateFault::kSyntax;
    DateFault fault = Offset(std::string_view(field.text).substr(dash));
    if (fault != DateFault::kNone) return fault;
    fault = RunTogether(std::string_view(field.text).substr(0, dash), given_ | (is_time_ ? uint32_t(kDate) : 0), given);
    given |= kZone;
    return fault;
  }

  DateFault DateField(DateTimeField& field, uint32_t& given) {
    if (label_ == DateLabel::kJulian) {  // J2451187-08
      std::string_view rest = field.text;
      const auto day = TakeInt32(rest);
      if (!day || *day < 0) return DateFault::kOverflow;
      SetDay(*day - kJulianDay2000);
      is_julian_ = true;
      label_ = DateLabel::kNone;
      given = kDate | kTime | kZone;
      return Offset(rest);
    }
    if (label_ == DateLabel::kNone && (given_ & (kMonth | kDay)) != (kMonth | kDay)) return Date(field.text, given);
    if (!IsDigit(field.text[0]) && label_ == DateLabel::kNone) return Zone(field.text, given);
    if (label_ != DateLabel::kNone && label_ != DateLabel::kTime) return DateFault::kSyntax;
    label_ = DateLabel::kNone;
    return RunTogetherWithOffset(field, given);
  }

  DateFault DateOfTime(DateTimeField& field, uint32_t& given) {
    if (index_ == 0 && fields_.size() >= 2 && (fields_.back().kind == Kind::kDate || fields_[1].kind == Kind::kTime)) {
      return Date(field.text, given);
    }
    return IsDigit(field.text[0]) ? RunTogetherWithOffset(field, given) : Zone(field.text, given);
  }

  DateFault Zone(const std::string& name, uint32_t& given) {
    given = kZone;
    if (context_.time_zones != nullptr) {
      const auto found = context_.time_zones->Find(name);
      if (found.ok()) {
        out_.zone = *found;
        return DateFault::kNone;
      }
    }
    out_.unknown_zone = name;
    return DateFault::kUnknownZone;
  }

  // Numbers and perhaps a month's name, whatever lies between them.
  DateFault Date(std::string_view text, uint32_t& given) {
    std::vector<std::string_view> numbers;
    bool has_month_name = false;
    while (!text.empty()) {
      while (!text.empty() && !IsDigit(text[0]) && !IsAlpha(text[0])) text.remove_prefix(1);
      if (text.empty()) return DateFault::kSyntax;
      const bool is_word = IsAlpha(text[0]);
      size_t end = 0;
      while (end < text.size() && (is_word ? IsAlpha(text[end]) : IsDigit(text[end]))) ++end;
      const std::string_view part = text.substr(0, end);
      text.remove_prefix(std::min(end + 1, text.size()));  // with the separator
      if (!is_word) {
        numbers.push_back(part);
        continue;
      }
      const DateWord word = FindDateWord(part);
      if (word.kind == DateWord::Kind::kIgnored) continue;
      if (word.kind != DateWord::Kind::kMonth || ((given_ | given) & kMonth) != 0) return DateFault::kSyntax;
      out_.month = word.value;
      has_month_name = true;
      given |= kMonth;
    }
    for (const std::string_view number : numbers) {
      uint32_t next = 0;
      const DateFault fault = Number(number, has_month_name, given_ | given, next);
      if (fault != DateFault::kNone) return fault;
      if (((given_ | given) & next) != 0) return DateFault::kSyntax;
      given |= next;
    }
    const uint32_t all = (given_ | given) & ~uint32_t(kDayOfYear | kZone);
    return all == kDate ? DateFault::kNone : DateFault::kSyntax;
  }

  DateFault NumberField(std::string_view text, uint32_t& given) {
    const size_t point = text.find('.');
    if (point != std::string_view::npos && (given_ & kDate) == 0) return Date(text, given);
    if (point != std::string_view::npos && point > 2) return RunTogether(text, given_, given);
    if (text.size() >= 6 && ((given_ & kDate) == 0 || (given_ & kTime) == 0)) return RunTogether(text, given_, given);
    return Number(text, has_month_name_, given_, given);
  }

  DateFault NumberOfTime(std::string_view text, uint32_t& given) {
    const size_t point = text.find('.');
    if (point != std::string_view::npos) {
      if (index_ == 0 && fields_.size() >= 2 && fields_.back().kind == Kind::kDate) return Date(text, given);
      return point > 2 ? RunTogether(text, given_ | kDate, given) : DateFault::kSyntax;
    }
    if (text.size() > 4) return RunTogether(text, given_ | kDate, given);
    return Number(text, false, given_ | kDate, given);
  }

  // A number whose role the parts before it decide, or the order of dates if there are none.
  DateFault Number(std::string_view text, bool has_month_name, uint32_t before, uint32_t& given) {
    if (text.starts_with('.')) return DateFault::kSyntax;
    std::string_view rest = text;
    const auto value = TakeInt32(rest);
    if (!value) return DateFault::kOverflow;
    if (!rest.empty() && rest[0] == '.') {
      if (text.size() - rest.size() > 2) return RunTogether(text, before | kDate, given);
      if (!SetFraction(rest)) return DateFault::kSyntax;
    } else if (!rest.empty()) {
      return DateFault::kSyntax;
    }
    const uint32_t date = before & kDate;
    if (text.size() == 3 && date == kYear && *value >= 1 && *value <= 366) {
      given = kDayOfYear | kMonth | kDay;
      day_of_year_ = *value;
      return DateFault::kNone;
    }
    const bool is_year = text.size() >= 3 || context_.date_order == DateOrder::kYmd;
    if (date == 0) {
      given = is_year ? kYear : context_.date_order == DateOrder::kDmy ? kDay : kMonth;
    } else if (date == kYear || date == kDay) {
      given = kMonth;
    } else if (date == kMonth) {
      given = has_month_name && is_year ? kYear : kDay;
    } else if (date == (kYear | kMonth)) {
      given = kDay;
      if (has_month_name && text.size() >= 3 && is_two_digit_year_) {  // the first number was the day after all
        out_.day = out_.year;
        out_.year = *value;
        is_two_digit_year_ = false;
        return DateFault::kNone;
      }
    } else if (date == (kMonth | kDay)) {
      given = kYear;
    } else if (date == kDate) {
      return RunTogether(text, before, given);
    } else {
      return DateFault::kSyntax;
    }
    (given == kYear ? out_.year : given == kMonth ? out_.month : out_.day) = *value;
    if (given == kYear) is_two_digit_year_ = text.size() <= 2;
    return DateFault::kNone;
  }

  bool SetFraction(std::string_view text) {
    const auto fraction = ReadFraction(text);
    if (fraction) out_.micros = int64_t(std::rint(*fraction * 1e6));
    return fraction.has_value();
  }

  // yymmdd, yyyymmdd, hhmmss or hhmm.
  DateFault RunTogether(std::string_view text, uint32_t before, uint32_t& given) {
    const size_t point = text.find('.');
    if (point != std::string_view::npos) {
      if (!SetFraction(text.substr(point))) return DateFault::kSyntax;
      text = text.substr(0, point);
    } else if ((before & kDate) != kDate && text.size() >= 6) {
      const size_t year = text.size() - 4;
      out_.year = ToNumber(text.substr(0, year));
      out_.month = ToNumber(text.substr(year, 2));
      out_.day = ToNumber(text.substr(year + 2));
      is_two_digit_year_ |= year == 2;
      given = kDate;
      return DateFault::kNone;
    }
    if ((before & kTime) == kTime || (text.size() != 6 && text.size() != 4)) return DateFault::kSyntax;
    out_.hour = ToNumber(text.substr(0, 2));
    out_.minute = ToNumber(text.substr(2, 2));
    out_.second = text.size() == 6 ? ToNumber(text.substr(4)) : 0;
    given = kTime;
    return DateFault::kNone;
  }

  // A number after a word that says what it is: Y2024, J2451187, T040506.
  DateFault LabelledNumber(std::string_view text, uint32_t& given) {
    const DateLabel label = label_;
    label_ = DateLabel::kNone;
    std::string_view rest = text;
    const auto value = TakeInt32(rest);
    if (!value) return DateFault::kOverflow;
    const bool may_have_fraction =
        label == DateLabel::kJulian || label == DateLabel::kTime || label == DateLabel::kSecond;
    if (!rest.empty() && (rest[0] != '.' || !may_have_fraction)) return DateFault::kSyntax;
    const auto set = [&](uint32_t part, int64_t& field) {
      given = part;
      field = *value;
      return DateFault::kNone;
    };
    switch (label) {
      case DateLabel::kYear: return set(kYear, out_.year);
      case DateLabel::kMonth:  // after month and hour these are minutes
        if ((given_ & kMonth) != 0 && (given_ & kHour) != 0) return set(kMinute, out_.minute);
        return set(kMonth, out_.month);
      case DateLabel::kDay: return set(kDay, out_.day);
      case DateLabel::kHour: return set(kHour, out_.hour);
      case DateLabel::kMinute: return set(kMinute, out_.minute);
      case DateLabel::kSecond:
        if (!rest.empty() && !SetFraction(rest)) return DateFault::kSyntax;
        return set(kSecond, out_.second);
      case DateLabel::kJulian: return Julian(*value, rest, given);
      case DateLabel::kTime: {
        const DateFault fault = RunTogether(text, given_ | kDate, given);
        return fault == DateFault::kNone && given != kTime ? DateFault::kSyntax : fault;
      }
      default: return DateFault::kSyntax;
    }
  }

  DateFault Julian(int64_t day, std::string_view fraction, uint32_t& given) {
    if (day < 0) return DateFault::kOverflow;
    SetDay(day - kJulianDay2000);
    is_julian_ = true;
    given = kDate;
    if (fraction.empty()) return DateFault::kNone;
    const auto part = ReadFraction(fraction);
    if (!part) return DateFault::kSyntax;
    out_.micros = int64_t(*part * double(kMicrosPerDay));
    given |= kTime;
    return DateFault::kNone;
  }

  DateFault Word(const std::string& text, uint32_t& given) {
    if (context_.time_zones != nullptr && !ZoneOfAbbreviation(text).empty()) {
      const auto zone = context_.time_zones->FindAbbreviationWithHistory(text);
      if (!zone.ok()) return DateFault::kSyntax;
      given = kZone;
      out_.zone = *zone;
      out_.is_abbreviation = true;
      return DateFault::kNone;
    }
    const auto abbreviation = TimeZoneDatabase::FindAbbreviation(text);
    if (abbreviation.ok()) {
      given = kZone;
      out_.offset = (*abbreviation)->AtInstant(0).offset_seconds;
      return DateFault::kNone;
    }
    const DateWord word = FindDateWord(text == "+infinity" && context_.dialect == Dialect::k17 ? text.substr(1) : text);
    switch (word.kind) {
      case DateWord::Kind::kIgnored: return DateFault::kNone;
      case DateWord::Kind::kSpecial: return Special(DateSpecial(word.value), given);
      case DateWord::Kind::kMonth:
        if (is_time_) return DateFault::kSyntax;
        given = kMonth;
        if ((given_ & kMonth) != 0 && !has_month_name_ && (given_ & kDay) == 0 && out_.month >= 1 && out_.month <= 31) {
          out_.day = out_.month;  // the number before it was the day
          given = kDay;
        }
        has_month_name_ = true;
        out_.month = word.value;
        return DateFault::kNone;
      case DateWord::Kind::kDayOfWeek: given = kDayOfWeek; return is_time_ ? DateFault::kSyntax : DateFault::kNone;
      case DateWord::Kind::kEra:
        given = kEra;
        is_bc_ = word.value == 1;
        return DateFault::kNone;
      case DateWord::Kind::kHalfOfDay:
        given = kHalfOfDay;
        half_of_day_ = word.value;
        return DateFault::kNone;
      case DateWord::Kind::kDaylight:
        given = kDaylight;
        out_.offset = out_.offset.value_or(0) + word.value;
        return DateFault::kNone;
      case DateWord::Kind::kLabel: return Label(DateLabel(word.value));
      case DateWord::Kind::kUnknown: break;
    }
    return Zone(text, given) == DateFault::kNone ? DateFault::kNone : DateFault::kSyntax;
  }

  DateFault Label(DateLabel label) {
    if (label == DateLabel::kTime) {
      if (!is_time_ && (given_ & kDate) != kDate) return DateFault::kSyntax;
      if (index_ + 1 >= fields_.size()) return DateFault::kSyntax;
      const Kind next = fields_[index_ + 1].kind;
      if (next != Kind::kNumber && next != Kind::kTime && next != Kind::kDate) return DateFault::kSyntax;
    } else if (label_ != DateLabel::kNone) {
      return DateFault::kSyntax;
    }
    label_ = label;
    return DateFault::kNone;
  }

  DateFault Special(DateSpecial special, uint32_t& given) {
    const auto local = LocalFromUtc(context_.transaction_time, *context_.time_zone);
    const int64_t now = local.ok() ? *local : 0;
    const auto whole = [&](DateInput::Special s) {
      given = context_.dialect == Dialect::k17 ? kDate | kTime | kZone : kSpecial;  // 15 ignores other fields
      out_.special = s;
      return is_time_ ? DateFault::kSyntax : DateFault::kNone;
    };
    const auto day = [&](int64_t shift) {
      given = kDate;
      out_.special = DateInput::Special::kNone;
      SetDay(DateFromTimestamp(now) + shift);
      return is_time_ ? DateFault::kSyntax : DateFault::kNone;
    };
    switch (special) {
      case DateSpecial::kInfinity: return whole(DateInput::Special::kInfinity);
      case DateSpecial::kMinusInfinity: return whole(DateInput::Special::kMinusInfinity);
      case DateSpecial::kEpoch: return whole(DateInput::Special::kEpoch);
      case DateSpecial::kToday: return day(0);
      case DateSpecial::kTomorrow: return day(1);
      case DateSpecial::kYesterday: return day(-1);
      case DateSpecial::kAllBalls:
        given = kTime | kZone;
        out_.special = DateInput::Special::kNone;  // the last such word says what it is
        out_.offset = 0;
        return DateFault::kNone;
      case DateSpecial::kNow: break;
    }
    const CivilTime civil = CivilFromTimestamp(now);
    out_.hour = civil.hour;
    out_.minute = civil.minute;
    out_.second = civil.second;
    out_.micros = civil.micros;
    given = kTime;
    if (is_time_) return DateFault::kNone;
    SetDay(DateFromTimestamp(now));
    out_.special = DateInput::Special::kNone;
    given = kDate | kTime | kZone;
    out_.offset = OffsetAt(context_.transaction_time, *context_.time_zone);
    return DateFault::kNone;
  }

  DateFault CheckDate() {
    if ((given_ & kYear) != 0 && !is_julian_) {
      if (out_.year <= 0 && (is_bc_ || !is_two_digit_year_)) return DateFault::kOverflow;
      if (is_bc_) {
        out_.year = 1 - out_.year;
      } else if (is_two_digit_year_ && out_.year < 100) {
        out_.year += out_.year < 70 ? 2000 : 1900;
      }
    }
    if ((given_ & kDayOfYear) != 0) SetDay(DaysFromCivil(out_.year, 1, 1) + day_of_year_ - 1);
    if ((given_ & kMonth) != 0 && (out_.month < 1 || out_.month > 12)) return DateFault::kDayMonthOverflow;
    if ((given_ & kDay) != 0 && (out_.day < 1 || out_.day > 31)) return DateFault::kDayMonthOverflow;
    if ((given_ & kDate) == kDate && out_.day > DaysInMonth(out_.year, int(out_.month))) return DateFault::kOverflow;
    return DateFault::kNone;
  }

  DateFault Finish() {
    if (context_.dialect == Dialect::k17 && out_.special != DateInput::Special::kNone) return DateFault::kNone;
    const DateFault fault = CheckDate();
    if (fault != DateFault::kNone) return fault;
    if (half_of_day_) {
      if (out_.hour > 12) return DateFault::kOverflow;
      out_.hour = out_.hour % 12 + *half_of_day_;
    }
    if (out_.special != DateInput::Special::kNone) return DateFault::kNone;
    if (is_time_ && ExceedsDay(out_)) return DateFault::kOverflow;
    out_.has_date = (given_ & kDate) == kDate;
    const uint32_t needed = is_time_ ? kTime : kDate;
    if ((given_ & needed) != needed) return DateFault::kSyntax;
    if ((given_ & kDaylight) != 0 && (out_.zone != nullptr || (given_ & kZone) == 0)) return DateFault::kSyntax;
    // Without a date, a named zone must have had one offset at all times.
    if (is_time_ && out_.zone != nullptr && !out_.has_date && !out_.is_abbreviation && !out_.zone->FixedOffset()) {
      return DateFault::kSyntax;
    }
    return DateFault::kNone;
  }

  const bool is_time_;
  const FormatContext& context_;
  DateInput& out_;
  std::vector<DateTimeField> fields_;
  size_t index_ = 0;
  uint32_t given_ = 0;
  DateLabel label_ = DateLabel::kNone;
  bool has_month_name_ = false;
  bool is_two_digit_year_ = false;
  bool is_julian_ = false;
  bool is_bc_ = false;
  std::optional<int> half_of_day_;  // hours to add
  int64_t day_of_year_ = 0;
};

}  // namespace

DateFault ReadOffset(std::string_view text, int32_t& offset) {
  if (text.empty() || (text[0] != '+' && text[0] != '-')) return DateFault::kSyntax;
  const bool is_west = text[0] == '-';
  std::string_view rest = text.substr(1);
  auto hour = TakeInt32(rest);
  std::optional<int64_t> minute = 0;
  std::optional<int64_t> second = 0;
  if (hour && !rest.empty() && rest[0] == ':') {
    rest.remove_prefix(1);
    minute = TakeInt32(rest);
    if (minute && !rest.empty() && rest[0] == ':') {
      rest.remove_prefix(1);
      second = TakeInt32(rest);
    }
  } else if (hour && rest.empty() && text.size() > 3) {
    minute = *hour % 100;
    hour = *hour / 100;
  }
  if (!hour || !minute || !second) return DateFault::kZoneOverflow;
  if (*hour < 0 || *hour > 15 || *minute < 0 || *minute > 59 || *second < 0 || *second > 59) {
    return DateFault::kZoneOverflow;
  }
  offset = int32_t((is_west ? -1 : 1) * (*hour * 3600 + *minute * 60 + *second));
  return rest.empty() ? DateFault::kNone : DateFault::kSyntax;
}

DateFault ReadClock(std::string_view text, bool is_minute_second, DateInput& out) {
  const auto hour = TakeInteger(text, INT64_MIN, INT64_MAX);
  if (!hour) return DateFault::kOverflow;
  if (text.empty() || text[0] != ':') return DateFault::kSyntax;
  text.remove_prefix(1);
  const auto minute = TakeInt32(text);
  if (!minute) return DateFault::kOverflow;
  out.hour = *hour;
  out.minute = *minute;
  out.second = out.micros = 0;
  if (!text.empty() && text[0] == ':') {
    text.remove_prefix(1);
    const auto second = TakeInt32(text);
    if (!second) return DateFault::kOverflow;
    out.second = *second;
  } else if (!text.empty() || is_minute_second) {
    if (out.hour != int32_t(out.hour)) return DateFault::kOverflow;
    out.second = out.minute;
    out.minute = out.hour;
    out.hour = 0;
  }
  if (!text.empty()) {
    const auto fraction = text[0] == '.' ? ReadFraction(text) : std::nullopt;
    if (!fraction) return DateFault::kSyntax;
    out.micros = int64_t(std::rint(*fraction * 1e6));
  }
  if (out.hour < 0 || out.minute < 0 || out.minute > 59 || out.second < 0 || out.second > 60)
    return DateFault::kOverflow;
  return DateFault::kNone;
}

DateFault ReadDateTime(std::string_view text, DateWanted wanted, const FormatContext& context, DateInput& out) {
  constexpr size_t kBytesMax = 152;
  auto fields = SplitDateTime(text, kBytesMax);
  if (!fields) return DateFault::kSyntax;
  return Reader(wanted, context, out).Read(std::move(*fields));
}

}  // namespace orrery::sql
