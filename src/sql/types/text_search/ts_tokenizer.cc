#include "sql/types/text_search/ts_tokenizer.h"

#include <unicode/uchar.h>

#include <string>

#include "orrery/base/work_limits.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

bool IsAmongBytes(char c, std::string_view set) { return set.find(c) != std::string_view::npos; }
bool IsTokenDigit(char c) { return c >= '0' && c <= '9'; }
bool IsTokenLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool IsTokenSpace(char c) { return IsAmongBytes(c, " \t\n\r\f\v"); }
bool IsLabelByte(char c) { return IsTokenLetter(c) || IsTokenDigit(c); }
bool IsFileByte(char c) { return IsLabelByte(c) || c == '_'; }
bool IsUrlByte(char c) { return c > ' ' && c < '\x7F' && !IsAmongBytes(c, "\"<>\\^`{|}"); }
bool IsXmlNameByte(char c) { return IsLabelByte(c) || uint8_t(c) >= 0x80 || IsAmongBytes(c, ":_.-"); }
bool BeginsXmlName(char c) { return IsTokenLetter(c) || c == ':' || c == '_'; }
uint32_t FirstCodePointOf(std::string_view text) { return Utf8CodePoint(text.substr(0, Utf8CharBytes(text))); }

}  // namespace

bool TsTokenizer::IsWordCharacter(size_t i) const {
  return uint8_t(At(i)) < 0x80 ? IsLabelByte(At(i)) : IsAlphanumeric(FirstCodePointOf(text_.substr(i)));
}

// Combining marks continue a word.
TsTokenizer::Letters TsTokenizer::ReadLetters(size_t i) const {
  Letters out;
  for (out.end = i; out.end < text_.size(); out.end += Utf8CharBytes(text_.substr(out.end))) {
    const bool is_ascii = uint8_t(text_[out.end]) < 0x80;
    if (!IsWordCharacter(out.end) &&
        (is_ascii || out.end == i ||
         (U_GET_GC_MASK(UChar32(FirstCodePointOf(text_.substr(out.end)))) & U_GC_M_MASK) == 0))
      break;
    (IsTokenDigit(text_[out.end]) ? out.has_digit : out.has_letter) = true;
    out.is_ascii &= is_ascii;
  }
  return out;
}

// Labels are joined by one of ".-_". A host ends with a dot, two or more letters and perhaps a port.
TsTokenizer::Labels TsTokenizer::ReadLabels(size_t i) const {
  Labels out{.end = Skip(i, IsLabelByte)};
  while (out.end > i && IsAmongBytes(At(out.end), ".-_") && IsLabelByte(At(out.end + 1))) {
    const size_t label = out.end + 1;
    out.end = Skip(label, IsLabelByte);
    if (At(label - 1) == '.' && out.end - label >= 2 && Skip(label, IsTokenLetter) == out.end) out.host_end = out.end;
  }
  SpendWork(out.end - i);
  if (out.host_end == out.end && At(out.end) == ':' && IsTokenDigit(At(out.end + 1)))
    out.host_end = Skip(out.end + 1, IsTokenDigit);
  return out;
}

TsTokenizer::Found TsTokenizer::Address() {
  if (at_ < no_address_before_) return {};
  const Labels labels = ReadLabels(at_);
  if (const size_t end = At(labels.end) == '@' ? ReadLabels(labels.end + 1).host_end : 0) return {TsToken::kEmail, end};
  const size_t end = labels.host_end;
  if (end == 0) no_address_before_ = labels.end;
  else if (At(end) == '/' && IsUrlByte(At(end + 1))) return {TsToken::kUrl, Skip(end, IsUrlByte)};
  return {TsToken::kHost, end};
}

size_t TsTokenizer::ExponentEnd(size_t i) const {
  if (At(i) != 'e' && At(i) != 'E') return 0;
  i += IsAmongBytes(At(i + 1), "+-") ? 2U : 1U;
  return IsTokenDigit(At(i)) ? Skip(i, IsTokenDigit) : 0;
}

TsTokenizer::Found TsTokenizer::Number(size_t digits) const {
  size_t end = Skip(digits, IsTokenDigit);
  size_t dots = 0;
  for (; At(end) == '.' && IsTokenDigit(At(end + 1)); ++dots) end = Skip(end + 1, IsTokenDigit);
  SpendWork(end - digits);
  if (dots > 1) return digits > at_ ? Found{TsToken::kBlank, digits} : Found{TsToken::kVersion, end};
  if (const size_t exponent = ExponentEnd(end)) return {TsToken::kScientific, exponent};
  return {dots > 0 ? TsToken::kDecimal : digits > at_ ? TsToken::kSigned : TsToken::kUnsigned, end};
}

// `i` is at a component of a path: a name, perhaps after "." or "~", or one of ".", ".." and "~".
size_t TsTokenizer::FileEnd(size_t i) {
  if (i < no_file_before_) return 0;
  size_t end = 0;
  for (;; ++i) {
    const size_t begin = i;
    if (At(i) == '.' || At(i) == '~') ++i;
    if (At(begin) == '.' && At(i) == '.') {
      if (++i == text_.size() || At(i) == '/' || IsTokenSpace(At(i))) end = i;
    } else if (IsFileByte(At(i))) {
      while (IsFileByte(At(i)) || At(i) == '-' || (At(i) == '.' && IsFileByte(At(i + 1)))) ++i;
      end = i;
    }
    if (i == begin || At(i) != '/') break;
  }
  if (end == 0) no_file_before_ = i - 1;
  return end;
}

TsTokenizer::Found TsTokenizer::Compound(Letters first) const {
  Letters all = first;
  while (At(all.end) == '-') {
    const Letters part = ReadLetters(all.end + 1);
    if (!part.has_letter) break;
    all = {part.end, all.has_digit || part.has_digit, true, all.is_ascii && part.is_ascii};
  }
  if (all.end == first.end)
    return {all.has_digit ? TsToken::kNumWord : all.is_ascii ? TsToken::kAsciiWord : TsToken::kWord, all.end};
  return {all.has_digit ? TsToken::kNumCompound : all.is_ascii ? TsToken::kAsciiCompound : TsToken::kCompound, all.end};
}

TsTokenizer::Found TsTokenizer::Word() {
  if (IsTokenDigit(At(at_)) && ExponentEnd(Skip(at_, IsTokenDigit)) != 0) return Number(at_);
  const Letters word = ReadLetters(at_);
  const char next = At(word.end);
  if (word.is_ascii && next != ' ')
    if (const Found address = Address(); address.end != 0) return address;
  if (word.is_ascii || word.has_digit) {
    if (const size_t end = next == '@' ? ReadLabels(word.end + 1).host_end : 0) return {TsToken::kEmail, end};
    const bool may_be_file = next == '/' || (next == '.' && word.has_letter && IsFileByte(At(word.end + 1)));
    if (const size_t end = may_be_file ? FileEnd(word.end + 1) : 0) return {TsToken::kFile, end};
    if (!word.has_digit && text_.substr(word.end).starts_with("://")) return {TsToken::kProtocol, word.end + 3};
  }
  return word.has_letter ? Compound(word) : Number(at_);
}

TsTokenizer::Found TsTokenizer::Part() {
  if (whole_.kind == TsToken::kUrl)
    return At(at_) == '/' ? Found{TsToken::kUrlPath, whole_.end} : Found{TsToken::kHost, text_.find('/', at_)};
  if (At(at_) == '-') return {TsToken::kBlank, at_ + 1};
  const Letters part = ReadLetters(at_);
  // A hyphen behind the last part is not the sign of a number.
  if (part.end == whole_.end && At(part.end) == '-' && IsTokenDigit(At(part.end + 1))) ++whole_.end;
  return {part.has_digit ? TsToken::kNumPart : part.is_ascii ? TsToken::kAsciiPart : TsToken::kPart, part.end};
}

size_t TsTokenizer::EntityEnd() const {
  size_t begin = at_ + 1;
  size_t end = BeginsXmlName(At(begin)) ? Skip(begin, IsXmlNameByte) : begin;
  if (At(begin) == '#') {
    const bool is_hex = IsAmongBytes(At(++begin), "xX");
    if (is_hex) ++begin;
    end = Skip(begin, [&](char c) { return IsTokenDigit(c) || (is_hex && IsAmongBytes(c, "abcdefABCDEF")); });
  }
  return end > begin && At(end) == ';' ? end + 1 : 0;
}

size_t TsTokenizer::AttributesEnd(size_t i) const {
  for (char quote = 0; i < text_.size(); ++i) {
    SpendWork(4);
    const char c = text_[i];
    if (quote != 0 && c == '\\') ++i;
    else if (quote != 0) quote = c == quote ? '\0' : quote;
    else if (c == '"' || c == '\'') quote = c;
    else if (c == '>') return i + 1;
    else if (!IsLabelByte(c) && !IsTokenSpace(c) && !IsAmongBytes(c, "=-_#/:.&?%~")) break;
  }
  return 0;
}

size_t TsTokenizer::TagEnd() {
  const std::string_view rest = text_.substr(at_);
  if (rest.starts_with("<!--") && !has_no_comment_end_) {
    const size_t close = text_.find("-->", at_ + 4);
    has_no_comment_end_ = close == std::string_view::npos;
    return has_no_comment_end_ ? 0 : close + 3;
  }
  if (rest.starts_with("<!D") || rest.starts_with("<!d") || rest.starts_with("<?x")) return AttributesEnd(at_ + 3);
  const bool closes = At(at_ + 1) == '/';
  const size_t begin = at_ + (closes ? 2 : 1);
  if (!(closes ? IsTokenLetter(At(begin)) : BeginsXmlName(At(begin)))) return 0;
  const size_t end = Skip(begin, IsXmlNameByte);
  if (text_.substr(end).starts_with("/>")) return end + 2;
  if (At(end) != '>' && !IsTokenSpace(At(end))) return 0;
  const std::string name = ToLowerText(text_.substr(begin, end - begin));
  if (name == "script" || name == "style") in_script_ = !closes;
  return AttributesEnd(end);
}

size_t TsTokenizer::BlankEnd() const {
  size_t end = at_;
  do {
    end += Utf8CharBytes(text_.substr(end));
  } while (end < text_.size() && At(end) != '<' &&
           (in_script_ || (!IsWordCharacter(end) && !IsAmongBytes(At(end), "-+&/"))));
  return end;
}

TsTokenizer::Found TsTokenizer::Symbol() {
  if (in_script_ && At(at_) != '<') return {};
  switch (At(at_)) {
    case '<': return {TsToken::kTag, TagEnd()};
    case '&': return {TsToken::kEntity, EntityEnd()};
    case '/': return {TsToken::kFile, FileEnd(at_ + 1)};
    case '~': return {TsToken::kFile, FileEnd(at_)};
    case '.': return {TsToken::kFile, IsAmongBytes(At(at_ + 1), "./") ? FileEnd(at_) : 0};
    case '+':
    case '-': return IsTokenDigit(At(at_ + 1)) ? Number(at_ + 1) : Found{};
    default: return {};
  }
}

std::optional<TsToken> TsTokenizer::Next() {
  SpendWork(64);
  if (at_ >= text_.size()) return std::nullopt;
  Found found = at_ < whole_.end ? Part() : !in_script_ && IsWordCharacter(at_) ? Word() : Symbol();
  if (found.end == 0) found = {TsToken::kBlank, BlankEnd()};
  const TsToken token{found.kind, text_.substr(at_, found.end - at_)};
  if (token.has_parts()) whole_ = found;
  else at_ = found.end;
  return token;
}

}  // namespace orrery::sql
