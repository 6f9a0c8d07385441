#include "cli/table_file/column.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "cli/table_file/json_lines.h"

namespace orrery::cli {

namespace {

Status WouldChange(std::string_view text, const std::string& loss, const FileColumn& column) {
  return InvalidArgumentError(std::string(text) + " would lose " + loss + " in a column of type " +
                              std::string(SqlName(column.type)) + ": use --round to allow that" +
                              (column.is_declared ? "" : ", or --text " + column.name));
}

// "$1,234.50", "-$5", "($5.00)", "5.00-", "007.50".
std::optional<std::string> ReadAmount(std::string text, DecimalMark mark) {
  if (const size_t symbol = text.find('$'); symbol != text.npos) text.erase(symbol, 1);
  std::string_view amount = Trimmed(text);
  const size_t size = amount.size();
  if (amount.starts_with('(') && amount.ends_with(')')) amount = amount.substr(1, size - 2);
  else if (amount.starts_with('-')) amount.remove_prefix(1);
  else if (amount.ends_with('-')) amount.remove_suffix(1);
  const std::string sign = amount.size() < size ? "-" : "";
  amount = Trimmed(amount);
  while (amount.size() > 1 && amount[0] == '0' && amount[1] >= '0' && amount[1] <= '9') amount.remove_prefix(1);
  return ReadNumber(sign + std::string(amount), mark);
}

StatusOr<std::string> SqlNumber(const Field& field, const FileColumn& column, const ReadingRules& rules) {
  std::string text(Trimmed(field.text));
  if (field.form == FieldForm::kCode) std::erase_if(text, [](char c) { return c < '0' || c > '9'; });
  const DecimalMark mark = field.form == FieldForm::kExact ? DecimalMark::kPoint : column.mark;
  const bool is_money = column.type == ColumnType::kMoney;
  const std::optional<std::string> read = is_money ? ReadAmount(text, mark) : ReadNumber(text, mark);
  if (is_money && !read) {  // the server would ignore commas anywhere in it
    return InvalidArgumentError(text + " is not an amount with a decimal " +
                                (mark == DecimalMark::kPoint ? "point" : "comma") +
                                " and no currency symbol other than $: correct it, or use --decimal");
  }
  const std::string number = read.value_or(text);
  if (!column.is_declared) return number;
  const std::optional<Digits> digits = DigitsOf(number);
  if (!digits) return number;
  constexpr int kBigintDigitsMax = 19;
  const bool is_whole = digits->exponent >= 0;
  if (column.type == ColumnType::kBigint && is_whole && digits->exponent < kBigintDigitsMax) {  // 12.0, 1.2e1
    if (digits->significant.empty()) return std::string("0");
    return (number.starts_with('-') ? "-" : "") + digits->significant + std::string(size_t(digits->exponent), '0');
  }
  if (rules.may_round || digits->significant.empty()) return number;
  if (column.scale && -digits->exponent > *column.scale) return WouldChange(text, "digits", column);
  // A floating-point column is expected to approximate fractions, but not identifiers and counts.
  if (is_whole && number.find('e') == std::string::npos) {
    const bool is_changed =
        (column.type == ColumnType::kDouble && !digits->Equal(std::strtod(number.c_str(), nullptr))) ||
        (column.type == ColumnType::kReal && !digits->Equal(std::strtof(number.c_str(), nullptr)));
    if (is_changed) return WouldChange(text, "digits", column);
  }
  return number;
}

// The part of a date or time in SQL's spelling that the column has no room for; empty: none.
std::string LostPart(std::string_view text, const FileColumn& column) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return "";
  const size_t clock = text.rfind(' ', colon) + 1;  // 0 without a date
  const size_t zone = std::min(text.find_first_not_of("0123456789:.", colon), text.size());
  const auto is_zero = [](std::string_view part) { return part.find_first_of("123456789") == std::string_view::npos; };
  if (column.type == ColumnType::kDate) return is_zero(text.substr(clock, zone - clock)) ? "" : "its time of day";
  if (column.type == ColumnType::kTime && clock > 0) return "its date";
  if (column.type != ColumnType::kTimestampWithZone && !is_zero(text.substr(zone))) return "its time zone";
  constexpr int kMicrosecondDigits = 6;
  const size_t point = text.find('.', colon);
  if (point >= zone) return "";
  const size_t held = std::min(point + 1 + size_t(column.scale.value_or(kMicrosecondDigits)), zone);
  return is_zero(text.substr(held, zone - held)) ? "" : "digits of its seconds";
}

// "3/4/…", "03 04 …": the server would read it in the order of its DateStyle.
bool BeginsWithDayOrMonth(std::string_view text) {
  const size_t end = text.find_first_not_of("0123456789");
  return end >= 1 && end <= 2 && end + 1 < text.size() && text[end] != ':' && text[end + 1] >= '0' &&
         text[end + 1] <= '9';
}

StatusOr<std::string> SqlMoment(std::string_view text, const FileColumn& column, const ReadingRules& rules) {
  const std::optional<Moment> moment = ReadMoment(text, column.order, rules.years);
  const std::optional<std::string> spelled = moment ? moment->text : WithIsoDate(text, column.order, rules.years);
  if (!spelled) {
    if (column.type == ColumnType::kTime || !BeginsWithDayOrMonth(text)) return std::string(text);
    return InvalidArgumentError(std::string(text) + " is not a date with the " +
                                (column.order == DateOrder::kDayFirst ? "day" : "month") +
                                " first: correct it, or use --dates with the other order");
  }
  const std::string lost = rules.may_round ? "" : LostPart(*spelled, column);
  if (!lost.empty()) return WouldChange(text, lost, column);
  return *spelled;
}

}  // namespace

std::string_view SqlName(ColumnType type) {
  constexpr std::array<std::string_view, 13> kNames = {"text",
                                                       "boolean",
                                                       "bigint",
                                                       "numeric",
                                                       "money",
                                                       "real",
                                                       "double precision",
                                                       "date",
                                                       "time",
                                                       "timestamp",
                                                       "timestamp with time zone",
                                                       "interval",
                                                       "jsonb"};
  return kNames[size_t(type)];
}

StatusOr<SqlValue> ValueOf(const Field& field, const FileColumn& column, const ReadingRules& rules) {
  const bool is_string = field.form == FieldForm::kString;
  if (column.type == ColumnType::kText) {
    const bool is_null = field.empty() ? field.form == FieldForm::kWritten : !is_string && rules.IsNullText(field);
    return is_null ? SqlValue() : SqlValue(field.text);
  }
  if (column.type == ColumnType::kJson && is_string && rules.kind == FileKind::kJsonLines)
    return SqlValue(JsonOfString(field.text));
  const std::string_view text = Trimmed(field.text);
  if (text.empty() || rules.IsNullText(field)) return SqlValue();
  if (!HoldsNumbers(column.type) && !HoldsMoments(column.type)) return SqlValue(text);
  ASSIGN_OR_RETURN(std::string value,
                   HoldsNumbers(column.type) ? SqlNumber(field, column, rules) : SqlMoment(text, column, rules));
  return SqlValue(std::move(value));
}

}  // namespace orrery::cli
