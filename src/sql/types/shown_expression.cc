// The stored text is read into phrases (operands with the words between them) and written again by the rules of
// ruleutils.c for parentheses and line breaks.
#include "orrery/sql/types/shown_expression.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/types/relation_names.h"

namespace orrery::sql {
namespace {

struct Piece {
  enum class Kind : uint8_t {
    kWord,      // a column, a constant, CURRENT_DATE
    kOperator,  // between operands: +, AND, IS NOT NULL
    kPhrase,    // what stands between commas or brackets
    kGroup,     // (…)
    kCall,      // text(…)
    kArray,     // ARRAY[…]
    kCase,      // parts: operators WHEN, THEN, ELSE and phrases
    kCast,      // parts[0]::text
    kField,     // parts[0].text
    kElement,   // parts[0][parts[1]]
  };
  Kind kind = Kind::kWord;
  std::string text = {};
  std::vector<Piece> parts = {};
};
using PieceKind = Piece::Kind;

template <size_t kCount>
bool IsOneOf(std::string_view word, const std::string_view (&words)[kCount]) {
  return std::find(std::begin(words), std::end(words), word) != std::end(words);
}

class PhraseReader {
 public:
  explicit PhraseReader(std::string_view text) : rest_(text) {}

  // False if the text is of another form.
  bool Read(std::vector<Piece>& list) {
    list = List();
    return good_ && rest_.empty();
  }

 private:
  static constexpr int kLevelsMax = 500;

  static bool IsWordCharacter(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '$' ||
           uint8_t(c) >= 0x80;
  }
  static bool IsOperatorCharacter(char c) { return std::string_view("+-*/<>=~!@#%^&|`?").find(c) != std::string::npos; }

  void SkipBlanks() { rest_.remove_prefix(std::min(rest_.find_first_not_of(" \n"), rest_.size())); }
  std::string Take(size_t size) {
    std::string out(rest_.substr(0, size));
    rest_.remove_prefix(out.size());
    return out;
  }
  bool TakeIf(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }
  std::string Quoted() {  // doubled quotes are of the word
    const char quote = rest_[0];
    size_t end = 1;
    while (end < rest_.size() && (rest_[end] != quote || (end + 1 < rest_.size() && rest_[end + 1] == quote)))
      end += rest_[end] == quote ? 2 : 1;
    good_ = good_ && end < rest_.size();
    return Take(end + 1);
  }
  size_t WordSize() const {
    return size_t(std::find_if_not(rest_.begin(), rest_.end(), IsWordCharacter) - rest_.begin());
  }
  std::string_view NextWord() const { return rest_.substr(0, WordSize()); }

  std::vector<Piece> List() {
    std::vector<Piece> out;
    do out.push_back(Phrase());
    while (good_ && TakeIf(","));
    return out;
  }

  Piece Phrase() {
    static constexpr std::string_view kEnds[] = {"WHEN", "THEN", "ELSE", "END"};
    Piece phrase{PieceKind::kPhrase};
    if (++levels_ > kLevelsMax) good_ = false;
    while (good_) {
      SkipBlanks();
      if (in_call_ && TakeIf(": ")) phrase.parts.push_back({PieceKind::kOperator, " :"});  // of JSON_OBJECT
      if (rest_.empty() || std::string_view("),]:").find(rest_[0]) != std::string::npos || IsOneOf(NextWord(), kEnds))
        break;
      if (std::string word = OperatorWord(); !word.empty()) phrase.parts.push_back({PieceKind::kOperator, word});
      else phrase.parts.push_back(Operand());
    }
    --levels_;
    return phrase;
  }

  std::string OperatorWord() {
    static constexpr std::string_view kWords[] = {"AND", "OR", "NOT", "ANY", "ALL", "FROM", "SIMILAR"};
    static constexpr std::string_view kTests[] = {"NOT", "NULL", "TRUE", "FALSE", "UNKNOWN", "DISTINCT", "FROM"};
    if (IsOperatorCharacter(rest_[0]))
      return Take(size_t(std::find_if_not(rest_.begin(), rest_.end(), IsOperatorCharacter) - rest_.begin()));
    if (rest_.starts_with("OPERATOR(")) return Take(rest_.find(") ") + 1);
    if (TakeIf("AT TIME ZONE ")) return "AT TIME ZONE";
    if (TakeIf("AT LOCAL")) return "AT LOCAL";
    if (rest_.starts_with("IS JSON")) return Take(rest_.find(')'));
    const std::string_view word = NextWord();
    if (IsOneOf(word, kWords)) return Take(word.size());
    if (word != "IS") return "";
    std::string out = Take(2);
    for (SkipBlanks(); IsOneOf(NextWord(), kTests); SkipBlanks()) out += " " + Take(WordSize());
    return out;
  }

  Piece Operand() {
    Piece out = Primary();
    while (good_) {
      if (TakeIf("::")) out = Piece{PieceKind::kCast, TypeWords(), {std::move(out)}};
      else if (TakeIf(".")) out = Piece{PieceKind::kField, Identifier(), {std::move(out)}};
      else if (TakeIf("[")) out = Piece{PieceKind::kElement, "", {std::move(out), Element()}};
      else break;
    }
    return out;
  }

  std::string Identifier() { return rest_.starts_with('"') ? Quoted() : Take(WordSize()); }

  Piece Element() {  // a slice has a colon
    Piece out = Phrase();
    if (TakeIf(":")) {
      out.parts.push_back({PieceKind::kOperator, ":"});
      Piece to = Phrase();
      std::move(to.parts.begin(), to.parts.end(), std::back_inserter(out.parts));
    }
    good_ = good_ && TakeIf("]");
    return out;
  }

  Piece Primary() {
    if (TakeIf("(")) return Enclosed({PieceKind::kGroup}, ")");
    if (rest_[0] == '\'') return {PieceKind::kWord, Quoted()};
    std::string word;
    do {
      if (rest_.starts_with('"')) word += Quoted();
      else word += Take(rest_.starts_with('*') ? 1 : NumberOrWordSize());
    } while (good_ && rest_.starts_with('.') && !(word += Take(1)).empty());
    if (word.empty() || word == "SELECT" || word == "VALUES") good_ = false;  // a subquery has its lines already
    if (word == "CASE") return Case();
    if (word == "ARRAY" && TakeIf("[")) return Enclosed({PieceKind::kArray}, "]");
    if (word == "RETURNING" && TakeIf(" ")) return {PieceKind::kOperator, "RETURNING " + TypeWords()};
    if (TakeIf("(")) return Enclosed({PieceKind::kCall, std::move(word)}, ")");
    return {PieceKind::kWord, std::move(word)};
  }
  size_t NumberOrWordSize() const {
    const bool is_number = !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9';
    return is_number ? std::min(rest_.find_first_not_of("0123456789."), rest_.size()) : WordSize();
  }
  Piece Enclosed(Piece piece, std::string_view end) {
    if (TakeIf(end)) return piece;
    const bool was_in_call = std::exchange(in_call_, piece.kind == PieceKind::kCall);
    piece.parts = List();
    in_call_ = was_in_call;
    good_ = good_ && TakeIf(end);
    return piece;
  }

  Piece Case() {
    Piece out{PieceKind::kCase};
    while (good_) {
      SkipBlanks();
      const std::string word = Take(WordSize());
      if (word == "END") return out;
      if (word != "WHEN" && word != "THEN" && word != "ELSE") good_ = false;
      out.parts.push_back({PieceKind::kOperator, word});
      out.parts.push_back(Phrase());
    }
    return out;
  }

  // Names of types have blanks and a modifier in them: "timestamp(3) without time zone".
  std::string TypeWords() {
    static constexpr std::string_view kFurther[] = {"varying", "precision", "without", "with", "time",
                                                    "zone",    "year",      "month",   "day",  "hour",
                                                    "minute",  "second",    "to"};
    std::string out = rest_.starts_with('"') ? Quoted() : Take(WordSize());
    while (good_ && TakeIf(".")) out += "." + (rest_.starts_with('"') ? Quoted() : Take(WordSize()));
    while (!out.empty()) {
      const std::string_view behind = rest_.substr(std::min<size_t>(rest_.size(), 1));
      const size_t size = size_t(std::find_if_not(behind.begin(), behind.end(), IsWordCharacter) - behind.begin());
      if (rest_.starts_with('(')) out += Take(rest_.find(')') + 1);
      else if (rest_.starts_with("[]")) out += Take(2);
      else if (rest_.starts_with(' ') && IsOneOf(behind.substr(0, size), kFurther)) out += Take(size + 1);
      else return out;
    }
    good_ = false;
    return out;
  }

  std::string_view rest_;
  bool good_ = true;
  bool in_call_ = false;
  int levels_ = 0;
};

// What a phrase says, as far as parentheses depend on it.
struct Form {
  enum class Kind : uint8_t { kTop, kOperand, kOperator, kTest, kAnd, kOr, kNot, kAny, kZone };
  Kind kind = Kind::kTop;
  std::string_view op = {};  // of a binary kOperator
};
using FormKind = Form::Kind;

Form FormOf(const Piece& phrase) {
  if (phrase.parts.size() < 2) return {FormKind::kOperand};
  Form form{FormKind::kOperator};
  for (const Piece& piece : phrase.parts) {
    if (piece.kind != PieceKind::kOperator) continue;
    if (piece.text == "FROM" || piece.text == "SIMILAR") return {FormKind::kTop};  // the arguments of a call
    if (piece.text == " :" || piece.text.starts_with("RETURNING")) return {FormKind::kTop};
    if (piece.text == "AND") return {FormKind::kAnd};
    if (piece.text == "OR") return {FormKind::kOr};
    if (piece.text == "NOT") return {FormKind::kNot};
    if (piece.text == "ANY" || piece.text == "ALL") return {FormKind::kAny};
    if (piece.text.starts_with("AT ")) return {FormKind::kZone};
    if (piece.text.starts_with("IS")) return {FormKind::kTest};
    if (phrase.parts.size() == 3) form.op = piece.text;
  }
  return form;
}

// Whether `inner` may stand in `outer` without parentheses (isSimpleNode of ruleutils.c).
bool StandsAlone(const Form& inner, const Form& outer, bool is_first) {
  const bool in_logic = outer.kind == FormKind::kAnd || outer.kind == FormKind::kOr || outer.kind == FormKind::kNot;
  if (outer.kind == FormKind::kTop) return true;
  switch (inner.kind) {
    case FormKind::kOperator: {
      if (outer.kind != FormKind::kOperator) return in_logic;
      const auto is_sum = [](std::string_view op) { return op == "+" || op == "-"; };
      const auto is_product = [](std::string_view op) { return op == "*" || op == "/" || op == "%"; };
      if (is_product(inner.op) && is_sum(outer.op)) return true;
      const bool same = (is_sum(inner.op) && is_sum(outer.op)) || (is_product(inner.op) && is_product(outer.op));
      return same && is_first;
    }
    case FormKind::kTest: return in_logic;
    case FormKind::kAnd:
    case FormKind::kNot: return outer.kind == FormKind::kAnd || outer.kind == FormKind::kOr;
    case FormKind::kOr: return outer.kind == FormKind::kOr;
    default: return inner.kind == FormKind::kOperand;
  }
}

class PhraseWriter {
 public:
  explicit PhraseWriter(Parentheses parentheses) : pretty_(parentheses == Parentheses::kPretty) {}

  std::string Write(std::span<const Piece> phrases) {
    List(phrases);
    return std::move(out_);
  }

 private:
  void List(std::span<const Piece> phrases) {
    for (size_t i = 0; i < phrases.size(); ++i) {
      if (i > 0) out_ += ", ";
      Body(phrases[i], {});
    }
  }

  void Body(const Piece& phrase, const Form& outer) {
    const Form form = phrase.parts.size() < 2 ? outer : FormOf(phrase);
    const bool is_position = phrase.parts.size() == 3 && phrase.parts[1].text == "IN";
    bool after_any = false;
    for (size_t i = 0; i < phrase.parts.size(); ++i) {
      const Piece& piece = phrase.parts[i];
      const bool is_colon = piece.text == ":" || (i > 0 && phrase.parts[i - 1].text == ":");
      if (i > 0 && !is_colon && piece.text != " :") out_ += " ";
      if (after_any) AnyArgument(piece);
      else if (is_position && piece.kind == PieceKind::kGroup) Parenthesized(piece);
      else if (piece.kind == PieceKind::kOperator) out_ += piece.text;
      else Operand(piece, form, i == 0);
      after_any = piece.kind == PieceKind::kOperator && (piece.text == "ANY" || piece.text == "ALL");
    }
  }

  void Parenthesized(const Piece& group) {
    out_ += "(";
    List(group.parts);
    out_ += ")";
  }

  void AnyArgument(const Piece& group) {
    out_ += "(";
    for (const Piece& phrase : group.parts) Body(phrase, {FormKind::kTest});
    out_ += ")";
  }

  void Operand(const Piece& piece, const Form& outer, bool is_first) {
    switch (piece.kind) {
      case PieceKind::kGroup: return Group(piece, outer, is_first);
      case PieceKind::kArray:
      case PieceKind::kCall:
        out_ += piece.kind == PieceKind::kArray ? "ARRAY[" : piece.text + "(";
        List(piece.parts);
        out_ += piece.kind == PieceKind::kArray ? "]" : ")";
        return;
      case PieceKind::kCase: return Case(piece);
      case PieceKind::kCast: return Cast(piece, outer);
      case PieceKind::kField:  // its parentheses always stay
        out_ += "(";
        if (piece.parts[0].kind == PieceKind::kGroup) List(piece.parts[0].parts);
        else Operand(piece.parts[0], {}, true);
        out_ += ")." + piece.text;
        return;
      case PieceKind::kElement: {
        const Piece& base = piece.parts[0];
        const bool is_word = base.kind == PieceKind::kGroup && base.parts.size() == 1 &&
                             base.parts[0].parts.size() == 1 && base.parts[0].parts[0].kind == PieceKind::kWord;
        Operand(is_word ? base.parts[0].parts[0] : base, {FormKind::kTest}, true);
        out_ += "[";
        Body(piece.parts[1], {});
        out_ += "]";
        return;
      }
      default: out_ += piece.text;
    }
  }

  void Group(const Piece& group, const Form& outer, bool is_first) {
    const bool is_one = group.parts.size() == 1;
    const bool is_operand = is_one && group.parts[0].parts.size() == 1;
    if (pretty_ && is_operand) return Body(group.parts[0], outer);
    const bool bare = pretty_ && is_one && StandsAlone(FormOf(group.parts[0]), outer, is_first) &&
                      FormOf(group.parts[0]).kind != FormKind::kZone;
    if (!bare) out_ += "(";
    List(group.parts);
    if (!bare) out_ += ")";
  }

  // Between texts it is no function: then the whole is as simple as what is cast.
  void Cast(const Piece& cast, const Form& outer) {
    const Piece& from = cast.parts[0];
    const bool is_operation = from.kind == PieceKind::kGroup && from.parts.size() == 1 && HasOperation(from);
    const bool is_text = cast.text.starts_with("text") || cast.text.starts_with("char") || cast.text == "bpchar";
    const bool enclosed = pretty_ && outer.kind != FormKind::kTop && is_operation && is_text;
    if (enclosed) out_ += "(";
    Operand(from, {FormKind::kTest}, true);
    out_ += "::" + cast.text;
    if (enclosed) out_ += ")";
  }
  static bool HasOperation(const Piece& group) {
    const Piece& phrase = group.parts[0];
    if (phrase.parts.size() != 1) return true;
    return phrase.parts[0].kind == PieceKind::kGroup && phrase.parts[0].parts.size() == 1 &&
           HasOperation(phrase.parts[0]);
  }

  void Case(const Piece& piece) {
    constexpr int kIndent = 4;
    NewLine("CASE");
    indent_ += kIndent;
    for (const Piece& part : piece.parts) {
      if (part.kind == PieceKind::kPhrase) Body(part, {});
      else if (part.text == "THEN") out_ += " THEN ";
      else NewLine(part.text + " ");
    }
    indent_ -= kIndent;
    NewLine("END");
  }
  void NewLine(std::string_view word) {
    while (out_.ends_with(' ')) out_.pop_back();
    out_ += "\n" + std::string(size_t(indent_), ' ');
    out_ += word;
  }

  const bool pretty_;
  int indent_ = 0;
  std::string out_;
};

// Only a plain call shows the implicit ones.
void RemoveArgumentCasts(std::vector<Piece>& arguments) {
  for (Piece& phrase : arguments) {
    if (phrase.parts.size() != 1 || phrase.parts[0].kind != PieceKind::kCast) continue;
    if (phrase.parts[0].text != "text" && phrase.parts[0].text != "integer") continue;
    const Piece operand = phrase.parts[0].parts[0];
    if (operand.kind == PieceKind::kGroup && operand.parts.size() == 1) phrase = operand.parts[0];
  }
}

void RemoveCallKeywords(Piece& piece) {
  static constexpr std::string_view kKeywords[] = {"BOTH", "LEADING", "TRAILING", "FROM",  "FOR",
                                                   "IN",   "PLACING", "SIMILAR",  "ESCAPE"};
  static constexpr std::pair<std::string_view, std::string_view> kFunctions[] = {{"BOTH", "btrim"},
                                                                                 {"LEADING", "ltrim"},
                                                                                 {"TRAILING", "rtrim"},
                                                                                 {"POSITION", "\"position\""},
                                                                                 {"SUBSTRING", "\"substring\""},
                                                                                 {"OVERLAY", "\"overlay\""}};
  for (Piece& part : piece.parts) RemoveCallKeywords(part);
  for (const auto& [keyword, function] : kFunctions)
    if (piece.kind == PieceKind::kCall && piece.text == function) RemoveArgumentCasts(piece.parts);
  if (piece.kind != PieceKind::kCall || piece.parts.size() != 1 || piece.parts[0].parts.empty()) return;
  const bool is_trim = piece.text == "TRIM";
  const bool is_position = piece.text == "POSITION";
  for (const auto& [keyword, function] : kFunctions) {
    if (keyword != (is_trim ? piece.parts[0].parts[0].text : piece.text)) continue;
    std::vector<Piece> arguments;
    for (const Piece& part : piece.parts[0].parts) {
      if (IsOneOf(part.text, kKeywords)) continue;
      arguments.push_back(is_position && part.parts.size() == 1 ? part.parts[0]
                                                                : Piece{PieceKind::kPhrase, "", {part}});
    }
    RemoveArgumentCasts(arguments);
    if (is_trim || is_position) std::ranges::reverse(arguments);
    piece = {PieceKind::kCall, std::string(function), std::move(arguments)};
    return;
  }
}

}  // namespace

std::string ComparableExpression(std::string_view sql) {
  std::vector<Piece> phrases;
  if (!PhraseReader(sql).Read(phrases)) return std::string(sql);
  for (Piece& phrase : phrases) RemoveCallKeywords(phrase);
  return PhraseWriter(Parentheses::kAll).Write(phrases);
}

std::string ShowExpression(std::string_view sql, Parentheses parentheses) {
  const std::string named = WithTypeNames(sql);
  std::vector<Piece> phrases;
  if (!PhraseReader(named).Read(phrases)) return named;
  return PhraseWriter(parentheses).Write(phrases);
}

bool IsBareCall(std::string_view sql) {
  std::vector<Piece> phrases;
  const std::string named = WithTypeNames(sql);
  if (!PhraseReader(named).Read(phrases) || phrases.size() != 1) return false;
  const Piece& phrase = phrases[0];
  if (phrase.parts.size() != 1) return false;
  const Piece& only = phrase.parts[0];
  constexpr std::string_view kConstructors[] = {"JSON_OBJECT", "JSON_ARRAY", "JSON", "JSON_SCALAR", "JSON_SERIALIZE"};
  if (only.kind == PieceKind::kCall) return !IsOneOf(only.text, kConstructors);
  return only.kind == PieceKind::kGroup && only.parts.size() == 1 && FormOf(only.parts[0]).kind == FormKind::kZone;
}

}  // namespace orrery::sql
