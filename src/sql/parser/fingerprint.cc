#include "orrery/sql/parser/fingerprint.h"

#include <algorithm>
#include <charconv>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

class ConstantScanner {
 public:
  enum class Kind : uint8_t { kSpace, kWord, kSymbol, kConstant, kParameter };

  explicit ConstantScanner(std::string_view text) : rest_(text) {}

  bool Next() {
    if (rest_.empty()) return false;
    if (const size_t length = NumberLength(); length > 0) {
      text_ = rest_.substr(0, length);
      kind_ = expects_position_ ? Kind::kSymbol : Kind::kConstant;
    } else {
      const TextToken token = NextTextToken(rest_);
      text_ = token.text;
      kind_ = token.kind == TextToken::Kind::kSpace || text_ == ";" ? Kind::kSpace
              : token.kind == TextToken::Kind::kString              ? Kind::kConstant
              : token.kind == TextToken::Kind::kOther               ? Kind::kSymbol
              : text_[0] == '$'                                     ? Kind::kParameter
                                                                    : Kind::kWord;
    }
    rest_.remove_prefix(text_.size());
    if (kind_ == Kind::kSpace) return true;
    // The numbers in ORDER BY 1, 2 are positions. A parenthesis ends the search, so that no value is mistaken for one.
    const bool is_by = text_.size() == 2 && EqualsLower(text_, "by");
    const bool starts_list = is_by && (EqualsLower(previous_, "order") || EqualsLower(previous_, "group"));
    const bool is_bracket = std::string_view("()[").find(text_[0]) != std::string_view::npos;
    in_by_list_ = starts_list || (in_by_list_ && !is_bracket && !EqualsLower(text_, "select"));
    expects_position_ = starts_list || (in_by_list_ && text_ == ",");
    previous_ = text_;
    return true;
  }

  Kind kind() const { return kind_; }
  std::string_view text() const { return text_; }

 private:
  size_t NumberLength() const {
    const auto at = [&](size_t i) { return i < rest_.size() ? rest_[i] : ' '; };
    const auto is_digit = [&](size_t i) { return at(i) >= '0' && at(i) <= '9'; };
    const bool has_sign = at(0) == '-' && std::string_view("(,=<>+-*/[").find(previous_) != std::string_view::npos;
    size_t end = has_sign ? 1 : 0;
    if (!is_digit(end) && !(at(end) == '.' && is_digit(end + 1))) return 0;
    if (at(end) == '0' && std::string_view("xob").find(LowerAscii(at(end + 1))) != std::string_view::npos) {
      while (IsWordCharacter(at(end))) ++end;
      return end;
    }
    while (is_digit(end) || at(end) == '.' || at(end) == '_') ++end;
    if (LowerAscii(at(end)) == 'e') end += at(end + 1) == '-' || at(end + 1) == '+' ? 2 : 1;
    while (is_digit(end) || at(end) == '_') ++end;
    return end;
  }

  std::string_view rest_, text_, previous_;
  Kind kind_ = Kind::kSpace;
  bool in_by_list_ = false;
  bool expects_position_ = false;
};

}  // namespace

uint64_t Fingerprint(std::string_view text) {
  using Kind = ConstantScanner::Kind;
  uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  const auto add = [&](char c) { hash = (hash ^ uint8_t(c)) * 0x100000001b3; };
  // In a list after IN, VALUES or ARRAY, each constant resets the hash to what it was after the first.
  bool in_list = false;
  uint64_t after_first = 0;
  for (ConstantScanner scanner(text); scanner.Next();) {
    const std::string_view token = scanner.text();
    if (scanner.kind() == Kind::kSpace) continue;
    if (scanner.kind() == Kind::kConstant || scanner.kind() == Kind::kParameter) {
      add('\1');
      if (after_first != 0) hash = after_first;
      if (in_list) after_first = hash;
      continue;
    }
    for (const char c : token) add(scanner.kind() == Kind::kWord ? LowerAscii(c) : c);
    add(' ');
    if (token == "," || token == "(" || token == ")" || token == "[") continue;
    in_list = EqualsLower(token, "in") || EqualsLower(token, "values") || EqualsLower(token, "array");
    after_first = 0;
  }
  return hash;
}

std::string WithoutConstants(std::string_view text, size_t bytes_max) {
  using Kind = ConstantScanner::Kind;
  uint64_t last_number = 0;
  for (ConstantScanner scanner(text); scanner.Next();) {
    uint32_t number = 0;
    if (scanner.kind() == Kind::kParameter) std::from_chars(scanner.text().begin() + 1, scanner.text().end(), number);
    last_number = std::max<uint64_t>(last_number, number);
  }
  std::string out;
  size_t trimmed_size = 0;
  for (ConstantScanner scanner(text); scanner.Next();) {
    if (scanner.kind() == Kind::kSpace && out.empty()) continue;
    const std::string token =
        scanner.kind() == Kind::kConstant ? "$" + std::to_string(++last_number) : std::string(scanner.text());
    if (out.size() + token.size() > bytes_max) return out + "...";
    out += token;
    if (scanner.kind() != Kind::kSpace) trimmed_size = out.size();
  }
  out.resize(trimmed_size);
  return out;
}

}  // namespace orrery::sql
