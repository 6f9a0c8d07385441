// Reads a regular expression into its tree. Which parts of a branch become leaves of the tree, and which
// preference each part has, follows PostgreSQL's rules (documentation, section 9.7.3.5): a run of the branch
// without groups, back references and mixed preferences is one leaf.
#include <map>
#include <span>
#include <unordered_map>

#include "sql/types/text/regex_lexer.h"
#include "sql/types/text/regex_syntax.h"

namespace orrery::sql {
namespace {

constexpr int kDepthMax = 200;    // of parentheses
constexpr int kGroupsMax = 1000;  // also bounds the depth of the tree, to the right

using Kind = RegexToken::Kind;

constexpr uint8_t kPreference = kLonger | kShorter;
// What a part passes on to the one around it: all but its own preference.
uint8_t Upwards(unsigned flags) {
  const bool mixed = (flags & kPreference) == kPreference;
  return uint8_t((flags & ~unsigned(kPreference)) | (mixed ? kMixed : 0));
}
bool NeedsTree(unsigned flags) { return (flags & (kMixed | kHasGroup | kHasBackref)) != 0; }
// Flags of what consists of two things; the first that has a preference decides.
uint8_t Combine(unsigned a, unsigned b) {
  const unsigned preference = (a & kPreference) != 0 ? a & kPreference : b & kPreference;
  return uint8_t(Upwards(a | b) | preference);
}

RegexExprPtr MakeExpr(RegexExpr expr) { return std::make_shared<const RegexExpr>(std::move(expr)); }
RegexExprPtr ConcatExpr(std::vector<RegexExprPtr> children) {
  if (children.size() == 1) return children[0];
  return MakeExpr(
      {.kind = children.empty() ? RegexExpr::Kind::kEmpty : RegexExpr::Kind::kConcat, .children = std::move(children)});
}
RegexExprPtr RepeatExpr(RegexExprPtr child, int min, int max) {
  if (min == 1 && max == 1) return child;
  return MakeExpr({.kind = RegexExpr::Kind::kRepeat, .min = min, .max = max, .children = {std::move(child)}});
}

RegexPartPtr MakePart(RegexPart::Kind kind, unsigned flags, RegexExprPtr language) {
  auto part = std::make_unique<RegexPart>();
  part->kind = kind;
  part->flags = uint8_t(flags);
  part->language = std::move(language);
  return part;
}
RegexPartPtr ConcatPart(RegexPartPtr left, RegexPartPtr right, unsigned flags) {
  auto part = MakePart(RegexPart::Kind::kConcat, flags, ConcatExpr({left->language, right->language}));
  part->children.push_back(std::move(left));
  part->children.push_back(std::move(right));
  return part;
}

// One thing of a branch with its quantifier.
struct Piece {
  RegexPartPtr atom;
  int min = 1;
  int max = 1;
  uint8_t preference = 0;
  bool is_backref = false;
};

// The same language without assertions and look-around: what a back reference repeats is text alone.
class TextOnly {
 public:
  RegexExprPtr Of(const RegexExprPtr& expr) {
    const auto known = done_.find(expr.get());
    if (known != done_.end()) return known->second;
    RegexExprPtr result = expr;
    if (expr->kind == RegexExpr::Kind::kAssert || expr->kind == RegexExpr::Kind::kLook) {
      result = ConcatExpr({});
    } else if (!expr->children.empty()) {
      RegexExpr copy = *expr;
      for (RegexExprPtr& child : copy.children) child = Of(child);
      result = MakeExpr(std::move(copy));
    }
    kept_.push_back(expr);
    done_.emplace(expr.get(), result);
    return result;
  }

 private:
  std::unordered_map<const RegexExpr*, RegexExprPtr> done_;  // parts of languages are shared, and so are their copies
  std::vector<RegexExprPtr> kept_;                           // so that no address is used twice
};

class RegexParser {
 public:
  explicit RegexParser(RegexLexer lexer) : lexer_(std::move(lexer)) {
    out_.sets.emplace_back('\n');
    out_.sets.emplace_back();  // kWordSet is large: only patterns that ask for words have it
    out_.ignore_case = options().ignore_case;
    out_.letters = options().letters;
    out_.lines = options().lines;
  }

  StatusOr<ParsedRegex> Parse() {
    RETURN_IF_ERROR(Advance());
    ASSIGN_OR_RETURN(out_.root, Alternatives());
    if (token_.kind == Kind::kClose) return RegexError("parentheses () not balanced");
    out_.group_count = groups_;
    Number(*out_.root);
    return std::move(out_);
  }

 private:
  const RegexOptions& options() const { return lexer_.options(); }
  Status Advance() {
    ASSIGN_OR_RETURN(token_, lexer_.Next(groups_));
    return OkStatus();
  }
  void Number(RegexPart& part) {
    part.id = out_.part_count++;
    for (const RegexPartPtr& child : part.children) Number(*child);
  }

  StatusOr<RegexPartPtr> Alternatives();
  StatusOr<RegexPartPtr> Branch();
  RegexPartPtr BuildBranch(std::vector<Piece> pieces);
  RegexPartPtr Quantified(Piece piece);
  StatusOr<Piece> ReadPiece();
  StatusOr<RegexPartPtr> Atom();
  StatusOr<RegexPartPtr> Parentheses();
  StatusOr<RegexPartPtr> LookAround();
  StatusOr<RegexPartPtr> Backref();
  StatusOr<RegexPartPtr> Set(CharSet set);
  Status Close();

  RegexLexer lexer_;
  RegexToken token_;
  ParsedRegex out_;
  std::map<CharSet, size_t> known_sets_;
  int groups_ = 0;
  std::vector<RegexExprPtr> closed_groups_;  // by number − 1; null while open
  TextOnly text_only_;
  int depth_ = 0;
  int looks_around_ = 0;  // how many enclose the current token
};

StatusOr<RegexPartPtr> RegexParser::Alternatives() {
  if (++depth_ > kDepthMax) return RegexError("regular expression is too complex");
  std::vector<RegexPartPtr> branches;
  unsigned flags = kLonger;
  while (true) {
    ASSIGN_OR_RETURN(RegexPartPtr branch, Branch());
    flags |= Upwards(flags | branch->flags);
    branches.push_back(std::move(branch));
    if (token_.kind != Kind::kOr) break;
    RETURN_IF_ERROR(Advance());
  }
  --depth_;
  if (branches.size() == 1) return std::move(branches[0]);
  std::vector<RegexExprPtr> languages;
  for (const RegexPartPtr& b : branches) languages.push_back(b->language);
  auto part = MakePart(NeedsTree(flags) ? RegexPart::Kind::kAlternate : RegexPart::Kind::kRegular, flags,
                       MakeExpr({.kind = RegexExpr::Kind::kAlternate, .children = std::move(languages)}));
  if (NeedsTree(flags)) part->children = std::move(branches);
  return part;
}

StatusOr<RegexPartPtr> RegexParser::Branch() {
  std::vector<Piece> pieces;
  while (token_.kind != Kind::kOr && token_.kind != Kind::kClose && token_.kind != Kind::kEnd) {
    ASSIGN_OR_RETURN(Piece piece, ReadPiece());
    pieces.push_back(std::move(piece));
  }
  return BuildBranch(std::move(pieces));
}

RegexPartPtr RegexParser::BuildBranch(std::vector<Piece> pieces) {
  // Leaves, each followed by a piece that needs a tree; the last has none.
  struct Segment {
    unsigned flags = 0;
    std::vector<RegexExprPtr> run;
    RegexPartPtr atom;
    unsigned atom_flags = 0;  // with its quantifier's preference
  };
  std::vector<Segment> segments(1);
  for (Piece& piece : pieces) {
    Segment& s = segments.back();
    const unsigned flags = s.flags | piece.preference | piece.atom->flags;
    if (!NeedsTree(Upwards(flags))) {
      s.flags = flags;
      s.run.push_back(RepeatExpr(piece.atom->language, piece.min, piece.max));
      continue;
    }
    s.atom_flags = Combine(piece.preference, piece.atom->flags);
    s.atom = Quantified(std::move(piece));
    segments.emplace_back();
  }
  RegexPartPtr rest;
  for (size_t i = segments.size(); i-- > 0;) {
    Segment& s = segments[i];
    const bool is_last = s.atom == nullptr;
    if (is_last && s.run.empty() && i > 0) continue;
    RegexPartPtr run = MakePart(RegexPart::Kind::kRegular, s.flags, ConcatExpr(s.run));
    if (is_last) {
      rest = std::move(run);
      continue;
    }
    RegexPartPtr tail = std::move(s.atom);
    if (rest != nullptr) {
      const unsigned flags = s.atom_flags | Combine(s.atom_flags, rest->flags);
      tail = ConcatPart(std::move(tail), std::move(rest), flags);
    }
    if (!s.run.empty()) {
      const unsigned flags = s.flags | Combine(s.flags, tail->flags);
      tail = ConcatPart(std::move(run), std::move(tail), flags);
    }
    rest = std::move(tail);
  }
  return rest;
}

RegexPartPtr RegexParser::Quantified(Piece piece) {
  RegexPartPtr& atom = piece.atom;
  const unsigned flags = Combine(piece.preference, atom->flags);
  const unsigned own = atom->flags & (kPreference | kMixed);
  const RegexExprPtr language = RepeatExpr(atom->language, piece.min, piece.max);
  if (piece.is_backref) {
    atom->min = piece.min;
    atom->max = piece.max;
    atom->flags |= flags;
    atom->language = language;
    return std::move(atom);
  }
  if (piece.min == 1 && piece.max == 1 && (piece.preference == 0 || own == 0 || piece.preference == own)) {
    return std::move(atom);
  }
  if ((atom->flags & (kHasGroup | kHasBackref)) == 0) return MakePart(RegexPart::Kind::kRegular, flags, language);
  if (piece.min > 0 && (atom->flags & kHasBackref) == 0) {
    // x{m,n} is x{m-1,n-1}x: only the last repetition's groups count.
    const int max = piece.max == kRepeatForever ? piece.max : piece.max - 1;
    RegexPartPtr before =
        MakePart(RegexPart::Kind::kRegular, flags & kPreference, RepeatExpr(atom->language, piece.min - 1, max));
    return ConcatPart(std::move(before), std::move(atom), flags);
  }
  RegexPartPtr repeat = MakePart(RegexPart::Kind::kRepeat, flags, language);
  repeat->min = piece.min;
  repeat->max = piece.max;
  repeat->children.push_back(std::move(atom));
  return repeat;
}

StatusOr<Piece> RegexParser::ReadPiece() {
  Piece piece;
  const Kind kind = token_.kind;
  piece.is_backref = kind == Kind::kBackref;
  ASSIGN_OR_RETURN(piece.atom, Atom());
  if (kind == Kind::kAssertion || kind == Kind::kLook) return piece;  // these take no quantifier
  if (token_.kind != Kind::kQuantifier && token_.kind != Kind::kBrace) return piece;
  if (token_.kind == Kind::kBrace) {
    ASSIGN_OR_RETURN(token_, lexer_.Braces());
  }
  piece.min = token_.min;
  piece.max = token_.max;
  piece.preference = token_.preference;
  RETURN_IF_ERROR(Advance());
  if (piece.max == 0) {  // nothing is left of it, but its groups can be referred to
    piece = Piece();
    piece.atom = MakePart(RegexPart::Kind::kRegular, 0, ConcatExpr({}));
  }
  return piece;
}

StatusOr<RegexPartPtr> RegexParser::Set(CharSet set) {
  const auto [it, fresh] = known_sets_.try_emplace(set, out_.sets.size());
  if (fresh) out_.sets.push_back(std::move(set));
  return MakePart(RegexPart::Kind::kRegular, 0, MakeExpr({.kind = RegexExpr::Kind::kSet, .set = it->second}));
}

StatusOr<RegexPartPtr> RegexParser::Atom() {
  const RegexToken token = token_;
  CharSet set;
  switch (token.kind) {
    case Kind::kAssertion:
      if (token.assertion >= RegexAssertion::kWordStart)
        out_.sets[ParsedRegex::kWordSet] = *FindCharClass("word", options().letters);
      RETURN_IF_ERROR(Advance());
      return MakePart(RegexPart::Kind::kRegular, 0,
                      MakeExpr({.kind = RegexExpr::Kind::kAssert, .assertion = token.assertion}));
    case Kind::kLook: return LookAround();
    case Kind::kOpen: return Parentheses();
    case Kind::kBackref: return Backref();
    case Kind::kChar:
      set.Add(token.value, token.value);
      if (options().ignore_case) set.AddOtherCases(options().letters);
      break;
    case Kind::kClass: set = token.negative ? token.set->Complement() : *token.set; break;
    case Kind::kAny:
      if (options().dot_stops_at_newline) set.Add('\n', '\n');
      set = set.Complement();
      break;
    case Kind::kBracket: {
      ASSIGN_OR_RETURN(set, lexer_.Bracket());
      if (!token.negative) break;
      if (options().dot_stops_at_newline) set.Add('\n', '\n');
      set.Normalize();
      set = set.Complement();
      break;
    }
    default: return RegexError("quantifier operand invalid");
  }
  set.Normalize();
  RETURN_IF_ERROR(Advance());
  return Set(std::move(set));
}

Status RegexParser::Close() {
  if (token_.kind != Kind::kClose) return RegexError("parentheses () not balanced");
  return Advance();
}

StatusOr<RegexPartPtr> RegexParser::Parentheses() {
  const bool captures = token_.value == 1 && looks_around_ == 0;
  const int number = captures ? ++groups_ : 0;
  if (captures) closed_groups_.emplace_back();
  if (groups_ > kGroupsMax) return RegexError("regular expression is too complex");
  RETURN_IF_ERROR(Advance());
  ASSIGN_OR_RETURN(RegexPartPtr part, Alternatives());
  RETURN_IF_ERROR(Close());
  if (!captures) return part;
  if (part->group != 0) {  // ((x))
    RegexPartPtr wrap = MakePart(RegexPart::Kind::kWrap, part->flags, part->language);
    wrap->children.push_back(std::move(part));
    part = std::move(wrap);
  }
  part->flags |= kHasGroup;
  part->group = number;
  closed_groups_[size_t(number) - 1] = part->language;
  return part;
}

StatusOr<RegexPartPtr> RegexParser::LookAround() {
  RegexLook look{.ahead = token_.ahead, .negative = token_.negative};
  ++looks_around_;
  RETURN_IF_ERROR(Advance());
  ASSIGN_OR_RETURN(const RegexPartPtr inside, Alternatives());
  --looks_around_;
  RETURN_IF_ERROR(Close());
  look.language = inside->language;
  out_.looks.push_back(std::move(look));
  return MakePart(RegexPart::Kind::kRegular, 0,
                  MakeExpr({.kind = RegexExpr::Kind::kLook, .look = out_.looks.size() - 1}));
}

StatusOr<RegexPartPtr> RegexParser::Backref() {
  const uint32_t number = token_.value;
  if (looks_around_ > 0 || number == 0 || number > closed_groups_.size() || closed_groups_[number - 1] == nullptr) {
    return RegexError("invalid backreference number");
  }
  RETURN_IF_ERROR(Advance());
  RegexPartPtr part = MakePart(RegexPart::Kind::kBackref, kHasBackref, text_only_.Of(closed_groups_[number - 1]));
  part->referred = int(number);
  return part;
}

}  // namespace

Status RegexError(std::string_view what) {
  return Status(Code::kInvalidArgument, "2201B", "invalid regular expression: " + std::string(what));
}

StatusOr<ParsedRegex> ParseRegex(std::string_view pattern, RegexOptions options) {
  ASSIGN_OR_RETURN(RegexLexer lexer, RegexLexer::Make(pattern, options));
  return RegexParser(std::move(lexer)).Parse();
}

}  // namespace orrery::sql
