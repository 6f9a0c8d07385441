#include "sql/session/runner/literals.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <limits>

namespace orrery::sql {
namespace {

constexpr size_t kTextBytesMax = 8192;
constexpr size_t kLiteralsMax = 64;
constexpr size_t kDigitsMax = 18;

bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f'; }
bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsOfWord(char c) {
  const char lower = char(c | 0x20);
  return (lower >= 'a' && lower <= 'z') || IsDigit(c) || c == '_' || uint8_t(c) >= 0x80;
}
// `:=` names an argument.
bool IsOperator(char c) { return std::string_view("+-*/<>=~!@#%^&|`?:").find(c) != std::string_view::npos; }
bool IsArithmetic(char c) { return c == '+' || c == '-' || c == '*' || c == '/'; }

// The type of a numeric constant of at most kDigitsMax characters. kInvalid for ±2147483648, whose type depends on the
// minus signs before it: the parser folds those into a constant, but not into a parameter.
Oid TypeOfNumber(std::string_view number) {
  if (number.find('.') != std::string_view::npos) return oid::kNumeric;
  int64_t value = 0;
  std::from_chars(number.data(), number.data() + number.size(), value);
  const int64_t excess = std::abs(value) - std::numeric_limits<int32_t>::max();
  return excess <= 0 ? oid::kInt4 : excess == 1 ? oid::kInvalid : oid::kInt8;
}

bool IsWord(std::string_view text, std::string_view lower) {
  return text.size() == lower.size() &&
         std::equal(text.begin(), text.end(), lower.begin(), [](char a, char b) { return char(a | 0x20) == b; });
}
bool IsAnyOf(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::any_of(words.begin(), words.end(), [&](std::string_view word) { return IsWord(text, word); });
}

class LiteralReader {
 public:
  explicit LiteralReader(std::string_view text) : text_(text) {}

  std::optional<TextWithoutLiterals> Read() {
    const std::string_view command = WordAt(SkipBlanks(0));
    if (text_.size() > kTextBytesMax || !IsAnyOf(command, {"select", "insert", "update", "delete"})) return {};
    while (at_ < text_.size()) {
      const char c = text_[at_];
      const char next = at_ + 1 < text_.size() ? text_[at_ + 1] : '\0';
      if (c == '$' || (c == '-' && next == '-') || (c == '/' && next == '*')) return {};
      if (c == ';' && SkipBlanks(at_ + 1) != text_.size()) return {};
      if (c == '\'') {
        if (!ReadString()) return {};
      } else if (c == '"') {
        const size_t end = text_.find('"', at_ + 1);
        if (end == std::string_view::npos) return {};
        CopyTo(end + 1);
      } else if (IsDigit(c) || (c == '-' && IsDigit(next) && IsSign())) {
        ReadNumber();
      } else if (IsOfWord(c)) {
        const std::string_view word = WordAt(at_);
        if (IsWord(word, "select") && word.data() != command.data()) return {};
        SeeWord(command, word);
        CopyTo(at_ + word.size());
      } else {
        depth_ += (c == '(' || c == '[') ? 1 : (c == ')' || c == ']') ? -1 : 0;
        CopyTo(at_ + 1);
      }
    }
    if (out_.literals.empty()) return {};
    return std::move(out_);
  }

 private:
  enum class Place : uint8_t { kOther, kCondition, kSet, kCells };

  std::string_view WordAt(size_t at) const {
    size_t end = at;
    while (end < text_.size() && IsOfWord(text_[end])) ++end;
    return text_.substr(at, end - at);
  }
  size_t SkipBlanks(size_t at) const {
    while (at < text_.size() && IsBlank(text_[at])) ++at;
    return at;
  }
  // The last character before it, and the one `n` further in front.
  char Before(size_t at, size_t n = 0) const {
    while (at > 0 && IsBlank(text_[at - 1])) --at;
    return at > n ? text_[at - 1 - n] : ' ';
  }
  void CopyTo(size_t end) {
    out_.text.append(text_.substr(at_, end - at_));
    at_ = end;
  }

  void SeeWord(std::string_view command, std::string_view word) {
    if (IsWord(command, "insert")) {
      if (IsWord(word, "values")) {
        place_ = Place::kCells;
        depth_ = 0;
      } else if (depth_ == 0) {
        place_ = Place::kOther;
      }
    } else if (IsWord(word, "where")) {
      place_ = Place::kCondition;
    } else if (IsWord(word, "set") && IsWord(command, "update")) {
      place_ = Place::kSet;
    } else if (IsWord(word, "returning")) {
      place_ = Place::kOther;
    }
  }

  bool IsSign() const {
    const char before = Before(at_);
    return before == '(' || before == ',' || before == '=' || IsArithmetic(before);
  }

  // False: it is of a kind that needs more than to be copied.
  bool ReadString() {
    if (at_ > 0 && (IsOfWord(text_[at_ - 1]) || text_[at_ - 1] == '&')) return false;  // E'', U&''
    std::string value;
    size_t end = at_ + 1;
    for (;; ++end) {
      if (end >= text_.size() || text_[end] == '\\') return false;
      if (text_[end] == '\'') {
        if (end + 1 >= text_.size() || text_[end + 1] != '\'') break;
        ++end;
      }
      value += text_[end];
    }
    if (Begins()) {
      Take(end + 1, {.value = std::move(value)});
    } else {
      CopyTo(end + 1);
    }
    return true;
  }

  void ReadNumber() {
    const auto skip_digits = [&](size_t at) {
      while (at < text_.size() && IsDigit(text_[at])) ++at;
      return at;
    };
    size_t end = skip_digits(at_ + (text_[at_] == '-' ? 1 : 0));
    if (end + 1 < text_.size() && text_[end] == '.' && IsDigit(text_[end + 1])) end = skip_digits(end + 1);
    const std::string_view next = text_.substr(end, 2);
    if (next == "e+" || next == "e-" || next == "E+" || next == "E-") return CopyTo(skip_digits(end + 2));
    const bool ends = end == text_.size() || (!IsOfWord(text_[end]) && text_[end] != '.');
    if (!ends || end - at_ > kDigitsMax || (at_ > 0 && text_[at_ - 1] == '.')) return CopyTo(end);
    const std::string_view number = text_.substr(at_, end - at_);
    // The sign is an operator: -32768::int2 is out of range, and -0 is not the negative zero of a floating-point type.
    const bool is_zero = number.find_first_not_of("-0.") == std::string_view::npos;
    if (number[0] == '-' && (is_zero || text_.substr(SkipBlanks(end), 2) == "::")) return CopyTo(end);
    const Oid type = IsOperand() ? TypeOfNumber(number) : oid::kInvalid;
    if (type == oid::kInvalid && !Begins()) return CopyTo(end);
    Take(end, {.value = std::string(number), .is_number = true, .type = type});
  }

  void Take(size_t end, Literal literal) {
    if (!Ends(end) || out_.literals.size() >= kLiteralsMax) return CopyTo(end);
    out_.literals.push_back(std::move(literal));
    out_.text.append("$").append(std::to_string(out_.literals.size()));
    at_ = end;
  }

  // Whether what stands before it makes it a value by itself.
  bool Begins() const {
    const char before = Before(at_);
    if (place_ == Place::kCells) return depth_ == 1 && (before == '(' || before == ',');
    if (place_ == Place::kOther) return false;
    if (before == '=') return !IsOperator(Before(at_, 1));
    return place_ == Place::kCondition && before == '>' && Before(at_, 1) == '@' && !IsOperator(Before(at_, 2));
  }

  // Whether an arithmetic operator in a SET clause precedes the literal.
  bool IsOperand() const { return place_ == Place::kSet && IsArithmetic(Before(at_)) && !IsOperator(Before(at_, 1)); }

  // Whether nothing more belongs to the value but a cast: no operator, no second part of a string.
  bool Ends(size_t end) const {
    end = SkipBlanks(end);
    if (text_.substr(end, 2) == "::") {
      end += 2;
      const std::string_view type = WordAt(end);
      if (type.empty()) return false;
      end = SkipBlanks(end + type.size());
    }
    const char next = end < text_.size() ? text_[end] : ';';
    if (place_ == Place::kCells) return next == ',' || next == ')';
    if (next == ')' || next == ';' || (next == ',' && place_ == Place::kSet)) return true;
    return IsAnyOf(WordAt(end), {"and", "or", "where", "order", "limit", "for", "returning"});
  }

  const std::string_view text_;
  size_t at_ = 0;
  Place place_ = Place::kOther;
  int depth_ = 0;  // of brackets
  TextWithoutLiterals out_;
};

}  // namespace

std::optional<TextWithoutLiterals> TakeLiterals(std::string_view text) { return LiteralReader(text).Read(); }

}  // namespace orrery::sql
