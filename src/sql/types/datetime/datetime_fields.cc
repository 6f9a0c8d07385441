#include "sql/types/datetime/datetime_fields.h"

#include <charconv>

#include "sql/types/datetime/datetime_words.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

constexpr size_t kFieldsMax = 25;
constexpr size_t kWordBytes = 10;  // so many letters of a word count

bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
bool IsPunctuation(char c) { return c > ' ' && c < 127 && !IsDigit(c) && !IsAlpha(c); }

class Splitter {
 public:
  explicit Splitter(std::string_view text) : in_(text) {}

  // False if a character fits nowhere.
  bool Next(DateTimeField& field) {
    using Kind = DateTimeField::Kind;
    const char c = in_[0];
    if (IsDigit(c)) {
      Take(field, IsDigit);
      return AfterDigits(field);
    }
    if (c == '.') {
      Take(field);
      Take(field, IsDigit);
      return true;
    }
    if (IsAlpha(c)) {
      field.kind = Kind::kWord;
      Take(field, IsAlpha);
      const char next = Peek();
      // The rest of a date or of a zone's name; after a sign or digit only if the word means nothing by itself.
      if (next == '-' || next == '/' || next == '.' ||
          ((next == '+' || IsDigit(next)) && FindDateWord(field.text).kind == DateWord::Kind::kUnknown)) {
        field.kind = Kind::kDate;
        Take(field, [](char d) {
          return IsAlpha(d) || IsDigit(d) || std::string_view("+-/_.:").find(d) != std::string_view::npos;
        });
      }
      return true;
    }
    // A sign.
    Take(field);
    while (IsBlank(Peek())) in_.remove_prefix(1);
    if (IsDigit(Peek())) {
      field.kind = Kind::kSigned;
      Take(field, [](char d) { return IsDigit(d) || d == ':' || d == '.' || d == '-'; });
      return true;
    }
    field.kind = Kind::kSpecial;
    Take(field, IsAlpha);
    return field.text.size() > 1;
  }

  // Steps over blanks and punctuation that only parts fields. False if what follows fits nowhere.
  bool SkipSeparators() {
    for (; !in_.empty(); in_.remove_prefix(1)) {
      const char c = in_[0];
      if (IsDigit(c) || IsAlpha(c) || c == '.' || c == '+' || c == '-') return true;
      if (!IsBlank(c) && !IsPunctuation(c)) return false;
    }
    return true;
  }
  bool empty() const { return in_.empty(); }

 private:
  char Peek() const { return in_.empty() ? '\0' : in_[0]; }
  void Take(DateTimeField& field) {
    const char c = in_[0];
    field.text += c >= 'A' && c <= 'Z' ? char(c + 32) : c;
    in_.remove_prefix(1);
  }
  template <class F>
  void Take(DateTimeField& field, F&& belongs) {
    while (!in_.empty() && belongs(in_[0])) Take(field);
  }

  bool AfterDigits(DateTimeField& field) {
    using Kind = DateTimeField::Kind;
    const char delimiter = Peek();
    if (delimiter == ':') {
      field.kind = Kind::kTime;
      Take(field, [](char c) { return IsDigit(c) || c == ':' || c == '.'; });
    } else if (delimiter == '-' || delimiter == '/' || delimiter == '.') {
      Take(field);
      field.kind = Kind::kDate;
      if (IsDigit(Peek())) {
        if (delimiter == '.') field.kind = Kind::kNumber;
        Take(field, IsDigit);
        if (Peek() != delimiter) return true;
        field.kind = Kind::kDate;
        Take(field, [&](char c) { return IsDigit(c) || c == delimiter; });
      } else {
        Take(field, [&](char c) { return IsDigit(c) || IsAlpha(c) || c == delimiter; });
      }
    }
    return true;
  }

  std::string_view in_;
};

}  // namespace

std::optional<std::vector<DateTimeField>> SplitDateTime(std::string_view text, size_t bytes_max) {
  std::vector<DateTimeField> fields;
  size_t bytes = 0;
  Splitter splitter(text);
  while (true) {
    if (!splitter.SkipSeparators()) return std::nullopt;
    if (splitter.empty()) return fields;
    if (fields.size() >= kFieldsMax) return std::nullopt;
    DateTimeField& field = fields.emplace_back();
    if (!splitter.Next(field)) return std::nullopt;
    bytes += field.text.size() + 1;
    if (bytes > bytes_max) return std::nullopt;
  }
}

DateWord FindDateWord(std::string_view word) {
  using Kind = DateWord::Kind;
  struct Named {
    std::string_view name;
    Kind kind;
    int value;
  };
  const auto label = [](std::string_view name, DateLabel l) { return Named{name, Kind::kLabel, int(l)}; };
  const auto special = [](std::string_view name, DateSpecial s) { return Named{name, Kind::kSpecial, int(s)}; };
  static const Named kNames[] = {{"at", Kind::kIgnored, 0},
                                 {"on", Kind::kIgnored, 0},
                                 {"ad", Kind::kEra, 0},
                                 {"bc", Kind::kEra, 1},
                                 {"am", Kind::kHalfOfDay, 0},
                                 {"pm", Kind::kHalfOfDay, 12},
                                 {"dst", Kind::kDaylight, 3600},
                                 label("y", DateLabel::kYear),
                                 label("m", DateLabel::kMonth),
                                 label("d", DateLabel::kDay),
                                 label("h", DateLabel::kHour),
                                 label("mm", DateLabel::kMinute),
                                 label("s", DateLabel::kSecond),
                                 label("j", DateLabel::kJulian),
                                 label("jd", DateLabel::kJulian),
                                 label("julian", DateLabel::kJulian),
                                 label("t", DateLabel::kTime),
                                 label("dow", DateLabel::kOther),
                                 label("doy", DateLabel::kOther),
                                 label("isodow", DateLabel::kOther),
                                 label("isoyear", DateLabel::kOther),
                                 special("now", DateSpecial::kNow),
                                 special("today", DateSpecial::kToday),
                                 special("tomorrow", DateSpecial::kTomorrow),
                                 special("yesterday", DateSpecial::kYesterday),
                                 special("epoch", DateSpecial::kEpoch),
                                 special("infinity", DateSpecial::kInfinity),
                                 special("-infinity", DateSpecial::kMinusInfinity),
                                 special("allballs", DateSpecial::kAllBalls)};
  word = word.substr(0, kWordBytes);
  for (const Named& n : kNames) {
    if (n.name == word) return {n.kind, n.value};
  }
  if (const int month = MonthByName(word); month != 0) return {Kind::kMonth, month};
  if (IsDayName(word)) return {Kind::kDayOfWeek, 0};
  return {};
}

std::optional<int64_t> TakeInteger(std::string_view& text, int64_t min, int64_t max) {
  const size_t sign = !text.empty() && (text[0] == '-' || text[0] == '+') ? 1 : 0;
  size_t end = sign;
  while (end < text.size() && IsDigit(text[end])) ++end;
  if (end == sign) return 0;
  int64_t value = 0;
  const char* const begin = text.data() + (text[0] == '+' ? 1 : 0);
  const auto [stop, error] = std::from_chars(begin, text.data() + end, value);
  text.remove_prefix(end);
  if (error != std::errc() || value < min || value > max) return std::nullopt;
  return value;
}

std::optional<double> ReadFraction(std::string_view text) {
  if (text.size() == 1) return 0;
  const std::string number = "0" + std::string(text);
  double fraction = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), fraction);
  if (error != std::errc() || end != number.data() + number.size()) return std::nullopt;
  return fraction;
}

}  // namespace orrery::sql
