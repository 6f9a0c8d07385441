// JsonLexer: the tokens of a JSON text, one after another. It keeps what an error shows: the line, and how far it read.
// One thread at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/base/status.h"

namespace orrery::sql {

enum class JsonToken : uint8_t {
  kEnd,
  kString,
  kNumber,
  kTrue,
  kFalse,
  kNull,
  kArrayBegin,
  kArrayEnd,
  kObjectBegin,
  kObjectEnd,
  kComma,
  kColon,
};

class JsonLexer {
 public:
  // `unescapes`: strings are to become text, so that escapes must mean characters that text can hold.
  JsonLexer(std::string_view text, bool unescapes) : text_(text), unescapes_(unescapes) {}

  Status Advance();
  JsonToken token() const { return token_; }
  size_t token_begin() const { return begin_; }
  size_t token_end() const { return end_; }
  // Of a string: whether it has any, and what it is without them.
  bool has_escapes() const { return has_escapes_; }
  const std::string& unescaped() const { return unescaped_; }

  // `expected`, but found the present token.
  Status Unexpected(std::string_view expected) const;

 private:
  Status String();
  Status Escape(size_t& at, uint32_t& high_surrogate);
  Status UnicodeEscape(size_t& at, uint32_t& high_surrogate);
  Status Number();
  Status Word();
  void Take(JsonToken token, size_t end) {
    token_ = token;
    end_ = end;
  }
  // Errors. The text up to `end_` is shown.
  Status Fault(std::string_view detail) const;
  Status FaultAt(size_t end, std::string_view detail);
  Status InvalidToken(size_t end);
  std::string Context() const;

  std::string_view text_;
  bool unescapes_;
  JsonToken token_ = JsonToken::kEnd;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t line_begin_ = 0;
  int line_ = 1;
  bool has_escapes_ = false;
  std::string unescaped_;
};

}  // namespace orrery::sql
