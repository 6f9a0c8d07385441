#include "sql/types/json/json_path_lexer.h"

#include <algorithm>

#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/number_literals.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kPathBlanks = " \t\n\r\f";
constexpr std::string_view kPathSigns = "?%$.[]{}()|&!=<>@#,*:-+/";

bool IsPathDigit(char c) { return c >= '0' && c <= '9'; }
char LowerCase(char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; }
bool EndsPathName(char c) {
  return kPathBlanks.find(c) != std::string_view::npos || kPathSigns.find(c) != std::string_view::npos || c == '"';
}
int PathHexValue(char c) {
  if (IsPathDigit(c)) return c - '0';
  c = LowerCase(c);
  return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

}  // namespace

Status JsonPathLexer::SyntaxError(std::string_view message) const {
  // PostgreSQL has read on behind a name, and of what is quoted it shows the last quote.
  std::string_view near = text_.substr(begin_, at_ - begin_);
  if (token_ == PathToken::kName) {
    const size_t end = std::min(text_.find_first_not_of(kPathBlanks, at_), text_.size());
    near = text_.substr(at_, end - at_);
  } else if (near.ends_with('"')) {
    near = "\"";
  }
  const std::string where = token_ == PathToken::kEnd || near.empty()
                                ? " at end of jsonpath input"
                                : " at or near \"" + std::string(near) + "\" of jsonpath input";
  return {Code::kInvalidArgument, "42601", std::string(message) + where};
}

bool JsonPathLexer::IsWord(std::string_view word) const {
  if (token_ != PathToken::kName || !is_plain_ || value_.size() != word.size()) return false;
  const bool is_exact = word == "true" || word == "false" || word == "null";
  for (size_t i = 0; i < word.size(); ++i) {
    if ((is_exact ? value_[i] : LowerCase(value_[i])) != word[i]) return false;
  }
  return true;
}

Status JsonPathLexer::SkipBlanks() {
  while (at_ < text_.size()) {
    if (kPathBlanks.find(text_[at_]) != std::string_view::npos) {
      ++at_;
    } else if (text_.substr(at_).starts_with("/*")) {
      const size_t end = text_.find("*/", at_ + 2);
      if (end == std::string_view::npos) {
        token_ = PathToken::kEnd;
        return SyntaxError("unexpected end of comment");
      }
      at_ = end + 2;
    } else {
      break;
    }
  }
  return OkStatus();
}

Status JsonPathLexer::Advance() {
  RETURN_IF_ERROR(SkipBlanks());
  begin_ = at_;
  value_.clear();
  if (at_ >= text_.size()) {
    token_ = PathToken::kEnd;
    return OkStatus();
  }
  const char c = text_[at_];
  const char following = at_ + 1 < text_.size() ? text_[at_ + 1] : '\0';
  if (c == '"') return Quoted(PathToken::kString);
  if (c == '$' && following == '"') {
    ++at_;
    return Quoted(PathToken::kVariable);
  }
  if (c == '$' && following != '\0' && !EndsPathName(following)) {
    ++at_;
    RETURN_IF_ERROR(Name());
    token_ = PathToken::kVariable;
    return OkStatus();
  }
  if (IsPathDigit(c) || (c == '.' && IsPathDigit(following))) return Number();
  if (!EndsPathName(c)) return Name();
  token_ = PathToken::kSign;
  for (const std::string_view sign : {"**", "==", "!=", "<>", "<=", ">=", "&&", "||"}) {
    if (!text_.substr(at_).starts_with(sign)) continue;
    value_ = sign == "<>" ? "!=" : sign;
    at_ += 2;
    return OkStatus();
  }
  value_ = c;
  ++at_;
  return OkStatus();
}

Status JsonPathLexer::Number() {
  token_ = PathToken::kInteger;
  const auto digits = [&] {
    const auto is_digit = [&](size_t i) { return i < text_.size() && IsPathDigit(text_[i]); };
    while (is_digit(at_) || (is_digit(at_ - 1) && is_digit(at_ + 1) && text_[at_] == '_')) ++at_;
  };
  if (text_[at_] == '0' && text_.substr(at_ + 1, 1).find_first_of("xXoObB") == 0) {
    size_t end = at_;
    while (end < text_.size() && !EndsPathName(text_[end])) ++end;
    if (std::optional<std::string> decimal = InputAsPlainDecimal(text_.substr(at_, end - at_))) {
      value_ = *std::move(decimal);
      at_ = end;
      return OkStatus();
    }
  }
  const bool has_zero = text_[at_] == '0' && at_ + 1 < text_.size() && IsPathDigit(text_[at_ + 1]);
  digits();
  if (has_zero) {
    at_ = begin_ + 2;
    return SyntaxError("trailing junk after numeric literal");
  }
  if (at_ < text_.size() && text_[at_] == '.') {
    token_ = PathToken::kDecimal;
    ++at_;
    digits();
  }
  if (at_ < text_.size() && LowerCase(text_[at_]) == 'e') {
    size_t exponent = at_ + 1;
    if (exponent < text_.size() && (text_[exponent] == '+' || text_[exponent] == '-')) ++exponent;
    if (exponent < text_.size() && IsPathDigit(text_[exponent])) {
      token_ = PathToken::kDecimal;
      at_ = exponent;
      digits();
    }
  }
  value_ = text_.substr(begin_, at_ - begin_);
  std::erase(value_, '_');
  if (at_ < text_.size() && !EndsPathName(text_[at_])) {
    at_ += Utf8CharBytes(text_.substr(at_));
    return SyntaxError("trailing junk after numeric literal");
  }
  return OkStatus();
}

Status JsonPathLexer::Name() {
  token_ = PathToken::kName;
  is_plain_ = true;
  while (at_ < text_.size() && !EndsPathName(text_[at_])) {
    if (text_[at_] == '\\') {
      is_plain_ = false;
      RETURN_IF_ERROR(Escape());
    } else {
      value_ += text_[at_++];
    }
  }
  return OkStatus();
}

Status JsonPathLexer::Quoted(PathToken token) {
  token_ = token;
  for (++at_; at_ < text_.size() && text_[at_] != '"';) {
    if (text_[at_] == '\\') {
      RETURN_IF_ERROR(Escape());
    } else {
      value_ += text_[at_++];
    }
  }
  if (at_ >= text_.size()) {
    token_ = PathToken::kEnd;
    return SyntaxError("unterminated quoted string");
  }
  ++at_;
  return OkStatus();
}

// text_[at_] is a backslash; goes behind what belongs to it.
Status JsonPathLexer::Escape() {
  if (at_ + 1 >= text_.size()) {
    at_ = text_.size();
    token_ = PathToken::kEnd;
    return SyntaxError("unexpected end after backslash");
  }
  constexpr std::string_view kKnown = "bfnrtv";
  constexpr std::string_view kMeant = "\b\f\n\r\t\v";
  const char c = text_[at_ + 1];
  at_ += 2;
  if (c == 'x') return HexEscape(2);
  if (c == 'u') return at_ < text_.size() && text_[at_] == '{' ? Braces() : HexEscape(4);
  const size_t known = kKnown.find(c);
  value_ += known == std::string_view::npos ? c : kMeant[known];
  return OkStatus();
}

Status JsonPathLexer::HexEscape(size_t digits) {
  uint32_t code = 0;
  for (size_t i = 0; i < digits; ++i) {
    const int digit = at_ < text_.size() ? PathHexValue(text_[at_]) : -1;
    if (digit < 0) {
      return SyntaxError(digits == 2 ? "invalid hexadecimal character sequence" : "invalid Unicode escape sequence");
    }
    code = code << 4 | uint32_t(digit);
    ++at_;
  }
  return AddCode(code);
}

Status JsonPathLexer::Braces() {
  constexpr size_t kDigitsMax = 6;
  uint32_t code = 0;
  size_t digits = 0;
  for (++at_; at_ < text_.size() && PathHexValue(text_[at_]) >= 0; ++at_) {
    code = code << 4 | uint32_t(PathHexValue(text_[at_]));
    if (++digits > kDigitsMax) break;
  }
  if (digits == 0 || digits > kDigitsMax || at_ >= text_.size() || text_[at_] != '}') {
    return SyntaxError("invalid Unicode escape sequence");
  }
  ++at_;
  return AddCode(code);
}

Status JsonPathLexer::AddCode(uint32_t code) {
  const auto fault = [](std::string_view detail) {
    return Status(Code::kInvalidArgument, "22P02", "invalid input syntax for type jsonpath").WithDetail(detail);
  };
  if (code == 0) {
    return Status(Code::kInvalidArgument, "22P05", "unsupported Unicode escape sequence")
        .WithDetail("\\u0000 cannot be converted to text.");
  }
  if (code >= 0xD800 && code < 0xDC00) {
    if (high_surrogate_ != 0) return fault("Unicode high surrogate must not follow a high surrogate.");
    if (!text_.substr(at_).starts_with("\\u")) return fault("Unicode low surrogate must follow a high surrogate.");
    high_surrogate_ = code;
    return OkStatus();
  }
  const bool is_low = code >= 0xDC00 && code < 0xE000;
  if (is_low != (high_surrogate_ != 0)) return fault("Unicode low surrogate must follow a high surrogate.");
  if (is_low) code = 0x10000 + ((high_surrogate_ & 0x3FF) << 10 | (code & 0x3FF));
  high_surrogate_ = 0;
  if (code > 0x10FFFF) return SyntaxError("invalid Unicode escape sequence");
  AppendUtf8(value_, code);
  return OkStatus();
}

}  // namespace orrery::sql
