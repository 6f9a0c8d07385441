// JsonPathLexer: the tokens of a jsonpath. One thread at a time.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status.h"

namespace orrery::sql {

enum class PathToken : uint8_t { kEnd, kSign, kName, kString, kVariable, kInteger, kDecimal };

class JsonPathLexer {
 public:
  explicit JsonPathLexer(std::string_view text) : text_(text) {}

  Status Advance();
  PathToken token() const { return token_; }
  // A sign as it is written: "**", "==". A name, string or variable without quotes and escapes.
  const std::string& value() const { return value_; }
  bool Is(std::string_view sign) const { return token_ == PathToken::kSign && value_ == sign; }
  // A word of the language, in any case; true, false and null in small letters alone.
  bool IsWord(std::string_view word) const;

  Status SyntaxError(std::string_view message = "syntax error") const;

 private:
  Status Quoted(PathToken token);
  Status Name();
  Status Number();
  Status Escape();
  Status HexEscape(size_t digits);
  Status Braces();
  Status AddCode(uint32_t code);
  Status SkipBlanks();

  std::string_view text_;
  size_t begin_ = 0;
  size_t at_ = 0;
  PathToken token_ = PathToken::kEnd;
  std::string value_;
  bool is_plain_ = false;  // a name without escapes
  uint32_t high_surrogate_ = 0;
};

}  // namespace orrery::sql
