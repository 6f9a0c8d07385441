// Number formats are described in ECMA-376, part 1, sections 18.8.30 and 18.8.31.
#include "cli/table_file/cell_format.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "cli/table_file/values.h"

namespace orrery::cli {

namespace {

constexpr int64_t kMillisecondsPerDay = 86'400'000;

// The first section of a format, which applies to positive numbers.
struct FormatSection {
  std::string symbols;  // in lower case, without literal text, colours and conditions
  std::string mask;     // the symbols and the literal text
  bool has_elapsed_time = false;
};

FormatSection FirstSection(std::string_view code) {
  FormatSection section;
  for (size_t i = 0; i < code.size() && code[i] != ';'; ++i) {
    const char c = code[i];
    if (c == '"' || c == '[') {
      const size_t end = std::min(code.find(c == '"' ? '"' : ']', i + 1), code.size());
      const std::string_view inside = code.substr(i + 1, end - i - 1);
      if (c == '"') section.mask += inside;
      else if (!inside.empty() && inside.find_first_not_of("hmsHMS") == std::string_view::npos)
        section.has_elapsed_time = true;
      i = end;
    } else if (c == '\\' || c == '_' || c == '*') {
      if (++i < code.size() && c == '\\') section.mask += code[i];
    } else {
      section.symbols += c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c;
      section.mask += c;
    }
  }
  return section;
}

// A format that pads whole numbers with zeros, and adds no unit or currency: 00000, 000-0000, "No. "0000.
bool IsCodeMask(const FormatSection& section) {
  const auto zeros = [](const std::string& text) { return std::count(text.begin(), text.end(), '0'); };
  const auto is_plain = [](char c) { return c != '$' && uint8_t(c) < 0x80 && (c < '1' || c > '9'); };
  return zeros(section.symbols) >= 2 && zeros(section.mask) == zeros(section.symbols) && section.mask.ends_with('0') &&
         section.symbols.find_first_not_of("0-+() ") == std::string::npos &&
         std::all_of(section.mask.begin(), section.mask.end(), is_plain);
}

// Digits beyond the mask go before its first one.
std::string Masked(std::string digits, std::string mask) {
  const size_t first = mask.find('0');
  for (size_t i = mask.size(); i > 0 && !digits.empty(); --i) {
    if (mask[i - 1] != '0') continue;
    mask[i - 1] = digits.back();
    digits.pop_back();
  }
  return mask.insert(first, digits);
}

// The stored number with all its digits, but without the noise of binary arithmetic: 0.30000000000000004 is 0.3.
std::string NumberText(const std::string& stored, double number) {
  const std::string_view magnitude = std::string_view(stored).substr(stored.starts_with('-') ? 1 : 0);
  if (!magnitude.starts_with('0') && magnitude.find_first_not_of("0123456789") == std::string_view::npos) return stored;
  char text[64];
  std::snprintf(text, sizeof text, "%.15g", number);
  constexpr double kLarge = 1e12;
  constexpr size_t kShortDigits = 12;
  const bool is_large = std::abs(number) >= kLarge;
  const bool is_noise = !is_large && DigitsOf(text).value_or(Digits()).significant.size() <= kShortDigits;
  constexpr double kBigintLimit = 1e18;
  const bool is_plain = std::abs(number) >= 1e-4 && std::abs(number) < kBigintLimit;
  if (is_noise) return text;
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  return {text, std::to_chars(text, text + sizeof text, number, format).ptr};
}

// Spreadsheets count milliseconds, but a day with few decimals is too coarse for them: 0.354167 is 08:30.
int64_t MillisecondsOf(const std::string& stored, double days) {
  constexpr int kCoarseDecimals = 8;
  const bool is_coarse = DigitsOf(stored).value_or(Digits()).exponent >= -kCoarseDecimals;
  const double milliseconds = days * double(kMillisecondsPerDay);
  return is_coarse ? std::llround(milliseconds / 1000) * 1000 : std::llround(milliseconds);
}

std::string ClockText(int64_t milliseconds) {
  const long long size = std::llabs(milliseconds);
  char text[64];
  std::snprintf(text, sizeof text, "%s%02lld:%02lld:%02lld.%03lld", milliseconds < 0 ? "-" : "", size / 3'600'000,
                size / 60'000 % 60, size / 1000 % 60, size % 1000);
  const std::string out = text;
  return size % 1000 == 0 ? out.substr(0, out.find('.')) : out;
}

std::string DateText(int64_t milliseconds, DateSystem dates) {
  const int64_t time = (milliseconds % kMillisecondsPerDay + kMillisecondsPerDay) % kMillisecondsPerDay;
  int64_t days = (milliseconds - time) / kMillisecondsPerDay;
  constexpr int64_t kFrom1904 = 1462;
  constexpr int64_t kFalseLeapDay = 60;  // spreadsheets count 29 February 1900
  constexpr int64_t kUnixEpoch = 25569;
  const std::string clock = time == 0 ? "" : " " + ClockText(time);
  if (dates == DateSystem::k1904) days += kFrom1904;
  else if (days == kFalseLeapDay) return "1900-02-29" + clock;
  else if (days > 0 && days < kFalseLeapDay) ++days;
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days - kUnixEpoch))};
  char text[64];
  std::snprintf(text, sizeof text, "%04d-%02u-%02u", int(date.year()), unsigned(date.month()), unsigned(date.day()));
  return text + clock;
}

}  // namespace

CellFormat::CellFormat(std::string_view code) {
  const FormatSection section = FirstSection(code);
  const auto has = [&](const char* symbols) { return section.symbols.find_first_of(symbols) != std::string::npos; };
  if (section.has_elapsed_time) {
    kind_ = Kind::kDuration;
  } else if (has("dmyhs")) {
    kind_ = has("hs") && !has("dy") ? Kind::kTime : Kind::kDate;
  } else if (IsCodeMask(section)) {
    kind_ = Kind::kCode;
    mask_ = section.mask;
  }
}

CellFormat CellFormat::BuiltIn(int number) {
  const auto within = [number](int first, int last) { return number >= first && number <= last; };
  if (number == 46) return CellFormat("[h]:mm:ss");
  if (within(18, 21) || within(32, 33) || within(45, 47)) return CellFormat("h:mm:ss");
  return CellFormat(within(14, 22) || within(27, 36) || within(50, 58) ? "yyyy-mm-dd" : "");
}

Field CellFormat::Read(const std::string& stored, DateSystem dates) const {
  const std::string text(Trimmed(stored));
  const double number = std::strtod(text.c_str(), nullptr);
  if (!DigitsOf(text) || !std::isfinite(number)) return {stored, FieldForm::kString};
  constexpr double kFirstDay = -693'593;  // the years 1 to 9999
  constexpr double kLastDay = 2'958'466;
  if (kind_ == Kind::kNumber || kind_ == Kind::kCode || number < kFirstDay || number >= kLastDay) {
    const std::string digits = NumberText(text, number);
    const bool is_code = kind_ == Kind::kCode && digits.find_first_not_of("0123456789") == std::string::npos;
    return is_code ? Field{Masked(digits, mask_), FieldForm::kCode} : Field{digits, FieldForm::kExact};
  }
  const int64_t milliseconds = MillisecondsOf(text, number);
  if (kind_ == Kind::kDuration) return {ClockText(milliseconds), FieldForm::kDuration};
  const bool is_in_day = milliseconds >= 0 && milliseconds < kMillisecondsPerDay;
  if (is_in_day && (kind_ == Kind::kTime || dates == DateSystem::k1900))
    return {ClockText(milliseconds), FieldForm::kExact};
  // A time format hides whole days: a few are elapsed time, many are a date.
  constexpr double kElapsedDaysMax = 366;
  if (kind_ == Kind::kTime && number < kElapsedDaysMax) return {ClockText(milliseconds), FieldForm::kDuration};
  return {DateText(milliseconds, dates), FieldForm::kExact};
}

std::string UnescapedCellText(std::string_view text) {
  constexpr std::string_view kStart = "_x00";
  constexpr size_t kEscapeSize = 7;
  std::string out;
  for (size_t at = 0; (at = text.find(kStart)) != std::string_view::npos && at + kEscapeSize <= text.size();) {
    unsigned code = 0;
    const char* const last = text.data() + at + kEscapeSize - 1;
    const bool is_escape =
        std::from_chars(text.data() + at + kStart.size(), last, code, 16).ptr == last && *last == '_' && code < 0x80;
    out += text.substr(0, at);
    out += is_escape ? char(code) : '_';
    text.remove_prefix(at + (is_escape ? kEscapeSize : 1));
  }
  return out + std::string(text);
}

}  // namespace orrery::cli
