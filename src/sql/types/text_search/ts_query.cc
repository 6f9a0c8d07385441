#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstring>

#include "sql/types/errors.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

using TsKind = TsQuery::Kind;

constexpr int kTsDepthMax = 1000;
constexpr int kTsParenthesesMax = 100;
constexpr size_t kTsQueryBytesMax = size_t{4} << 20;
constexpr std::string_view kTsOperators = ":!&|()<";
constexpr uint8_t kSentLexeme = 1, kSentOperator = 2;

Status TsQueryTooDeep() { return {Code::kOutOfRange, "54001", "tsquery is nested too deeply"}; }

int PrecedenceOf(TsKind kind) {
  return kind == TsKind::kOr ? 1 : kind == TsKind::kAnd ? 2 : kind == TsKind::kPhrase ? 3 : 4;
}

// A query without its stop words. Those at its ends still count in the distance of a phrase around it.
struct GappedQuery {
  std::string bytes;
  int before = 0;
  int after = 0;

  Status Negate() { return bytes.empty() ? OkStatus() : TsQuery::Apply(TsKind::kNot, 0, bytes, ""); }

  Status Join(TsKind kind, int distance, const GappedQuery& right) {
    const int gap = std::min(after + distance + right.before, TsQuery::kDistanceMax);
    const bool is_phrase = kind == TsKind::kPhrase;
    if (!bytes.empty() && !right.bytes.empty()) {
      before = is_phrase ? before : 0;
      after = is_phrase ? right.after : 0;
      return TsQuery::Apply(kind, is_phrase ? gap : 0, bytes, right.bytes);
    }
    if (bytes.empty() && right.bytes.empty()) before = after = is_phrase ? gap : before == right.before ? before : 0;
    else if (bytes.empty()) *this = {right.bytes, is_phrase ? gap : right.before, right.after};
    else if (is_phrase) after = gap;
    return OkStatus();
  }
};

class TsQueryParser {
 public:
  TsQueryParser(std::string_view text, const TsOperand& operand) : text_(text), in_(text), operand_(operand) {}

  StatusOr<std::string> Parse() {
    GappedQuery query;
    SkipSearchBlanks(in_);
    if (!in_.empty()) RETURN_IF_ERROR(ReadBindingMoreThan(0, query));
    if (!in_.empty()) return Error();
    return std::move(query.bytes);
  }

 private:
  Status Error(const std::string& what = "syntax error") const {
    return {Code::kInvalidArgument, "42601", what + " in tsquery: \"" + std::string(text_) + "\""};
  }

  bool Take(std::string_view token) {
    if (!in_.starts_with(token)) return false;
    in_.remove_prefix(token.size());
    return true;
  }

  Status ReadBindingMoreThan(int precedence, GappedQuery& out) {
    RETURN_IF_ERROR(ReadOperand(out));
    for (SkipSearchBlanks(in_); in_.substr(0, 1).find_first_of("&|<") == 0; SkipSearchBlanks(in_)) {
      const TsKind kind = in_[0] == '&' ? TsKind::kAnd : in_[0] == '|' ? TsKind::kOr : TsKind::kPhrase;
      if (PrecedenceOf(kind) <= precedence) break;
      in_.remove_prefix(1);
      unsigned distance = 1;
      if (kind == TsKind::kPhrase && !Take("->")) RETURN_IF_ERROR(ReadDistance(distance));
      GappedQuery right;
      RETURN_IF_ERROR(ReadBindingMoreThan(PrecedenceOf(kind), right));
      RETURN_IF_ERROR(out.Join(kind, int(distance), right));
    }
    return OkStatus();
  }

  Status ReadDistance(unsigned& distance) {
    const auto read = std::from_chars(in_.data(), in_.data() + in_.size(), distance);
    if (read.ptr == in_.data()) return Error();
    if (read.ec != std::errc() || distance > TsQuery::kDistanceMax)
      return InvalidParameter("distance in phrase operator must be an integer value between zero and 16384 inclusive");
    in_.remove_prefix(size_t(read.ptr - in_.data()));
    return Take(">") ? OkStatus() : Error();
  }

  Status ReadOperand(GappedQuery& out) {
    size_t negations = 0;
    for (SkipSearchBlanks(in_); Take("!"); SkipSearchBlanks(in_)) ++negations;
    if (Take("(")) {
      if (++parentheses_ > kTsParenthesesMax) return TsQueryTooDeep();
      RETURN_IF_ERROR(ReadBindingMoreThan(0, out));
      if (!Take(")")) return Error();
      --parentheses_;
    } else {
      ASSIGN_OR_RETURN(out.bytes, ReadLexeme());
    }
    for (; negations > 0; --negations) RETURN_IF_ERROR(out.Negate());
    return OkStatus();
  }

  StatusOr<std::string> ReadLexeme() {
    if (in_.empty()) return Error("no operand");
    std::string lexeme;
    if (kTsOperators.find(in_[0]) != std::string::npos || !TakeLexeme(in_, kTsOperators, lexeme)) return Error();
    uint16_t flags = 0;
    if (Take(":")) {
      for (; !in_.empty() && (in_[0] == '*' || WeightOfLetter(in_[0]) >= 0); in_.remove_prefix(1))
        flags |= in_[0] == '*' ? TsQuery::kPrefix : uint16_t(1 << WeightOfLetter(in_[0]));
    }
    return operand_(lexeme, flags);
  }

  const std::string_view text_;
  std::string_view in_;
  const TsOperand& operand_;
  int parentheses_ = 0;
};

constexpr std::string_view kWebIgnored = " \t\n\r\f\v!&|()<";

void SkipWebPunctuation(std::string_view& in) {
  in.remove_prefix(std::min(in.find_first_not_of(kWebIgnored), in.size()));
}

// "or" is an operator if it is a word of its own and something follows it.
bool TakeWebOr(std::string_view& in) {
  if (in.size() < 4 || std::tolower(uint8_t(in[0])) != 'o' || std::tolower(uint8_t(in[1])) != 'r') return false;
  const auto next = uint8_t(in[2]);
  std::string_view rest = in.substr(3);
  SkipSearchBlanks(rest);
  if (next == '-' || next == '_' || next >= 0x80 || std::isalnum(next) || rest.empty()) return false;
  in.remove_prefix(2);
  return true;
}

StatusOr<GappedQuery> TakeWebTerm(std::string_view& in, const TsOperand& operand) {
  size_t negations = 0;
  for (SkipWebPunctuation(in); in.starts_with('-'); SkipWebPunctuation(in), ++negations) in.remove_prefix(1);
  const size_t quotes = in.starts_with('"') ? 1 : 0;
  const size_t end = std::min(in.find_first_of(quotes > 0 ? "\"" : std::string(kWebIgnored) + "\":", 1), in.size());
  GappedQuery term;
  ASSIGN_OR_RETURN(term.bytes, operand(in.substr(quotes, end - quotes), 0));
  in.remove_prefix(std::min(end + quotes, in.size()));
  for (; negations > 0; --negations) RETURN_IF_ERROR(term.Negate());
  return term;
}

void AppendTsOperand(const TsQuery& query, int precedence, std::string& out) {
  const bool is_weaker = PrecedenceOf(query.kind()) < precedence;
  if (is_weaker) out += "( ";
  AppendTsQuery(query, out);
  if (is_weaker) out += " )";
}

// The protocol has an operator first, then its right operand, then its left.
void SendTsNodes(const TsQuery& query, std::string& out) {
  if (query.kind() == TsKind::kEmpty) return;
  if (query.kind() == TsKind::kLexeme) {
    out.append({char(kSentLexeme), char(query.weights()), char(query.is_prefix())}).append(query.lexeme()) += '\0';
    return;
  }
  out.append({char(kSentOperator), char(query.kind())});
  if (query.kind() == TsKind::kPhrase) PutBig(uint16_t(query.distance()), out);
  SendTsNodes(query.right(), out);
  SendTsNodes(query.left(), out);
}

StatusOr<Datum> ReceiveTsQuery(BinaryReader& in) {
  struct Waiting {
    TsKind kind;
    int distance;
    std::string right = {};
  };
  std::vector<Waiting> operators;
  std::string done;
  for (auto nodes = in.Take<uint32_t>(); nodes > 0; --nodes) {
    const auto type = in.Take<uint8_t>();
    const auto detail = in.Take<uint8_t>();
    if (type == kSentOperator && detail > 0 && TsKind(detail) <= TsKind::kPhrase && done.empty()) {
      operators.push_back({TsKind(detail), TsKind(detail) == TsKind::kPhrase ? in.Take<uint16_t>() : 0});
      if (operators.size() > kTsDepthMax) return TsQueryTooDeep();
      continue;
    }
    if (type != kSentLexeme || detail > TsQuery::kWeights || !done.empty()) return BadBinary();
    const auto flags = uint16_t(detail | (in.Take<uint8_t>() != 0 ? TsQuery::kPrefix : 0));
    ASSIGN_OR_RETURN(const std::string lexeme, ReceiveLexeme(in));
    for (done = TsQuery::OfLexeme(lexeme, flags); !operators.empty(); operators.pop_back()) {
      Waiting& last = operators.back();
      if (last.kind != TsKind::kNot && last.right.empty()) {
        last.right.swap(done);
        break;
      }
      RETURN_IF_ERROR(TsQuery::Apply(last.kind, last.distance, done, last.right));
    }
  }
  if (!operators.empty()) return BadBinary();
  return Datum::Bytes(done);
}

StatusOr<Datum> ParseTsQueryValue(std::string_view text, const FormatContext&) {
  const auto as_written = [](std::string_view lexeme, uint16_t flags) -> StatusOr<std::string> {
    if (lexeme.size() > kLexemeBytesMax) return Status(Code::kOutOfRange, "54000", "word is too long in tsquery");
    return TsQuery::OfLexeme(lexeme, flags);
  };
  ASSIGN_OR_RETURN(const std::string bytes, ParseTsQuery(text, as_written));
  return Datum::Bytes(bytes);
}

void SendTsQuery(const Datum& value, std::string& out) {
  const TsQuery query(value.as_bytes());
  PutBig(uint32_t(NodeCountOf(query)), out);
  SendTsNodes(query, out);
}

void CollectLexemes(const TsQuery& query, std::vector<TsQuery>& out) {
  if (query.kind() == TsKind::kEmpty) return;
  if (query.kind() == TsKind::kLexeme) return out.push_back(query);
  CollectLexemes(query.right(), out);
  CollectLexemes(query.left(), out);
}

}  // namespace

const TypeForms kTsQueryForms = {
    .parse = &ParseTsQueryValue,
    .append_text = [](const Datum& value, std::string& out) { AppendTsQuery(TsQuery(value.as_bytes()), out); },
    .receive = &ReceiveTsQuery,
    .append_binary = &SendTsQuery,
    .is_valid = [](const Datum& value) { return TsQuery(value.as_bytes()).IsValid(); },
};

TsQuery::TsQuery(std::string_view bytes) : bytes_(bytes) {
  if (bytes.size() > sizeof trailer_) std::memcpy(&trailer_, bytes.data() + body().size(), sizeof trailer_);
}

bool TsQuery::IsValid() const {
  if (kind() == Kind::kEmpty) return bytes_.empty();
  if (kind() >= Kind::kLexeme) return kind() == Kind::kLexeme;
  return trailer_.depth <= kTsDepthMax && trailer_.right_bytes < body().size() &&
         is_binary() == (trailer_.right_bytes > 0) && left().trailer_.depth < trailer_.depth &&
         right().trailer_.depth < trailer_.depth && left().IsValid() && right().IsValid();
}

std::string TsQuery::OfLexeme(std::string_view lexeme, uint16_t flags) {
  const Trailer trailer{.detail = flags, .kind = uint8_t(Kind::kLexeme)};
  return std::string(lexeme).append(reinterpret_cast<const char*>(&trailer), sizeof trailer);
}

Status TsQuery::Apply(Kind kind, int distance, std::string& left, std::string_view right) {
  if (left.empty() || (right.empty() && kind != Kind::kNot)) {
    left += right;
    return OkStatus();
  }
  const int depth = 1 + std::max(int{TsQuery(left).trailer_.depth}, int{TsQuery(right).trailer_.depth});
  if (depth > kTsDepthMax) return TsQueryTooDeep();
  if (left.size() + right.size() > kTsQueryBytesMax) return {Code::kOutOfRange, "54000", "tsquery is too large"};
  const auto detail = uint16_t(kind == Kind::kPhrase ? std::min(distance, kDistanceMax) : 0);
  const Trailer trailer{uint32_t(right.size()), uint16_t(depth), detail, uint8_t(kind)};
  left.append(right).append(reinterpret_cast<const char*>(&trailer), sizeof trailer);
  return OkStatus();
}

StatusOr<std::string> ParseTsQuery(std::string_view text, const TsOperand& operand) {
  return TsQueryParser(text, operand).Parse();
}

StatusOr<std::string> ParseWebSearch(std::string_view text, const TsOperand& operand) {
  std::string any;
  while (!text.empty()) {
    std::string all;
    do {
      ASSIGN_OR_RETURN(const GappedQuery term, TakeWebTerm(text, operand));
      RETURN_IF_ERROR(TsQuery::Apply(TsKind::kAnd, 0, all, term.bytes));
      SkipWebPunctuation(text);
    } while (!text.empty() && !TakeWebOr(text));
    RETURN_IF_ERROR(TsQuery::Apply(TsKind::kOr, 0, any, all));
  }
  return any;
}

void AppendTsQuery(const TsQuery& query, std::string& out) {
  const TsKind kind = query.kind();
  if (kind == TsKind::kEmpty) return;
  if (kind == TsKind::kLexeme) {
    AppendLexeme(query.lexeme(), out);
    out += query.is_prefix() ? ":*" : query.weights() != 0 ? ":" : "";
    for (size_t weight = kWeightLetters.size(); weight-- > 0;)
      if ((query.weights() >> weight & 1) != 0) out += kWeightLetters[weight];
    return;
  }
  if (kind == TsKind::kNot) out += '!';
  AppendTsOperand(query.left(), PrecedenceOf(kind), out);
  if (kind == TsKind::kNot) return;
  if (kind != TsKind::kPhrase) out += kind == TsKind::kAnd ? " & " : " | ";
  else out.append(" <").append(query.distance() == 1 ? "-" : std::to_string(query.distance())).append("> ");
  AppendTsOperand(query.right(), PrecedenceOf(kind) + (kind == TsKind::kPhrase ? 1 : 0), out);
}

std::vector<TsQuery> LexemesOf(const TsQuery& query) {
  std::vector<TsQuery> out;
  CollectLexemes(query, out);
  return out;
}

size_t NodeCountOf(const TsQuery& query) {
  if (query.kind() == TsKind::kEmpty) return 0;
  return query.kind() == TsKind::kLexeme ? 1 : 1 + NodeCountOf(query.left()) + NodeCountOf(query.right());
}

}  // namespace orrery::sql
