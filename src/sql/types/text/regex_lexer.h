// The words of a regular expression.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/types/text/regex_syntax.h"

namespace orrery::sql {

struct RegexToken {
  enum class Kind : uint8_t {
    kEnd,
    kChar,        // `value`
    kClass,       // \d, \s, \w: `set`, complemented if `negative`
    kAny,         // .
    kBracket,     // [ or [^ (negative): the parser reads on with the functions for brackets
    kOpen,        // ( with value 1, (?: with value 0
    kClose,       // )
    kOr,          // |
    kAssertion,   // `assertion`
    kLook,        // (?= …: `ahead`, `negative`
    kBackref,     // `value`
    kQuantifier,  // `min`, `max`, `preference`
    kBrace,       // {: the parser reads on with Braces
  };
  Kind kind = Kind::kEnd;
  uint32_t value = 0;
  const CharSet* set = nullptr;
  RegexAssertion assertion = RegexAssertion::kLineStart;
  bool ahead = false;
  bool negative = false;
  int min = 1;
  int max = 1;
  uint8_t preference = 0;  // kLonger, kShorter or neither
};

class RegexLexer {
 public:
  // Reads the options that a pattern starts with: ***: ***= (?i).
  static StatusOr<RegexLexer> Make(std::string_view pattern, RegexOptions options);

  const RegexOptions& options() const { return options_; }
  // `groups`: how many have been opened; decides whether \10 is a back reference.
  StatusOr<RegexToken> Next(int groups);
  // After kBracket: the set, up to the closing bracket.
  StatusOr<CharSet> Bracket();
  // After kBrace: the quantifier, up to the closing brace.
  StatusOr<RegexToken> Braces();

 private:
  struct Member {  // one end of a range in brackets, or a class
    uint32_t value = 0;
    const CharSet* set = nullptr;
    bool negative = false;
  };

  Status ReadPrefix();
  Status ReadEmbeddedOptions();
  void SkipBlanks();
  StatusOr<RegexToken> Special(uint32_t c, int groups);
  StatusOr<RegexToken> Parenthesis(int groups);
  StatusOr<int> BraceNumber();
  StatusOr<RegexToken> Escape(int groups);
  StatusOr<RegexToken> NumericEscape(int groups);
  StatusOr<uint32_t> Digits(uint32_t base, size_t least, size_t most);
  StatusOr<Member> BracketMember();
  StatusOr<Member> NamedMember(uint32_t kind);
  RegexToken Quantifier(int min, int max);
  Status AddRange(uint32_t first, CharSet& set);

  bool AtEnd() const { return at_ >= text_.size(); }
  uint32_t Peek(size_t ahead = 0) const { return at_ + ahead < text_.size() ? text_[at_ + ahead] : 0; }
  bool Eat(uint32_t c) {
    if (AtEnd() || text_[at_] != c) return false;
    ++at_;
    return true;
  }

  std::vector<uint32_t> text_;  // code points
  size_t at_ = 0;
  RegexOptions options_;
};

}  // namespace orrery::sql
