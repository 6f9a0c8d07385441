#include "sql/types/text/regex_lexer.h"

#include <optional>

#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

bool IsDigit(uint32_t c) { return c >= '0' && c <= '9'; }
bool IsLetter(uint32_t c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool IsBlank(uint32_t c) { return c == ' ' || (c >= 9 && c <= 13); }

RegexToken Character(uint32_t c) { return {.kind = RegexToken::Kind::kChar, .value = c}; }
RegexToken Asserts(RegexAssertion assertion) { return {.kind = RegexToken::Kind::kAssertion, .assertion = assertion}; }
RegexToken ClassToken(std::string_view name, LetterSet letters, bool negative) {
  return {.kind = RegexToken::Kind::kClass, .set = FindCharClass(name, letters), .negative = negative};
}

Status BadEscape() { return RegexError("invalid escape \\ sequence"); }
Status UnclosedBracket() { return RegexError("brackets [] not balanced"); }
Status BadRange() { return RegexError("invalid character range"); }

// POSIX's names of collating elements.
struct Named {
  std::string_view name;
  char c;
};
constexpr Named kElements[] = {{"NUL", 0},
                               {"alert", 7},
                               {"backspace", 8},
                               {"tab", 9},
                               {"newline", 10},
                               {"vertical-tab", 11},
                               {"form-feed", 12},
                               {"carriage-return", 13},
                               {"ESC", 27},
                               {"space", ' '},
                               {"exclamation-mark", '!'},
                               {"quotation-mark", '"'},
                               {"number-sign", '#'},
                               {"dollar-sign", '$'},
                               {"percent-sign", '%'},
                               {"ampersand", '&'},
                               {"apostrophe", '\''},
                               {"left-parenthesis", '('},
                               {"right-parenthesis", ')'},
                               {"asterisk", '*'},
                               {"plus-sign", '+'},
                               {"comma", ','},
                               {"hyphen", '-'},
                               {"hyphen-minus", '-'},
                               {"period", '.'},
                               {"full-stop", '.'},
                               {"slash", '/'},
                               {"solidus", '/'},
                               {"zero", '0'},
                               {"one", '1'},
                               {"two", '2'},
                               {"three", '3'},
                               {"four", '4'},
                               {"five", '5'},
                               {"six", '6'},
                               {"seven", '7'},
                               {"eight", '8'},
                               {"nine", '9'},
                               {"colon", ':'},
                               {"semicolon", ';'},
                               {"less-than-sign", '<'},
                               {"equals-sign", '='},
                               {"greater-than-sign", '>'},
                               {"question-mark", '?'},
                               {"commercial-at", '@'},
                               {"left-square-bracket", '['},
                               {"backslash", '\\'},
                               {"reverse-solidus", '\\'},
                               {"right-square-bracket", ']'},
                               {"circumflex", '^'},
                               {"circumflex-accent", '^'},
                               {"underscore", '_'},
                               {"low-line", '_'},
                               {"grave-accent", '`'},
                               {"left-brace", '{'},
                               {"left-curly-bracket", '{'},
                               {"vertical-line", '|'},
                               {"right-brace", '}'},
                               {"right-curly-bracket", '}'},
                               {"tilde", '~'},
                               {"DEL", 127}};
std::optional<uint32_t> FindElement(std::string_view name) {
  for (const Named& n : kElements) {
    if (n.name == name) return uint32_t(n.c);
  }
  return std::nullopt;
}

}  // namespace

StatusOr<RegexLexer> RegexLexer::Make(std::string_view pattern, RegexOptions options) {
  RegexLexer lexer;
  lexer.options_ = options;
  lexer.text_.reserve(pattern.size());
  while (!pattern.empty()) {
    const std::string_view c = pattern.substr(0, Utf8CharBytes(pattern));
    lexer.text_.push_back(Utf8CodePoint(c));
    pattern.remove_prefix(c.size());
  }
  RETURN_IF_ERROR(lexer.ReadPrefix());
  if (lexer.options_.basic) return UnsupportedError("basic regular expressions");
  return lexer;
}

Status RegexLexer::ReadPrefix() {
  if (options_.literal) return OkStatus();
  if (text_.size() >= 4 && text_[0] == '*' && text_[1] == '*' && text_[2] == '*') {
    at_ = 4;
    if (text_[3] == '?') return RegexError("invalid regexp (reg version 0.8)");
    if (text_[3] == '=') {
      options_ = {.ignore_case = options_.ignore_case, .literal = true, .letters = options_.letters};
      return OkStatus();
    }
    if (text_[3] != ':') return RegexError("quantifier operand invalid");
    options_.basic = options_.extended_only = false;
  }
  if (options_.basic || options_.extended_only) return OkStatus();
  if (Peek() == '(' && Peek(1) == '?' && IsLetter(Peek(2))) return ReadEmbeddedOptions();
  return OkStatus();
}

Status RegexLexer::ReadEmbeddedOptions() {
  for (at_ += 2; IsLetter(Peek()); ++at_) {
    RegexOptions& o = options_;
    switch (text_[at_]) {
      case 'b': o.basic = true; break;
      case 'c': o.ignore_case = false; break;
      case 'e': o.extended_only = true; break;
      case 'i': o.ignore_case = true; break;
      case 'm':
      case 'n': o.dot_stops_at_newline = o.lines = true; break;
      case 'p': o.dot_stops_at_newline = true, o.lines = false; break;
      case 'q': o.literal = true; break;
      case 's': o.dot_stops_at_newline = o.lines = false; break;
      case 't': o.expanded = false; break;
      case 'w': o.dot_stops_at_newline = false, o.lines = true; break;
      case 'x': o.expanded = true; break;
      default: return RegexError("invalid embedded option");
    }
  }
  if (!Eat(')')) return RegexError("invalid embedded option");
  if (options_.literal) options_ = {.ignore_case = options_.ignore_case, .literal = true, .letters = options_.letters};
  return OkStatus();
}

void RegexLexer::SkipBlanks() {
  while (!AtEnd()) {
    if (Peek() == '#') {
      while (!AtEnd() && Peek() != '\n') ++at_;
    } else if (IsBlank(Peek())) {
      ++at_;
    } else {
      return;
    }
  }
}

StatusOr<RegexToken> RegexLexer::Next(int groups) {
  if (options_.expanded) SkipBlanks();
  if (AtEnd()) return RegexToken{};
  const uint32_t c = text_[at_++];
  return options_.literal ? Character(c) : Special(c, groups);
}

RegexToken RegexLexer::Quantifier(int min, int max) {
  const bool shy = !options_.extended_only && Eat('?');
  return {.kind = RegexToken::Kind::kQuantifier, .min = min, .max = max, .preference = shy ? kShorter : kLonger};
}

StatusOr<RegexToken> RegexLexer::Special(uint32_t c, int groups) {
  switch (c) {
    case '|': return RegexToken{.kind = RegexToken::Kind::kOr};
    case '*': return Quantifier(0, kRepeatForever);
    case '+': return Quantifier(1, kRepeatForever);
    case '?': return Quantifier(0, 1);
    case '{':
      if (options_.expanded) SkipBlanks();
      return IsDigit(Peek()) ? RegexToken{.kind = RegexToken::Kind::kBrace} : Character(c);
    case '(': return Parenthesis(groups);
    case ')': return RegexToken{.kind = RegexToken::Kind::kClose};
    case '[':
      for (const uint32_t side : {uint32_t{'<'}, uint32_t{'>'}}) {
        const uint32_t border[] = {'[', ':', side, ':', ']', ']'};
        if (text_.size() - at_ < std::size(border)) break;
        if (!std::equal(std::begin(border), std::end(border), text_.begin() + ptrdiff_t(at_))) continue;
        at_ += std::size(border);
        return Asserts(side == '<' ? RegexAssertion::kWordStart : RegexAssertion::kWordEnd);
      }
      return RegexToken{.kind = RegexToken::Kind::kBracket, .negative = Eat('^')};
    case '.': return RegexToken{.kind = RegexToken::Kind::kAny};
    case '^': return Asserts(RegexAssertion::kLineStart);
    case '$': return Asserts(RegexAssertion::kLineEnd);
    case '\\':
      if (AtEnd()) return BadEscape();
      return options_.extended_only ? Character(text_[at_++]) : Escape(groups);
    default: return Character(c);
  }
}

StatusOr<RegexToken> RegexLexer::Parenthesis(int groups) {
  if (options_.extended_only || !Eat('?')) return RegexToken{.kind = RegexToken::Kind::kOpen, .value = 1};
  const auto look = [](bool ahead, bool negative) {
    return RegexToken{.kind = RegexToken::Kind::kLook, .ahead = ahead, .negative = negative};
  };
  if (Eat(':')) return RegexToken{.kind = RegexToken::Kind::kOpen, .value = 0};
  if (Eat('=')) return look(true, false);
  if (Eat('!')) return look(true, true);
  if (Eat('<')) {
    if (Eat('=')) return look(false, false);
    if (Eat('!')) return look(false, true);
  } else if (Eat('#')) {
    while (!AtEnd() && Peek() != ')') ++at_;
    Eat(')');
    return Next(groups);
  }
  return RegexError("quantifier operand invalid");
}

StatusOr<int> RegexLexer::BraceNumber() {
  int number = 0;
  while (IsDigit(Peek()) && number < kRepeatForever) number = number * 10 + int(text_[at_++] - '0');
  if (AtEnd()) return RegexError("braces {} not balanced");
  if (number >= kRepeatForever || IsDigit(Peek())) return RegexError("invalid repetition count(s)");
  return number;
}

StatusOr<RegexToken> RegexLexer::Braces() {
  RegexToken token{.kind = RegexToken::Kind::kQuantifier};
  ASSIGN_OR_RETURN(token.min, BraceNumber());
  token.max = token.min;
  const bool is_range = Eat(',');
  if (is_range) {
    if (AtEnd()) return RegexError("braces {} not balanced");
    token.max = kRepeatForever;
    if (IsDigit(Peek())) {
      ASSIGN_OR_RETURN(token.max, BraceNumber());
    }
  }
  if (token.min > token.max || !Eat('}')) return RegexError("invalid repetition count(s)");
  const bool shy = !options_.extended_only && Eat('?');
  // {m} leaves the preference to what is repeated.
  if (is_range) token.preference = shy ? kShorter : kLonger;
  return token;
}

StatusOr<uint32_t> RegexLexer::Digits(uint32_t base, size_t least, size_t most) {
  uint64_t value = 0;
  size_t count = 0;
  for (; count < most && !AtEnd(); ++count, ++at_) {
    const uint32_t c = Peek();
    const uint32_t digit = IsDigit(c)             ? c - '0'
                           : c >= 'a' && c <= 'f' ? c - 'a' + 10
                           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                                  : 99;
    if (digit >= base) break;
    value = std::min<uint64_t>(value * base + digit, 0x7FFFFFFF);
  }
  if (count < least || value >= 0x7FFFFFFF) return BadEscape();
  return uint32_t(value);
}

StatusOr<RegexToken> RegexLexer::NumericEscape(int groups) {
  const size_t begin = at_;
  if (Peek() != '0') {
    ASSIGN_OR_RETURN(const uint32_t number, Digits(10, 1, 255));
    if (at_ == begin + 1 || int64_t(number) <= groups) {
      return RegexToken{.kind = RegexToken::Kind::kBackref, .value = number};
    }
    at_ = begin;
  }
  // An octal number.
  ASSIGN_OR_RETURN(uint32_t value, Digits(8, 1, 3));
  if (value > 0xFF) {
    --at_;
    value >>= 3;
  }
  return Character(value);
}

StatusOr<RegexToken> RegexLexer::Escape(int groups) {
  if (IsDigit(Peek())) return NumericEscape(groups);
  const uint32_t c = text_[at_++];
  const auto coded = [&](size_t least, size_t most) -> StatusOr<RegexToken> {
    ASSIGN_OR_RETURN(const uint32_t value, Digits(16, least, most));
    return Character(value);
  };
  switch (c) {
    case 'a': return Character(7);
    case 'A': return Asserts(RegexAssertion::kTextStart);
    case 'b': return Character(8);
    case 'B': return Character('\\');
    case 'c':
      if (AtEnd()) return BadEscape();
      return Character(text_[at_++] & 31);
    case 'd':
    case 'D': return ClassToken("digit", options_.letters, c == 'D');
    case 'e': return Character(27);
    case 'f': return Character(12);
    case 'm': return Asserts(RegexAssertion::kWordStart);
    case 'M': return Asserts(RegexAssertion::kWordEnd);
    case 'n': return Character('\n');
    case 'r': return Character('\r');
    case 's':
    case 'S': return ClassToken("space", options_.letters, c == 'S');
    case 't': return Character('\t');
    case 'u': return coded(4, 4);
    case 'U': return coded(8, 8);
    case 'v': return Character(11);
    case 'w':
    case 'W': return ClassToken("word", options_.letters, c == 'W');
    case 'x': return coded(1, 255);
    case 'y': return Asserts(RegexAssertion::kWordBorder);
    case 'Y': return Asserts(RegexAssertion::kNoWordBorder);
    case 'Z': return Asserts(RegexAssertion::kTextEnd);
    default: return IsLetter(c) ? StatusOr<RegexToken>(BadEscape()) : Character(c);
  }
}

// [.name.], [=c=] or [:class:] within brackets; `kind` is the character after the bracket.
StatusOr<RegexLexer::Member> RegexLexer::NamedMember(uint32_t kind) {
  std::string name;
  size_t characters = 0;
  uint32_t last = 0;
  for (;; ++characters) {
    if (at_ + 1 >= text_.size()) return UnclosedBracket();
    if (Peek() == kind && Peek(1) == ']') break;
    last = text_[at_++];
    AppendUtf8(name, last);
  }
  at_ += 2;
  if (kind == ':') {
    if (options_.ignore_case && (name == "lower" || name == "upper")) name = "alpha";
    const CharSet* const set = FindCharClass(name, options_.letters);
    if (set == nullptr) return RegexError("invalid character class");
    return Member{.set = set};
  }
  if (characters == 1) return Member{.value = last};
  const auto element = FindElement(name);
  if (!element) return RegexError("invalid collating element");
  return Member{.value = *element};
}

StatusOr<RegexLexer::Member> RegexLexer::BracketMember() {
  if (AtEnd()) return UnclosedBracket();
  const uint32_t c = text_[at_++];
  if (c == '[' && AtEnd()) return UnclosedBracket();
  if (c == '[' && (Peek() == '.' || Peek() == '=' || Peek() == ':')) return NamedMember(text_[at_++]);
  if (c != '\\' || options_.extended_only) return Member{.value = c};
  if (AtEnd()) return BadEscape();
  ASSIGN_OR_RETURN(const RegexToken token, Escape(0));
  if (token.kind == RegexToken::Kind::kClass) return Member{.set = token.set, .negative = token.negative};
  if (token.kind != RegexToken::Kind::kChar) return BadEscape();
  return Member{.value = token.value};
}

Status RegexLexer::AddRange(uint32_t first, CharSet& set) {
  ++at_;  // the hyphen
  ASSIGN_OR_RETURN(const Member last, BracketMember());
  if (last.set != nullptr || last.value < first) return BadRange();
  set.Add(first, last.value);
  return OkStatus();
}

StatusOr<CharSet> RegexLexer::Bracket() {
  CharSet set;
  CharSet classes;  // they know no case
  for (bool at_start = true; at_start || Peek() != ']'; at_start = false) {
    if (AtEnd()) return UnclosedBracket();
    const auto makes_range = [&] { return Peek() == '-' && at_ + 1 < text_.size() && Peek(1) != ']'; };
    if (!at_start && makes_range()) return BadRange();
    ASSIGN_OR_RETURN(const Member member, BracketMember());
    if (member.set != nullptr) {
      classes.Add(member.negative ? member.set->Complement() : *member.set);
    } else if (makes_range()) {
      RETURN_IF_ERROR(AddRange(member.value, set));
    } else {
      set.Add(member.value, member.value);
    }
  }
  ++at_;
  if (options_.ignore_case) set.AddOtherCases(options_.letters);
  set.Add(classes);
  set.Normalize();
  return set;
}

}  // namespace orrery::sql
