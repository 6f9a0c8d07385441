// ts_headline(). A cover is a stretch of the text that matches the query. Covers are cut or widened to the wanted
// number of words, and those with the most words of the query are shown.
#include <algorithm>
#include <map>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text_search/ts_dictionary.h"

namespace orrery::sql {
namespace {

struct HeadlineOptions {
  int64_t max_words = 35, min_words = 15, short_word = 3, max_fragments = 0;
  std::string start = "<b>", stop = "</b>", delimiter = " ... ";
  bool whole_text = false;
  Dialect dialect = Dialect::k15;

  Status Set(const std::string& name, const std::string& value) {
    const std::map<std::string, int64_t*> numbers = {{"maxwords", &max_words},
                                                     {"minwords", &min_words},
                                                     {"shortword", &short_word},
                                                     {"maxfragments", &max_fragments}};
    const std::map<std::string, std::string*> texts = {
        {"startsel", &start}, {"stopsel", &stop}, {"fragmentdelimiter", &delimiter}};
    const std::string key = ToLowerText(name);
    if (numbers.contains(key)) {
      ASSIGN_OR_RETURN(const Datum number, ParseText({oid::kInt4}, value, {}));
      *numbers.at(key) = number.as_int();
    } else if (texts.contains(key)) {
      *texts.at(key) = value;
    } else if (key == "highlightall") {
      const auto truth = ParseText({oid::kBool}, value, {});
      whole_text = truth.ok() && truth->as_bool();
    } else {
      return InvalidParameter("unrecognized headline parameter: \"" + name + "\"");
    }
    return OkStatus();
  }

  Status Check() const {
    if (whole_text) return OkStatus();
    const std::string must = dialect == Dialect::k15 ? " should be " : " must be ";
    if (min_words >= max_words) return InvalidParameter("MinWords" + must + "less than MaxWords");
    if (min_words <= 0) return InvalidParameter("MinWords" + must + "positive");
    if (short_word < 0) return InvalidParameter("ShortWord" + must + ">= 0");
    return max_fragments < 0 ? InvalidParameter("MaxFragments" + must + ">= 0") : OkStatus();
  }
};

// A name or a value, which may be in either kind of quotes.
bool TakeOptionWord(std::string_view& in, std::string_view ends, std::string& out) {
  SkipSearchBlanks(in);
  if (in.starts_with("E'")) in.remove_prefix(1);
  if (!in.starts_with('"') && !in.starts_with('\'')) {
    out = in.substr(0, in.find_first_of(ends, 1));
    in.remove_prefix(out.size());
    return !out.empty();
  }
  for (size_t i = 1; i < in.size(); out += in[i++]) {
    const bool is_doubled = i + 1 < in.size() && in[i + 1] == in[i];
    if (is_doubled && (in[i] == in[0] || (in[i] == '\\' && in[0] == '\''))) {
      ++i;
    } else if (in[i] == in[0]) {
      in.remove_prefix(i + 1);
      return true;
    }
  }
  return false;
}

Status ReadHeadlineOptions(std::string_view text, HeadlineOptions& out) {
  constexpr std::string_view kSeparators = ", \t\r\n";
  const auto error = [&] {
    return Status(Code::kInvalidArgument, "42601", "invalid parameter list format: \"" + std::string(text) + "\"");
  };
  for (std::string_view in = text; in.find_first_not_of(kSeparators) != std::string_view::npos;) {
    in.remove_prefix(in.find_first_not_of(kSeparators));
    std::string name, value;
    if (!TakeOptionWord(in, "= \t\r\n", name)) return error();
    SkipSearchBlanks(in);
    if (!in.starts_with('=')) return error();
    in.remove_prefix(1);
    if (!TakeOptionWord(in, kSeparators, value)) return error();
    RETURN_IF_ERROR(out.Set(name, value));
  }
  return out.Check();
}

// The occurrences of the lexemes and phrases through which a text matches a query, in the shape of the query.
class MatchedTerms {
 public:
  static constexpr int kNone = INT32_MAX;

  MatchedTerms(const TsQuery& query, const TsLookup& lookup) : is_or_(query.kind() == TsQuery::Kind::kOr) {
    if (query.kind() == TsQuery::Kind::kNot || !MatchesQuery(query, lookup)) return;
    if (!is_or_ && query.kind() != TsQuery::Kind::kAnd) {
      own_ = FindOccurrences(query, lookup);
      return;
    }
    for (const TsQuery& operand : {query.left(), query.right()}) {
      MatchedTerms terms(operand, lookup);
      if (!terms.operands_.empty() || !terms.own_.ends.empty()) operands_.push_back(std::move(terms));
    }
  }

  // The first position by which all required terms have ended, at `from` or later.
  int FirstEnd(int from) const {
    SpendWork(8);
    if (operands_.empty()) {
      const auto end = std::ranges::lower_bound(own_.ends, from);
      return end == own_.ends.end() ? kNone : *end;
    }
    const int left = operands_[0].FirstEnd(from), right = operands_.size() > 1 ? operands_[1].FirstEnd(from) : left;
    return is_or_ ? std::min(left, right) : std::max(left, right);
  }

  // The last position from which all required terms start, at `to` or earlier; 0 if there is none.
  int LastStart(int to) const {
    if (operands_.empty()) {
      const auto after = std::ranges::upper_bound(own_.ends, to + own_.width);
      return after == own_.ends.begin() ? 0 : *std::prev(after) - own_.width;
    }
    const int left = operands_[0].LastStart(to), right = operands_.size() > 1 ? operands_[1].LastStart(to) : left;
    return is_or_ ? std::max(left, right) : std::min(left, right);
  }

 private:
  bool is_or_;
  TsOccurrences own_;
  std::vector<MatchedTerms> operands_;
};

class Headliner {
 public:
  Headliner(const TsQuery& query, const HeadlineOptions& options) : query_(query), options_(options) {}

  void Read(TsDictionary& dictionary, std::string_view text) {
    const std::vector<TsQuery> wanted = LexemesOf(query_);
    TsTokenizer tokenizer(text);
    int position = 0;
    while (const auto token = tokenizer.Next()) {
      SpendWork(wanted.size());
      if (token->text.size() > kLexemeBytesMax) continue;
      Piece& piece = pieces_.emplace_back(Piece{*token});
      piece.is_word = !token->Is(TsToken::kBlank, TsToken::kTag) && !token->has_parts();
      words_before_.push_back(words_before_.back() + (piece.is_word ? 1 : 0));
      if (!dictionary.Recognizes(*token)) continue;
      Hit hit{pieces_.size() - 1, ++position, dictionary.LexemeOf(*token)};
      piece.is_hit = std::ranges::any_of(wanted, [&](const TsQuery& lexeme) { return lexeme.Admits(hit.lexeme); });
      if (piece.is_hit) hits_.push_back(std::move(hit));
    }
  }

  StatusOr<std::string> Write() {
    constexpr size_t kBytesMax = size_t{256} << 20;
    if (pieces_.empty()) return std::string();
    if (options_.max_fragments > 0) ShowFragments();
    else if (options_.whole_text) Show({0, pieces_.size() - 1});
    else ShowBestCover();
    if (std::ranges::none_of(pieces_, &Piece::is_shown)) Show(Extended({0, 0}, options_.min_words));
    std::string out;
    for (size_t i = 0; i < pieces_.size(); ++i) {
      const Piece& piece = pieces_[i];
      if (!piece.is_shown) continue;
      if (!out.empty() && !pieces_[i - 1].is_shown) out += options_.delimiter;
      if (piece.token.has_parts()) continue;
      if (piece.is_hit) out.append(options_.start).append(piece.token.text).append(options_.stop);
      else out += piece.token.Is(TsToken::kTag) && !options_.whole_text ? " " : piece.token.text;
      if (out.size() > kBytesMax) return Status(Code::kOutOfRange, "54000", "headline is too long");
    }
    return out;
  }

 private:
  struct Piece {
    TsToken token;
    bool is_word = false;
    bool is_hit = false;
    bool is_shown = false;
  };
  struct Hit {
    size_t piece;
    int position;
    std::string lexeme;
  };
  struct Stretch {
    size_t first, last;
  };

  int64_t Words(Stretch s) const { return words_before_[s.last + 1] - words_before_[s.first]; }
  int64_t Hits(Stretch s) const {
    return std::ranges::upper_bound(hits_, s.last, {}, &Hit::piece) -
           std::ranges::lower_bound(hits_, s.first, {}, &Hit::piece);
  }
  bool IsGoodEnd(size_t i) const {
    const TsToken& token = pieces_[i].token;
    return pieces_[i].is_hit ||
           (pieces_[i].is_word && token.is_indexed() && std::ssize(token.text) > options_.short_word &&
            !token.Is(TsToken::kScientific, TsToken::kVersion, TsToken::kDecimal, TsToken::kSigned,
                      TsToken::kUnsigned));
  }
  void Show(Stretch s) {
    for (size_t i = s.first; i <= s.last; ++i) pieces_[i].is_shown = true;
  }
  // To the right, up to so many words.
  Stretch Extended(Stretch s, int64_t words) const {
    while (s.last + 1 < pieces_.size() && Words(s) < words && !pieces_[s.last + 1].is_shown) ++s.last;
    return s;
  }

  static TsLookup LookupAmong(std::span<const Hit> hits) {
    return [hits](const TsQuery& lexeme, std::vector<int>* positions) {
      SpendWork(hits.size());
      for (const Hit& hit : hits) {
        if (!lexeme.Admits(hit.lexeme)) continue;
        if (positions == nullptr) return TsFound::kYes;
        positions->push_back(hit.position);
      }
      return positions == nullptr || positions->empty() ? TsFound::kNo : TsFound::kYes;
    };
  }
  bool Matches(std::span<const Hit> hits) const { return MatchesQuery(query_, LookupAmong(hits)); }

  // From PostgreSQL 16 on, a cover contains no shorter one, may have any length, and the whole text has to match.
  std::vector<Stretch> MinimalCovers() const {
    const MatchedTerms terms(query_, LookupAmong(hits_));
    std::vector<Stretch> out;
    for (int start = 0, end = 0; (end = terms.FirstEnd(start)) != MatchedTerms::kNone; ++start) {
      start = std::max(start, terms.LastStart(end));
      const std::span<const Hit> hits(std::ranges::lower_bound(hits_, start, {}, &Hit::position),
                                      std::ranges::upper_bound(hits_, end, {}, &Hit::position));
      if (!hits.empty() && Matches(hits)) out.push_back({hits.front().piece, hits.back().piece});
    }
    return out;
  }

  // The shortest cover from each hit, unless it is far longer than the headline.
  std::vector<Stretch> Covers() const {
    if (options_.dialect == Dialect::k17) return MinimalCovers();
    const double longest =
        std::max(10.0 * double(options_.max_words), 100.0) * std::max(double(options_.max_fragments), 1.0);
    std::vector<Stretch> out;
    for (std::span<const Hit> rest = hits_; !rest.empty(); rest = rest.subspan(1)) {
      for (size_t i = 0; i < rest.size() && double(rest[i].piece - rest[0].piece) < longest; ++i) {
        if (!Matches(rest.first(i + 1))) continue;
        out.push_back({rest[0].piece, rest[i].piece});
        break;
      }
    }
    return out;
  }

  Stretch Fitted(Stretch cover) const {
    const int64_t least = options_.min_words, most = options_.max_words;
    Stretch s = cover;
    if (Words(cover) >= most) {
      s = Extended({cover.first, cover.first}, most);
      if (s.last < cover.last && IsGoodEnd(s.last + 1)) return s;
      while (Words(s) > least && !IsGoodEnd(s.last)) --s.last;
      return s;
    }
    const auto may_end_at = [&](size_t i) { return Words(s) >= most || (Words(s) >= least && IsGoodEnd(i)); };
    while (s.last + 1 < pieces_.size() && !may_end_at(s.last)) ++s.last;
    if (Words(s) >= least) return s;
    while (s.first > 0 && !may_end_at(s.first)) --s.first;
    return s;
  }

  void ShowBestCover() {
    std::optional<Stretch> best;
    std::tuple<bool, int64_t, bool> best_merit;
    for (const Stretch cover : Covers()) {
      const Stretch s = Fitted(cover);
      const std::tuple merit(s.last >= cover.last, Hits(s), IsGoodEnd(s.last));
      if (best && merit <= best_merit) continue;
      best = s;
      best_merit = merit;
    }
    if (best) Show(*best);
  }

  // With about as many words before as after.
  Stretch Centered(Stretch core) const {
    const int64_t half_way = Words(core) + (options_.max_words - Words(core)) / 2;
    Stretch s = core;
    while (s.first > 0 && Words(s) < half_way && !pieces_[s.first - 1].is_shown) --s.first;
    while (s.first < core.first && !IsGoodEnd(s.first)) ++s.first;
    s = Extended(s, options_.max_words);
    while (s.last > core.last && !IsGoodEnd(s.last)) --s.last;
    return s;
  }

  void ShowFragments() {
    std::vector<Stretch> candidates;
    for (const Stretch cover : Covers()) {
      for (size_t first = cover.first; first <= cover.last; ++first) {
        if (!pieces_[first].is_hit) continue;
        size_t last = std::min(Extended({first, first}, options_.max_words).last + 1, cover.last);
        while (!pieces_[last].is_hit) --last;
        candidates.push_back({first, last});
        first = last;
      }
    }
    for (int64_t shown = 0; shown < options_.max_fragments && !candidates.empty(); ++shown) {
      SpendWork(candidates.size());
      const Stretch best =
          Centered(std::ranges::min(candidates, {}, [&](Stretch s) { return std::pair(-Hits(s), Words(s)); }));
      Show(best);
      std::erase_if(candidates, [&](Stretch s) { return s.first <= best.last && best.first <= s.last; });
    }
  }

  const TsQuery query_;
  const HeadlineOptions& options_;
  std::vector<Piece> pieces_;
  std::vector<int> words_before_ = {0};  // by piece, and one more
  std::vector<Hit> hits_;
};

}  // namespace

StatusOr<std::string> MakeHeadline(TsDictionary& dictionary, std::string_view text, const TsQuery& query,
                                   std::string_view options) {
  HeadlineOptions read{.dialect = dictionary.dialect()};
  RETURN_IF_ERROR(ReadHeadlineOptions(options, read));
  Headliner headliner(query, read);
  headliner.Read(dictionary, text);
  return headliner.Write();
}

}  // namespace orrery::sql
