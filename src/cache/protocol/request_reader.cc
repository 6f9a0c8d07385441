#include "cache/protocol/request_reader.h"

#include <algorithm>
#include <charconv>
#include <limits>

namespace orrery::cache {
namespace {

constexpr int64_t kWordsUnknownMax = 10;  // while nobody knows who speaks, as in Redis
constexpr int64_t kBytesUnknownMax = 16'384;

Status ProtocolError(std::string_view what) { return InvalidArgumentError("Protocol error: " + std::string(what)); }

bool IsSpace(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

// What stands behind a backslash between double quotes; moves `at` behind it.
char Unescaped(std::string_view line, size_t& at) {
  const char c = line[at++];
  if (c == 'x' && at + 1 < line.size() && HexDigit(line[at]) >= 0 && HexDigit(line[at + 1]) >= 0) {
    at += 2;
    return char(HexDigit(line[at - 2]) * 16 + HexDigit(line[at - 1]));
  }
  constexpr std::string_view kNames = "nrtba";
  constexpr std::string_view kMeanings = "\n\r\t\b\a";
  const size_t known = kNames.find(c);
  return known == std::string_view::npos ? c : kMeanings[known];
}

// A word in quotes, `at` behind the first one. False: it does not end, or goes on behind its end.
bool ReadQuoted(std::string_view line, char quote, size_t& at, std::string& word) {
  while (at < line.size()) {
    const char c = line[at++];
    if (c == quote) return at == line.size() || IsSpace(line[at]);
    if (c != '\\' || at == line.size()) {
      word += c;
    } else if (quote == '"') {
      word += Unescaped(line, at);
    } else if (line[at] == '\'') {
      word += line[at++];
    } else {
      word += c;
    }
  }
  return false;
}

}  // namespace

std::optional<std::vector<std::string>> SplitLine(std::string_view line) {
  std::vector<std::string> words;
  for (size_t at = 0;;) {
    while (at < line.size() && IsSpace(line[at])) ++at;
    if (at == line.size()) return words;
    std::string& word = words.emplace_back();
    while (at < line.size() && !IsSpace(line[at])) {
      const char c = line[at++];
      if (c != '"' && c != '\'') {
        word += c;
      } else if (!ReadQuoted(line, c, at, word)) {
        return std::nullopt;
      } else {
        break;
      }
    }
  }
}

std::optional<int64_t> ParseInteger(std::string_view text) {
  int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (text.empty() || error != std::errc() || stopped != end) return std::nullopt;
  const std::string_view digits = text.substr(text[0] == '-' ? 1 : 0);
  if (digits[0] == '0' && text != "0") return std::nullopt;
  return value;
}

std::optional<uint64_t> ParseCursor(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  const std::string_view digits = text.substr(is_negative || text.starts_with('+') ? 1 : 0);
  if (text.empty()) return 0;
  uint64_t value = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stopped, error] = std::from_chars(digits.data(), end, value);
  if (digits.empty() || error != std::errc() || stopped != end) return std::nullopt;
  return is_negative ? -value : value;
}

void RequestReader::Append(std::string_view bytes) {
  if (consumed_ == buffer_.size() && consumed_ > 0) {
    buffer_.clear();
    position_ -= consumed_;
    consumed_ = 0;
  } else if (consumed_ > buffer_.size() / 2) {
    buffer_.erase(0, consumed_);
    position_ -= consumed_;
    consumed_ = 0;
  }
  buffer_ += bytes;
}

void RequestReader::Shrink(size_t kept_bytes) {
  if (buffer_.capacity() <= kept_bytes || buffered_bytes() > kept_bytes) return;
  buffer_ = buffer_.substr(consumed_);
  buffer_.shrink_to_fit();
  position_ -= consumed_;
  consumed_ = 0;
  if (typed_.capacity() + words_.capacity() + places_.capacity() > kept_bytes / sizeof(std::string_view)) {
    typed_ = decltype(typed_)();
    words_ = decltype(words_)();
    if (places_.empty()) places_ = decltype(places_)();
  }
}

std::string RequestReader::TakeRest() {
  std::string rest = buffer_.substr(consumed_);
  buffer_.clear();
  consumed_ = position_ = 0;
  return rest;
}

bool RequestReader::BeginsWithTls() const {
  constexpr char kHandshake = 0x16;
  return buffer_.size() > consumed_ && buffer_[consumed_] == kHandshake;
}

// The next line without its end; nothing: it is not whole.
StatusOr<std::optional<std::string_view>> RequestReader::Line(std::string_view too_long) {
  const std::string_view rest = std::string_view(buffer_).substr(position_);
  const size_t end = rest.find('\r');
  if (end == std::string_view::npos && rest.size() > limits_.line_bytes_max) return ProtocolError(too_long);
  if (end == std::string_view::npos || end + 1 >= rest.size()) return std::optional<std::string_view>();
  position_ += end + 2;
  return std::optional(rest.substr(0, end));
}

StatusOr<RequestReader::Got> RequestReader::ReadLine() {
  const std::string_view rest = std::string_view(buffer_).substr(position_);
  const size_t end = rest.find('\n');
  if (end == std::string_view::npos) {
    if (rest.size() > limits_.line_bytes_max) return ProtocolError("too big inline request");
    return Got::kNothing;
  }
  auto words = SplitLine(rest.substr(0, end > 0 && rest[end - 1] == '\r' ? end - 1 : end));
  if (!words) return ProtocolError("unbalanced quotes in request");
  consumed_ = position_ += end + 1;
  typed_ = std::move(*words);
  words_.assign(typed_.begin(), typed_.end());
  return words_.empty() ? Got::kSomething : Got::kRequest;
}

StatusOr<RequestReader::Got> RequestReader::ReadCount() {
  ASSIGN_OR_RETURN(const auto line, Line("too big mbulk count string"));
  if (!line) return Got::kNothing;
  const auto count = ParseInteger(line->substr(1));
  if (!count || *count > std::numeric_limits<int32_t>::max()) return ProtocolError("invalid multibulk length");
  if (*count > kWordsUnknownMax && !is_known_) return ProtocolError("unauthenticated multibulk length");
  words_left_ = std::max<int64_t>(0, *count);
  if (words_left_ == 0) consumed_ = position_;
  return Got::kSomething;
}

StatusOr<RequestReader::Got> RequestReader::ReadWord() {
  if (length_ < 0) {
    ASSIGN_OR_RETURN(const auto line, Line("too big bulk count string"));
    if (!line) return Got::kNothing;
    if (line->empty() || line->front() != '$') {
      return ProtocolError("expected '$', got '" + std::string(line->empty() ? "\r" : line->substr(0, 1)) + "'");
    }
    const auto length = ParseInteger(line->substr(1));
    if (!length || *length < 0 || *length > limits_.string_bytes_max) return ProtocolError("invalid bulk length");
    if (*length > kBytesUnknownMax && !is_known_) return ProtocolError("unauthenticated bulk length");
    length_ = *length;
  }
  if (position_ - consumed_ + size_t(length_) > limits_.request_bytes_max) return ProtocolError("too big request");
  if (buffer_.size() - position_ < size_t(length_) + 2) return Got::kNothing;
  places_.emplace_back(position_ - consumed_, size_t(length_));
  position_ += size_t(length_) + 2;
  length_ = -1;
  if (--words_left_ > 0) return Got::kSomething;
  Finish();
  return Got::kRequest;
}

// The common case in one pass: a complete, well-formed request of short words. False: nothing was consumed.
bool RequestReader::ReadShortRequest() {
  constexpr size_t kNumberMax = 999;
  const std::string_view bytes = std::string_view(buffer_).substr(position_, limits_.request_bytes_max);
  size_t at = 0;
  // 0 unless the next line is the type and a small positive number.
  const auto head = [&](char type) -> size_t {
    if (at + 1 >= bytes.size() || bytes[at++] != type || bytes[at] == '0') return 0;
    size_t number = 0;
    while (at < bytes.size() && bytes[at] >= '0' && bytes[at] <= '9' && number <= kNumberMax)
      number = number * 10 + size_t(bytes[at++] - '0');
    at += 2;
    return at <= bytes.size() && bytes[at - 2] == '\r' && number <= kNumberMax ? number : 0;
  };
  words_.clear();
  for (size_t left = head('*'); left > 0; --left) {
    const size_t size = head('$');
    if (size == 0 || int64_t(size) > limits_.string_bytes_max || at + size + 2 > bytes.size()) return false;
    words_.emplace_back(&bytes[at], size);
    at += size + 2;
  }
  if (!words_.empty()) consumed_ = position_ += at;
  return !words_.empty();
}

void RequestReader::Finish() {
  words_.clear();
  for (const auto& [begin, size] : places_) words_.emplace_back(buffer_.data() + consumed_ + begin, size);
  places_.clear();
  consumed_ = position_;
}

StatusOr<std::optional<std::span<const std::string_view>>> RequestReader::Next() {
  using Result = std::optional<std::span<const std::string_view>>;
  if (is_known_ && words_left_ == 0 && ReadShortRequest()) return Result(words_);
  while (position_ < buffer_.size()) {
    StatusOr<Got> got = words_left_ > 0 ? ReadWord() : buffer_[position_] == '*' ? ReadCount() : ReadLine();
    if (!got.ok()) return got.status();
    if (*got == Got::kNothing) break;
    if (*got == Got::kRequest) return Result(words_);
  }
  return Result();
}

}  // namespace orrery::cache
