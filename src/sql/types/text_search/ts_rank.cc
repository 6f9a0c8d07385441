// ts_rank() and ts_rank_cd(). Applications compare ranks with thresholds, so the formulas and their rounding give
// PostgreSQL's numbers.
#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

enum RankDivisor : uint8_t {
  kByLogLength = 1,
  kByLength = 2,
  kByCoverDistance = 4,
  kByLexemes = 8,
  kByLogLexemes = 16,
  kByItselfPlusOne = 32,
};

class Ranker {
 public:
  explicit Ranker(Args a) : document_(a[0]), query_(a[1].as_bytes()), divisors_(a.size() > 2 ? a[2].as_int() : 0) {}

  Status SetWeights(const Array& array) {
    if (array.elements.size() < weights_.size())
      return {Code::kInvalidArgument, "2202E", "array of weight is too short"};
    if (std::ranges::any_of(array.elements, &Datum::is_null))
      return {Code::kInvalidArgument, "22004", "array of weight must not contain nulls"};
    for (size_t i = 0; i < weights_.size(); ++i) {
      if (array.elements[i].as_float() > 1) return InvalidParameter("weight out of range");
      if (array.elements[i].as_float() >= 0) weights_[i] = float(array.elements[i].as_float());
    }
    return OkStatus();
  }

  bool is_empty() const { return document_.size() == 0 || query_.bytes().empty(); }

  float ByOccurrences() const {
    std::vector<TsQuery> lexemes = LexemesOf(query_);
    std::ranges::stable_sort(lexemes, {}, &TsQuery::lexeme);
    const auto same = [](const TsQuery& a, const TsQuery& b) { return a.lexeme() == b.lexeme(); };
    lexemes.erase(std::unique(lexemes.begin(), lexemes.end(), same), lexemes.end());
    const bool wants_all = query_.is_binary() && query_.kind() != TsQuery::Kind::kOr && lexemes.size() > 1;
    float rank = wants_all ? Proximity(lexemes) : Frequency(lexemes);
    if ((divisors_ & kByLogLength) != 0) rank = float(rank / std::log2(Length() + 1));
    return Normalized(rank);
  }

  // A cover is a shortest stretch of the document that matches. Short ones with heavy words count most.
  float ByCovers() const {
    const std::vector<Hit> hits = Hits();
    double rank = 0, covers = 0, closeness = 0, last_middle = 0;
    for (std::span<const Hit> rest = hits;;) {
      const std::span<const Hit> cover = TakeCover(rest);
      if (cover.empty()) break;
      double lightness = 0;
      for (const Hit& hit : cover) lightness += 1.0 / WeightOf(hit.place);
      const int first = cover.front().place.position, last = cover.back().place.position, steps = int(cover.size()) - 1;
      const int other_words = last - first >= steps ? last - first - steps : steps / 2;
      rank += double(cover.size()) / lightness / (1 + other_words);
      const double middle = (first + last) / 2.0;
      if (covers++ > 0 && middle > last_middle) closeness += 1 / (middle - last_middle);
      last_middle = middle;
    }
    if ((divisors_ & kByLogLength) != 0) rank /= std::log(Length() + 1);
    if ((divisors_ & kByCoverDistance) != 0 && closeness > 0) rank /= covers / closeness;
    return float(Normalized(rank));
  }

 private:
  struct Hit {
    TsPlace place;
    std::string_view lexeme;
    auto key() const { return std::tuple(place.position, place.weight, lexeme); }
    bool operator==(const Hit& other) const { return key() == other.key(); }
  };

  float WeightOf(TsPlace place) const { return weights_[size_t(place.weight)]; }

  // A lexeme without positions counts as one occurrence, at position 0.
  std::vector<TsPlace> PlacesOf(size_t entry) const {
    std::vector<TsPlace> places = document_.places(entry);
    if (places.empty()) places.emplace_back();
    return places;
  }

  double Length() const {
    size_t length = 0;
    for (size_t i = 0; i < document_.size(); ++i) length += PlacesOf(i).size();
    return double(length);
  }

  template <class Real>
  Real Normalized(Real rank) const {
    if ((divisors_ & kByLength) != 0) rank /= Real(Length());
    if ((divisors_ & kByLexemes) != 0) rank /= Real(document_.size());
    if ((divisors_ & kByLogLexemes) != 0) rank = Real(rank / std::log2(double(document_.size() + 1)));
    return (divisors_ & kByItselfPlusOne) != 0 ? rank / (rank + 1) : rank;
  }

  // The n-th occurrence counts 1/n², but the heaviest counts fully.
  float Frequency(std::span<const TsQuery> lexemes) const {
    constexpr double kSeriesLimit = std::numbers::pi * std::numbers::pi / 6;
    float rank = 0;
    for (const TsQuery& lexeme : lexemes) {
      for (auto [i, end] = document_.Find(lexeme); i < end; ++i) {
        float sum = 0, heaviest = -1, its_share = 0, n = 0;
        for (const TsPlace place : PlacesOf(i)) {
          ++n;
          const float share = WeightOf(place) / (n * n);
          sum += share;
          if (WeightOf(place) > heaviest) its_share = share;
          heaviest = std::max(heaviest, WeightOf(place));
        }
        rank = float(rank + (heaviest + sum - its_share) / kSeriesLimit);
      }
    }
    return rank / float(lexemes.size());
  }

  // Each pair of occurrences is independent evidence, the stronger the nearer they are.
  void AddPairs(std::span<const TsPlace> these, std::span<const TsPlace> those, std::optional<float>& rank) const {
    constexpr int kNearMax = 100;
    for (const TsPlace a : these) {
      SpendWork(those.size());
      for (const TsPlace b : those) {
        const int distance = a.position == 0 || b.position == 0 ? kNearMax + 1 : std::abs(a.position - b.position);
        if (distance == 0) continue;
        const float nearness = distance > kNearMax ? 1e-30F : float(1 / (1.005 + 0.05 * std::exp(distance / 1.5 - 2)));
        const float evidence = std::sqrt(WeightOf(a) * WeightOf(b) * nearness);
        rank = rank ? float(1 - (1.0 - *rank) * (1.0 - evidence)) : evidence;
      }
    }
  }

  float Proximity(std::span<const TsQuery> lexemes) const {
    std::optional<float> rank;
    std::vector<std::vector<TsPlace>> earlier;
    for (const TsQuery& lexeme : lexemes) {
      std::vector<TsPlace> places;
      for (auto [i, end] = document_.Find(lexeme); i < end; ++i) {
        places = PlacesOf(i);
        for (const std::vector<TsPlace>& others : earlier) AddPairs(places, others, rank);
      }
      earlier.push_back(std::move(places));
    }
    return rank.value_or(1e-20F);
  }

  std::vector<Hit> Hits() const {
    std::vector<Hit> hits;
    for (const TsQuery& lexeme : LexemesOf(query_))
      for (auto [i, end] = document_.Find(lexeme); i < end; ++i)
        for (const TsPlace place : document_.places(i))
          if (lexeme.AdmitsWeight(place.weight)) hits.push_back({place, document_.lexeme(i)});
    std::ranges::sort(hits, {}, &Hit::key);
    hits.erase(std::unique(hits.begin(), hits.end()), hits.end());
    return hits;
  }

  bool Covers(std::span<const Hit> hits) const {
    return MatchesQuery(query_, [&](const TsQuery& lexeme, std::vector<int>* positions) {
      for (const Hit& hit : hits) {
        if (!lexeme.Admits(hit.lexeme) || !lexeme.AdmitsWeight(hit.place.weight)) continue;
        if (positions == nullptr) return TsFound::kYes;
        positions->push_back(hit.place.position);
      }
      return positions == nullptr || positions->empty() ? TsFound::kNo : TsFound::kYes;
    });
  }

  std::span<const Hit> TakeCover(std::span<const Hit>& hits) const {
    size_t end = 1;
    while (end <= hits.size() && !Covers(hits.first(end))) ++end;
    if (end > hits.size()) return {};
    size_t size = 1;
    while (!Covers(hits.first(end).last(size))) ++size;
    return std::exchange(hits, hits.subspan(end - size + 1)).first(end).last(size);
  }

  const TsVector document_;
  const TsQuery query_;
  const int64_t divisors_;
  std::array<float, 4> weights_ = {0.1F, 0.2F, 0.4F, 1.0F};
};

template <float (Ranker::*kMethod)() const, bool kHasWeights>
Status RankDocument(EvalContext&, Args a, Datum* out) {
  Ranker ranker(a.subspan(kHasWeights ? 1 : 0));
  if (kHasWeights) RETURN_IF_ERROR(ranker.SetWeights(Array::Unpack(a[0])));
  *out = Datum::Float(ranker.is_empty() ? 0 : (ranker.*kMethod)());
  return OkStatus();
}

}  // namespace

void RegisterSearchRanks(EvaluatorTable& table) {
  for (const std::string arguments : {"tt", "ttf"}) {
    table.Add("ts_rank_" + arguments, &RankDocument<&Ranker::ByOccurrences, false>);
    table.Add("ts_rank_w" + arguments, &RankDocument<&Ranker::ByOccurrences, true>);
    table.Add("ts_rankcd_" + arguments, &RankDocument<&Ranker::ByCovers, false>);
    table.Add("ts_rankcd_w" + arguments, &RankDocument<&Ranker::ByCovers, true>);
  }
}

}  // namespace orrery::sql
