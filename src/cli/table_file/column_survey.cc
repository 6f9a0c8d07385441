#include "cli/table_file/column_survey.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <initializer_list>
#include <vector>

namespace orrery::cli {

namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::array<DecimalMark, 2> kMarks = {DecimalMark::kPoint, DecimalMark::kComma};
constexpr std::array<DateOrder, 2> kOrders = {DateOrder::kDayFirst, DateOrder::kMonthFirst};

// The runs of digits between the separators; nothing if the text has anything else.
std::vector<std::string_view> DigitGroups(std::string_view text, char separator) {
  std::vector<std::string_view> groups;
  while (true) {
    const size_t end = text.find_first_not_of(kDecimalDigits);
    if (text.empty() || end == 0) return {};
    groups.push_back(text.substr(0, end));
    if (end == std::string_view::npos) return groups;
    if (text[end] != separator) return {};
    text.remove_prefix(end + 1);
  }
}

// Of the IPv4 addresses, only those with three digits in the last three parts can be taken for numbers.
bool IsAddress(std::string_view text) {
  if (std::count(text.begin(), text.end(), '.') != 3) return false;
  const std::vector<std::string_view> groups = DigitGroups(text, '.');
  return !groups.empty() && std::all_of(groups.begin(), groups.end(), [](std::string_view group) {
    return group.size() < 3 || (group <= "255" && group != "000");
  });
}

bool NameHasWord(const FileColumn& column, std::initializer_list<const char*> words) {
  const std::string name = "_" + column.name + "_";
  return std::any_of(words.begin(), words.end(),
                     [&](const char* word) { return name.find("_" + std::string(word) + "_") != std::string::npos; });
}

template <class Way>
std::optional<Way> OnlyWay(const std::array<bool, 2>& used) {
  if (used[0] == used[1]) return std::nullopt;
  return Way(used[0] ? 0 : 1);
}

}  // namespace

void ColumnSurvey::Evidence::Add(const std::array<std::optional<std::string>, 2>& readings, std::string_view text,
                                 uint64_t line) {
  has_misfit = has_misfit || (!readings[0] && !readings[1]);
  if (readings[0] == readings[1]) return;
  Example& example = readings[0] && readings[1] ? differs : only[readings[0] ? 0 : 1];
  if (!example) example = {line, std::string(text)};
}

void ColumnSurvey::Add(const Field& field, uint64_t line, ShortYears years) {
  ++count_;
  const std::string_view text = Trimmed(field.text);
  has_strings_ = has_strings_ || field.form == FieldForm::kString;
  is_truth_ = is_truth_ && field.form != FieldForm::kString && ReadTruth(text).has_value();
  if (field.form == FieldForm::kJson || field.form == FieldForm::kCode) {
    json_count_ += field.form == FieldForm::kJson ? 1 : 0;
    marks_.has_misfit = orders_.has_misfit = true;
  } else if (field.form == FieldForm::kDuration) {
    has_duration_ = marks_.has_misfit = true;
  } else if (AddNumber(field, text, line)) {
    orders_.has_misfit = true;
  } else {
    AddMoment(text, line, years);
  }
}

bool ColumnSurvey::AddNumber(const Field& field, std::string_view text, uint64_t line) {
  std::array<std::optional<std::string>, 2> readings;
  for (const DecimalMark mark : kMarks) {
    std::optional<std::string>& value = readings[size_t(mark)];
    value = ReadNumber(text, field.form == FieldForm::kExact ? DecimalMark::kPoint : mark);
    if (!value) continue;
    Numbers& numbers = numbers_[size_t(mark)];
    const double approximation = std::strtod(value->c_str(), nullptr);
    const bool has_exponent = value->find('e') != std::string::npos;
    numbers.has_fraction = numbers.has_fraction || value->find('.') != std::string::npos;
    numbers.has_exponent = numbers.has_exponent || has_exponent;
    numbers.digits = std::max(numbers.digits, value->size());
    numbers.sum += approximation;
    const bool is_grouped = text.find_first_of(mark == DecimalMark::kPoint ? ", '" : ". '") != std::string_view::npos;
    if (is_grouped && numbers.grouped.empty() && field.form != FieldForm::kExact) numbers.grouped = text;
    constexpr size_t kDoubleDigits = 15;
    if (numbers.fits_double && (has_exponent || value->size() > kDoubleDigits)) {
      const std::optional<Digits> digits = DigitsOf(*value);
      numbers.fits_double = digits && digits->Equal(approximation);
    }
  }
  marks_.Add(readings, text, line);
  if (!readings[0] && !readings[1]) return false;
  AddSpelling(field, text);
  return true;
}

// Codes can read as numbers, and would lose their spelling.
void ColumnSurvey::AddSpelling(const Field& field, std::string_view text) {
  if (field.form == FieldForm::kExact) return;
  address_count_ += IsAddress(text) ? 1 : 0;
  plus_count_ += text.starts_with('+') ? 1 : 0;
  if (text.find_first_of("-.,") != std::string_view::npos || text.find('+', 1) != std::string_view::npos) {
    has_quantity_ = true;
    return;
  }
  constexpr size_t kPhoneDigits = 7;
  const size_t exponent = text.find_first_of("eE");
  const bool is_phone = text.starts_with('+') && text.size() > kPhoneDigits;
  const bool is_power = exponent == 1 && text[exponent] == 'e';  // 1e5
  has_quantity_ = has_quantity_ || is_power;
  has_code_ = has_code_ || is_phone || exponent != std::string_view::npos;
}

// `text` begins with a date in that order.
void ColumnSurvey::AddYear(std::string_view text, uint64_t line, DateOrder order, ShortYears years) {
  const std::optional<std::string> date = WithIsoDate(text, order, years);
  const ShortYears other_century{.come_first = years.come_first, .last = years.last - 100};
  if (!date || date == WithIsoDate(text, order, other_century)) return;
  may_begin_with_year_ = may_begin_with_year_ && text.size() >= 8 && DigitGroups(text.substr(0, 8), '-').size() == 3 &&
                         text[2] == '-' && text[5] == '-' && WithIsoDate(text, order, {.come_first = true});
  const int year = int(std::strtol(date->c_str(), nullptr, 10));
  if (year <= latest_short_year_) return;
  latest_short_year_ = year;
  short_year_ = {line, std::string(text)};
}

void ColumnSurvey::AddMoment(std::string_view text, uint64_t line, ShortYears years) {
  const size_t first_size = text.find_first_not_of(kDecimalDigits);
  if (first_size == 0 && orders_.has_misfit) return;  // it cannot tell the order either
  std::array<std::optional<std::string>, 2> readings;
  bool is_moment = false;
  for (const DateOrder order : kOrders) {
    const std::optional<Moment> moment = ReadMoment(text, order, years);
    readings[size_t(order)] = moment ? moment->text : WithIsoDate(text, order, years);
    if (moment) is_moment = kinds_[size_t(moment->kind)] = true;
  }
  orders_.Add(readings, text, line);
  orders_.has_misfit = orders_.has_misfit || !is_moment;
  if (!readings[0] && !readings[1]) return;
  if (first_size != 4) AddYear(text, line, kOrders[readings[0] ? 0 : 1], years);
  const char separator = first_size == 1 || first_size == 2 ? text[first_size] : '\0';
  if (!short_time_ && DigitGroups(text, ':').size() == 2) short_time_ = {line, std::string(text)};
  has_points_ = has_points_ || separator == '.';
  has_other_dates_ = has_other_dates_ || separator == '/' || separator == '-';
  const std::vector<std::string_view> parts = DigitGroups(text, separator == '-' ? '-' : '.');
  if (years.come_first || parts.size() != 3 || parts[0].size() > 2 || parts[2].size() > 2 || parts[0][0] == '0' ||
      parts[1][0] == '0') {
    has_sure_date_ = true;
    return;
  }
  if (!version_) version_ = {line, std::string(text)};
  has_short_part_ = has_short_part_ || parts[0].size() == 1 || parts[1].size() == 1;
  has_late_day_ =
      has_late_day_ || (parts[0].size() == 2 && parts[0] > "12") || (parts[1].size() == 2 && parts[1] > "12");
}

bool ColumnSurvey::IsSum(const Field& field, double tolerance) const {
  return std::any_of(kMarks.begin(), kMarks.end(), [&](DecimalMark mark) {
    const auto number = ReadNumber(Trimmed(field.text), field.form == FieldForm::kExact ? DecimalMark::kPoint : mark);
    const double sum = numbers_[size_t(mark)].sum;
    return number && !marks_.only[1 - size_t(mark)] && sum != 0 &&
           std::abs(std::strtod(number->c_str(), nullptr) - sum) <= std::abs(sum) * tolerance;
  });
}

bool ColumnSurvey::HasNumbers() const {
  const bool has_codes = address_count_ == count_ || (!has_quantity_ && (has_code_ || plus_count_ == count_));
  return !has_codes && (marks_.Fits(0) || marks_.Fits(1));
}

bool ColumnSurvey::HasMoments() const { return count_ > 0 && (orders_.Fits(0) || orders_.Fits(1)); }

bool ColumnSurvey::MayBeVersions() const { return version_ && !has_sure_date_ && (has_short_part_ || !has_late_day_); }

void ColumnSurvey::AddTo(Conventions& conventions) const {
  for (size_t way = 0; way < 2; ++way) {
    if (HasNumbers() && marks_.only[way]) conventions.marks[way] = true;
    if (HasMoments() && has_other_dates_ && !MayBeVersions() && orders_.only[way]) conventions.orders[way] = true;
  }
  if (HasNumbers() && marks_.only[1] && numbers_[1].has_fraction) conventions.has_decimal_comma = true;
}

ColumnType ColumnSurvey::NumberType(DecimalMark mark) const {
  if (!marks_.Fits(size_t(mark))) return ColumnType::kText;
  const Numbers& numbers = numbers_[size_t(mark)];
  constexpr size_t kBigintDigits = 18;
  if (numbers.has_exponent) return numbers.fits_double ? ColumnType::kDouble : ColumnType::kNumeric;
  return numbers.has_fraction || numbers.digits > kBigintDigits ? ColumnType::kNumeric : ColumnType::kBigint;
}

ColumnType ColumnSurvey::MomentType() const {
  const bool has_date = kinds_[size_t(Moment::Kind::kDate)];
  const bool has_zone = kinds_[size_t(Moment::Kind::kTimestampWithZone)];
  const bool has_both = kinds_[size_t(Moment::Kind::kTimestamp)];
  if (has_duration_ || kinds_[size_t(Moment::Kind::kTime)]) {
    if (has_date || has_both || has_zone) return ColumnType::kText;
    return has_duration_ ? ColumnType::kInterval : ColumnType::kTime;
  }
  if (has_zone) return has_date || has_both ? ColumnType::kText : ColumnType::kTimestampWithZone;
  return has_both ? ColumnType::kTimestamp : ColumnType::kDate;
}

StatusOr<DecimalMark> ColumnSurvey::MarkOf(const Conventions& conventions, const ReadingRules& rules,
                                           const FileColumn& column) const {
  if (rules.mark) return *rules.mark;
  const auto& [point, comma] = marks_.only;
  if (point && comma) {
    return InvalidArgumentError(rules.Place(point.line, column.heading) + ": " + point.text +
                                " has a decimal point, but " + comma.text + " in " + rules.Place(comma.line) +
                                " a decimal comma: correct one of them; --decimal applies to the whole column");
  }
  if (comma) return DecimalMark::kComma;
  if (point || !marks_.differs) return DecimalMark::kPoint;
  const std::string& text = marks_.differs.text;
  const bool prefers_point =
      rules.delimiter == ',' || (rules.kind == FileKind::kJsonLines && text.find(',') == std::string::npos);
  const std::optional<DecimalMark> others = OnlyWay<DecimalMark>(conventions.marks);
  if (!others && prefers_point) return DecimalMark::kPoint;
  // 555.123.456 in another column is too little to overrule the kind of the file.
  if (others && (others == DecimalMark::kPoint || !prefers_point || conventions.has_decimal_comma)) return *others;
  return InvalidArgumentError(rules.Place(marks_.differs.line, column.heading) + ": " + text + " may be " +
                              ReadNumber(text, DecimalMark::kPoint).value_or("") + " or " +
                              ReadNumber(text, DecimalMark::kComma).value_or("") +
                              ": use --decimal point or --decimal comma");
}

StatusOr<DateOrder> ColumnSurvey::OrderOf(const Conventions& conventions, const ReadingRules& rules,
                                          const FileColumn& column) const {
  const auto& [day, month] = orders_.only;
  if (day && month) {
    return InvalidArgumentError(rules.Place(day.line, column.heading) + ": " + day.text + " has the day first, but " +
                                month.text + " in " + rules.Place(month.line) +
                                " the month: correct one of them; --dates applies to the whole column");
  }
  const bool has_only_points = has_points_ && !has_other_dates_;
  if (day || month) {
    const DateOrder order = day ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
    // The option may be meant for another column: with points, the day first is the usual order.
    if (rules.order.value_or(order) == order || (day && has_only_points)) return order;
    const Example& example = day ? day : month;
    return InvalidArgumentError(rules.Place(example.line, column.heading) + ": " + example.text + " has the " +
                                (day ? "day" : "month") + " first, contrary to --dates");
  }
  if (rules.order) return *rules.order;
  if (!orders_.differs || has_only_points) return DateOrder::kDayFirst;
  if (const std::optional<DateOrder> others = OnlyWay<DateOrder>(conventions.orders)) return *others;
  const std::string& text = orders_.differs.text;
  return InvalidArgumentError(rules.Place(orders_.differs.line, column.heading) + ": " + text + " may be " +
                              WithIsoDate(text, DateOrder::kDayFirst).value_or("") + " or " +
                              WithIsoDate(text, DateOrder::kMonthFirst).value_or("") +
                              ": use --dates day-first or --dates month-first");
}

Status ColumnSurvey::SettleNumbers(const Conventions& conventions, const ReadingRules& rules,
                                   FileColumn& column) const {
  ASSIGN_OR_RETURN(column.mark, MarkOf(conventions, rules, column));
  const std::string& grouped = numbers_[size_t(column.mark)].grouped;
  if (!grouped.empty() && marks_.Fits(size_t(column.mark)))
    column.guess = grouped + " is " + ReadNumber(grouped, column.mark).value_or("");
  return OkStatus();
}

Status ColumnSurvey::SettleDates(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const {
  const std::string example = rules.Place(short_year_.line, column.heading) + ": " + short_year_.text;
  if (short_year_ && may_begin_with_year_ && !rules.order && !rules.years.come_first) {
    return InvalidArgumentError(example + " may begin or end with its year: use --dates year-first, " +
                                "--dates day-first or --dates month-first");
  }
  ASSIGN_OR_RETURN(column.order, OrderOf(conventions, rules, column));
  if (!short_year_) return OkStatus();
  const std::string year = std::to_string(latest_short_year_);
  if (rules.last_likely_year && latest_short_year_ > *rules.last_likely_year) {
    return InvalidArgumentError(example + " may be in " + std::to_string(latest_short_year_ - 100) + " or in " + year +
                                ": use --last-year with the latest year that two digits can stand for");
  }
  column.guess = short_year_.text + " is in " + year;
  return OkStatus();
}

Status ColumnSurvey::SettleTimes(const ReadingRules& rules, FileColumn& column) const {
  if (!short_time_) return OkStatus();
  if (NameHasWord(column, {"lap", "laptime", "pace", "split", "duration", "length", "elapsed", "runtime"})) {
    return InvalidArgumentError(rules.Place(short_time_.line, column.heading) + ": " + short_time_.text +
                                " may be hours and minutes, or minutes and seconds: use --text " + column.name +
                                ", or create the table first");
  }
  column.guess = short_time_.text + " is hours and minutes";
  return OkStatus();
}

// The groups of 555 010 199 look like thousands, so only the column's name can decide.
bool ColumnSurvey::HasPhoneNumbers(const FileColumn& column) const {
  const std::string& example = numbers_[size_t(DecimalMark::kComma)].grouped;
  return std::max(DigitGroups(example, ' ').size(), DigitGroups(example, '.').size()) > 2 &&
         NameHasWord(column, {"phone", "telephone", "tel", "mobile", "cell", "fax", "telefon", "telefono"});
}

Status ColumnSurvey::InferType(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const {
  column.type = ColumnType::kText;
  if (count_ == 0 || HasPhoneNumbers(column)) return OkStatus();
  if (json_count_ == count_) column.type = ColumnType::kJson;
  if (is_truth_) column.type = ColumnType::kBoolean;
  if (HasNumbers()) {
    RETURN_IF_ERROR(SettleNumbers(conventions, rules, column));
    column.type = NumberType(column.mark);
  }
  if (!HasMoments() || MomentType() == ColumnType::kText) return OkStatus();
  if (version_ && !has_sure_date_ && !rules.order && !NameHasWord(column, {"date", "day", "datum", "fecha"})) {
    const bool is_doubtful = MayBeVersions() || NameHasWord(column, {"version", "release", "build"});
    if ((has_points_ && !orders_.Fits(0)) || (is_doubtful && has_strings_)) return OkStatus();
    if (is_doubtful) {
      const DateOrder order = orders_.Fits(0) ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
      return InvalidArgumentError(
          rules.Place(version_.line, column.heading) + ": " + version_.text + " may be the date " +
          WithIsoDate(version_.text, order).value_or("") +
          " or a text such as a version: use --dates day-first, --dates month-first or --text " + column.name);
    }
  }
  RETURN_IF_ERROR(SettleDates(conventions, rules, column));
  column.type = MomentType();
  return SettleTimes(rules, column);
}

Status ColumnSurvey::Settle(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const {
  if (!column.is_declared) return InferType(conventions, rules, column);
  if (HoldsNumbers(column.type)) {
    RETURN_IF_ERROR(SettleNumbers(conventions, rules, column));
  } else if (HoldsMoments(column.type)) {
    RETURN_IF_ERROR(SettleDates(conventions, rules, column));
  }
  return OkStatus();
}

}  // namespace orrery::cli
