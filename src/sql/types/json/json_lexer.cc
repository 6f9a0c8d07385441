#include "sql/types/json/json_lexer.h"

#include "orrery/sql/types/json_text.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

bool IsJsonDigit(char c) { return c >= '0' && c <= '9'; }
// What an error takes for part of a word.
bool IsJsonWordPart(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || IsJsonDigit(c) || c == '_' || (uint8_t(c) & 0x80) != 0;
}

// The end of the number that begins at `at`, behind its sign; `valid` is whether it is one.
size_t EndOfNumber(std::string_view text, size_t at, bool& valid) {
  const auto digits = [&] {
    const size_t first = at;
    while (at < text.size() && IsJsonDigit(text[at])) ++at;
    return at > first;
  };
  if (at < text.size() && text[at] == '0') {
    ++at;
    valid = true;
  } else {
    valid = digits();
  }
  if (at < text.size() && text[at] == '.') {
    ++at;
    valid = digits() && valid;
  }
  if (at < text.size() && (text[at] == 'e' || text[at] == 'E')) {
    ++at;
    if (at < text.size() && (text[at] == '+' || text[at] == '-')) ++at;
    valid = digits() && valid;
  }
  for (; at < text.size() && IsJsonWordPart(text[at]); ++at) valid = false;
  return at;
}

int HexValue(char c) {
  if (IsJsonDigit(c)) return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

constexpr std::string_view kNoLow = "Unicode low surrogate must follow a high surrogate.";

}  // namespace

bool IsJsonNumber(std::string_view text) {
  bool valid = false;
  return !text.empty() && EndOfNumber(text, text[0] == '-' ? 1 : 0, valid) == text.size() && valid;
}

Status JsonLexer::Advance() {
  size_t at = end_;
  for (; at < text_.size(); ++at) {
    const char c = text_[at];
    if (c != ' ' && c != '\t' && c != '\n' && c != '\r') break;
    if (c != '\n') continue;
    ++line_;
    line_begin_ = at + 1;
  }
  begin_ = at;
  if (at >= text_.size()) {
    Take(JsonToken::kEnd, at);
    return OkStatus();
  }
  switch (text_[at]) {
    case '{': Take(JsonToken::kObjectBegin, at + 1); return OkStatus();
    case '}': Take(JsonToken::kObjectEnd, at + 1); return OkStatus();
    case '[': Take(JsonToken::kArrayBegin, at + 1); return OkStatus();
    case ']': Take(JsonToken::kArrayEnd, at + 1); return OkStatus();
    case ',': Take(JsonToken::kComma, at + 1); return OkStatus();
    case ':': Take(JsonToken::kColon, at + 1); return OkStatus();
    case '"': return String();
    default: return text_[at] == '-' || IsJsonDigit(text_[at]) ? Number() : Word();
  }
}

Status JsonLexer::Number() {
  bool valid = false;
  const size_t end = EndOfNumber(text_, begin_ + (text_[begin_] == '-' ? 1 : 0), valid);
  if (!valid) return InvalidToken(end);
  Take(JsonToken::kNumber, end);
  return OkStatus();
}

Status JsonLexer::Word() {
  size_t end = begin_;
  while (end < text_.size() && IsJsonWordPart(text_[end])) ++end;
  if (end == begin_) return InvalidToken(end + 1);
  const std::string_view word = text_.substr(begin_, end - begin_);
  if (word == "true") Take(JsonToken::kTrue, end);
  else if (word == "false") Take(JsonToken::kFalse, end);
  else if (word == "null") Take(JsonToken::kNull, end);
  else return InvalidToken(end);
  return OkStatus();
}

Status JsonLexer::String() {
  has_escapes_ = false;
  uint32_t high_surrogate = 0;
  size_t at = begin_ + 1;
  size_t copied = at;  // what stands before it is in `unescaped_`, once there are escapes
  for (; at < text_.size() && text_[at] != '"'; ++at) {
    const char c = text_[at];
    if (uint8_t(c) < ' ') {
      constexpr std::string_view kHex = "0123456789abcdef";
      std::string code = "0x";
      code += kHex[uint8_t(c) >> 4];
      code += kHex[uint8_t(c) & 15];
      return FaultAt(at, "Character with value " + code + " must be escaped.");
    }
    if (c != '\\') {
      if (high_surrogate != 0) return FaultAt(at + Utf8CharBytes(text_.substr(at)), kNoLow);
      continue;
    }
    if (unescapes_) {
      if (!has_escapes_) unescaped_.clear();
      unescaped_ += text_.substr(copied, at - copied);
      has_escapes_ = true;
    }
    RETURN_IF_ERROR(Escape(at, high_surrogate));
    copied = at + 1;
  }
  if (at >= text_.size()) return InvalidToken(text_.size());
  if (high_surrogate != 0) return FaultAt(at + 1, kNoLow);
  if (has_escapes_) unescaped_ += text_.substr(copied, at - copied);
  Take(JsonToken::kString, at + 1);
  return OkStatus();
}

// text_[at] is a backslash; leaves `at` at the last character that belongs to it.
Status JsonLexer::Escape(size_t& at, uint32_t& high_surrogate) {
  if (++at >= text_.size()) return InvalidToken(text_.size());
  if (text_[at] == 'u') return UnicodeEscape(at, high_surrogate);
  const size_t end = at + Utf8CharBytes(text_.substr(at));
  if (high_surrogate != 0) return FaultAt(end, kNoLow);
  constexpr std::string_view kKnown = "\"\\/bfnrt";
  constexpr std::string_view kMeant = "\"\\/\b\f\n\r\t";
  const size_t known = kKnown.find(text_[at]);
  if (known == std::string_view::npos) {
    return FaultAt(end, "Escape sequence \"\\" + std::string(text_.substr(at, end - at)) + "\" is invalid.");
  }
  if (unescapes_) unescaped_ += kMeant[known];
  return OkStatus();
}

Status JsonLexer::UnicodeEscape(size_t& at, uint32_t& high_surrogate) {
  uint32_t code = 0;
  for (int i = 0; i < 4; ++i) {
    if (++at >= text_.size()) return InvalidToken(text_.size());
    const int digit = HexValue(text_[at]);
    if (digit < 0) {
      return FaultAt(at + Utf8CharBytes(text_.substr(at)), "\"\\u\" must be followed by four hexadecimal digits.");
    }
    code = code << 4 | uint32_t(digit);
  }
  if (!unescapes_) return OkStatus();
  if (code >= 0xD800 && code < 0xDC00) {
    if (high_surrogate != 0) return FaultAt(at + 1, "Unicode high surrogate must not follow a high surrogate.");
    high_surrogate = code;
    return OkStatus();
  }
  const bool is_low = code >= 0xDC00 && code < 0xE000;
  if (is_low != (high_surrogate != 0)) return FaultAt(at + 1, kNoLow);
  if (is_low) code = 0x10000 + ((high_surrogate & 0x3FF) << 10 | (code & 0x3FF));
  high_surrogate = 0;
  if (code == 0) {
    return FaultAt(at + 1, "\\u0000 cannot be converted to text.").WithSqlState("22P05");
  }
  AppendUtf8(unescaped_, code);
  return OkStatus();
}

Status JsonLexer::Unexpected(std::string_view expected) const {
  if (token_ == JsonToken::kEnd) return Fault("The input string ended unexpectedly.");
  return Fault(std::string(expected) + ", but found \"" + std::string(text_.substr(begin_, end_ - begin_)) + "\".");
}

Status JsonLexer::InvalidToken(size_t end) {
  end_ = end;
  token_ = JsonToken::kString;  // not the end, whatever it was before
  return Fault("Token \"" + std::string(text_.substr(begin_, end - begin_)) + "\" is invalid.");
}

Status JsonLexer::FaultAt(size_t end, std::string_view detail) {
  end_ = end;
  token_ = JsonToken::kString;
  return Fault(detail);
}

Status JsonLexer::Fault(std::string_view detail) const {
  const bool is_zero = detail.starts_with("\\u0000");
  ErrorFields fields;
  fields.detail = detail;
  fields.where = Context();
  return Status(Code::kInvalidArgument, "22P02",
                is_zero ? "unsupported Unicode escape sequence" : "invalid input syntax for type json")
      .WithFields(std::move(fields));
}

// The line up to the end of the token, as far as it is not too long.
std::string JsonLexer::Context() const {
  size_t begin = line_begin_;
  while (end_ >= begin + 50) begin += Utf8CharBytes(text_.substr(begin));
  if (begin - line_begin_ <= 3) begin = line_begin_;
  const bool is_cut = token_ != JsonToken::kEnd && end_ < text_.size() && text_[end_] != '\n' && text_[end_] != '\r';
  return "JSON data, line " + std::to_string(line_) + ": " + (begin > line_begin_ ? "..." : "") +
         std::string(text_.substr(begin, end_ - begin)) + (is_cut ? "..." : "");
}

}  // namespace orrery::sql
