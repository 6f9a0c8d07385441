// Regular expressions as PostgreSQL reads them (documentation, section 9.7.3), taken apart into what a match is
// made of. An RegexExpr is a language that an automaton can decide. A RegexPart is the tree that finds where groups
// matched: its regular leaves need no more than their language, the others say how the text is divided among
// their children, and which division is preferred.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "sql/types/text/regex_charset.h"

namespace orrery::sql {

inline constexpr int kRepeatForever = 256;  // counts in braces go to 255

struct RegexOptions {
  bool ignore_case = false;
  bool dot_stops_at_newline = false;  // '.' and [^…] do not match a newline
  bool lines = false;                 // '^' and '$' match at newlines, too
  bool expanded = false;              // blanks and comments are skipped
  bool literal = false;               // no character is special
  bool basic = false;                 // POSIX's basic expressions: refused
  bool extended_only = false;         // POSIX's extended expressions, without PostgreSQL's escapes
  LetterSet letters = LetterSet::kUnicode;
};

enum class RegexAssertion : uint8_t {
  kLineStart,
  kLineEnd,
  kTextStart,
  kTextEnd,
  kWordStart,
  kWordEnd,
  kWordBorder,
  kNoWordBorder
};

struct RegexExpr;
using RegexExprPtr = std::shared_ptr<const RegexExpr>;
struct RegexExpr {
  enum class Kind : uint8_t { kEmpty, kSet, kConcat, kAlternate, kRepeat, kAssert, kLook };
  Kind kind = Kind::kEmpty;
  size_t set = 0;   // kSet: into ParsedRegex::sets
  size_t look = 0;  // kLook: into ParsedRegex::looks
  RegexAssertion assertion = RegexAssertion::kLineStart;
  int min = 1;  // kRepeat
  int max = 1;
  std::vector<RegexExprPtr> children;
};

// (?=…), (?!…), (?<=…), (?<!…).
struct RegexLook {
  RegexExprPtr language;
  bool ahead = true;
  bool negative = false;
};

// Preferences of a part and what lies in it.
enum PartFlags : uint8_t {
  kLonger = 1,
  kShorter = 2,
  kMixed = 4,  // parts below differ in preference
  kHasGroup = 8,
  kHasBackref = 16
};

struct RegexPart;
using RegexPartPtr = std::unique_ptr<RegexPart>;
struct RegexPart {
  enum class Kind : uint8_t { kRegular, kBackref, kConcat, kAlternate, kRepeat, kWrap };
  Kind kind = Kind::kRegular;
  uint8_t flags = 0;
  int group = 0;     // 0: none
  int referred = 0;  // kBackref: its group
  int min = 1;       // kBackref, kRepeat
  int max = 1;
  RegexExprPtr language;  // of a back reference: that of its group, so that it contains all matches
  std::vector<RegexPartPtr> children;
  size_t id = 0;  // parts are numbered from 0
};

struct ParsedRegex {
  // Of sets; used by assertions.
  static constexpr size_t kNewlineSet = 0;
  static constexpr size_t kWordSet = 1;

  RegexPartPtr root;
  std::vector<CharSet> sets;
  std::vector<RegexLook> looks;  // those within others come first
  int group_count = 0;
  size_t part_count = 0;
  bool ignore_case = false;
  LetterSet letters = LetterSet::kUnicode;
  bool lines = false;
};

// 2201B with PostgreSQL's words if it is malformed.
StatusOr<ParsedRegex> ParseRegex(std::string_view pattern, RegexOptions options);

Status RegexError(std::string_view what);

}  // namespace orrery::sql
