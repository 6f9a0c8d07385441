// The operator @@. Outside a phrase a query is a Boolean formula; inside, each node stands for a set of positions.
#include <algorithm>
#include <iterator>

#include "orrery/base/work_limits.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

// Where the matches of a node end.
struct MatchEnds {
  std::vector<int> listed;  // ascending
  bool is_complement = false;
  bool is_unknown = false;  // the document has no positions
  int width = 0;            // from a match's first position to its last

  bool is_none() const { return listed.empty() && !is_complement && !is_unknown; }
  bool Has(int position) const { return std::ranges::binary_search(listed, position) != is_complement; }
  void Shift(int by) {
    for (int& position : listed) position += by;
  }
};

MatchEnds CombineEnds(const TsQuery& query, MatchEnds& left, MatchEnds& right) {
  const bool is_or = query.kind() == TsQuery::Kind::kOr;
  const auto holds = [&](bool a, bool b) { return is_or ? a || b : a && b; };
  MatchEnds out;
  if (!holds(!left.is_none(), !right.is_none())) return out;
  out.is_unknown = left.is_unknown || right.is_unknown;
  if (query.kind() == TsQuery::Kind::kPhrase) {
    out.width = std::min(left.width + query.distance() + right.width, INT32_MAX / 4);
  } else {  // the operands begin together
    out.width = std::max(left.is_none() ? 0 : left.width, right.is_none() ? 0 : right.width);
    right.Shift(out.width - right.width);
  }
  left.Shift(out.width - left.width);
  out.is_complement = holds(left.is_complement, right.is_complement);
  std::ranges::set_union(left.listed, right.listed, std::back_inserter(out.listed));
  std::erase_if(out.listed, [&](int at) { return holds(left.Has(at), right.Has(at)) == out.is_complement; });
  return out;
}

MatchEnds EndsOf(const TsQuery& query, const TsLookup& lookup) {
  MatchEnds out;
  if (query.kind() == TsQuery::Kind::kLexeme) {
    out.is_unknown = lookup(query, &out.listed) == TsFound::kWithoutPositions;
    std::ranges::sort(out.listed);
    return out;
  }
  out = EndsOf(query.left(), lookup);
  if (query.kind() == TsQuery::Kind::kNot) {
    out.is_complement = !out.is_complement;
    return out;
  }
  MatchEnds right = EndsOf(query.right(), lookup);
  return CombineEnds(query, out, right);
}

bool IsPlainWord(const TsQuery& query) {
  return query.kind() == TsQuery::Kind::kLexeme && !query.is_prefix() && query.weights() == 0;
}

// The usual phrase, which needs no sets of positions.
bool MatchesTwoWords(const TsQuery& phrase, const TsVector& document) {
  const auto right = document.Find(phrase.right());
  const auto left = right.first == right.second ? right : document.Find(phrase.left());
  if (left.first == left.second) return false;
  const std::vector<TsPlace> ends = document.places(right.first);
  return std::ranges::any_of(document.places(left.first), [&](TsPlace start) {
    return std::ranges::binary_search(ends, start.position + phrase.distance(), {},
                                      [](TsPlace end) { return int(end.position); });
  });
}

}  // namespace

TsOccurrences FindOccurrences(const TsQuery& query, const TsLookup& lookup) {
  MatchEnds ends = EndsOf(query, lookup);
  return ends.is_complement ? TsOccurrences() : TsOccurrences{std::move(ends.listed), ends.width};
}

bool MatchesQuery(const TsQuery& query, const TsLookup& lookup) {
  SpendWork(32);
  switch (query.kind()) {
    case TsQuery::Kind::kEmpty: return false;
    case TsQuery::Kind::kLexeme: return lookup(query, nullptr) != TsFound::kNo;
    case TsQuery::Kind::kNot: return !MatchesQuery(query.left(), lookup);
    case TsQuery::Kind::kAnd: return MatchesQuery(query.right(), lookup) && MatchesQuery(query.left(), lookup);
    case TsQuery::Kind::kOr: return MatchesQuery(query.right(), lookup) || MatchesQuery(query.left(), lookup);
    case TsQuery::Kind::kPhrase: break;
  }
  for (const TsQuery& operand : {query.right(), query.left()}) {  // most documents lack one of the words
    if (operand.kind() == TsQuery::Kind::kLexeme && lookup(operand, nullptr) == TsFound::kNo) return false;
  }
  const MatchEnds ends = EndsOf(query, lookup);
  return !ends.is_none() && !ends.is_unknown;
}

bool MatchesQuery(const TsQuery& query, const TsVector& document) {
  if (query.kind() == TsQuery::Kind::kPhrase && IsPlainWord(query.left()) && IsPlainWord(query.right()))
    return MatchesTwoWords(query, document);
  return MatchesQuery(query, [&](const TsQuery& lexeme, std::vector<int>* positions) {
    TsFound found = TsFound::kNo;
    for (auto [i, end] = document.Find(lexeme); i < end; ++i) {
      if (positions == nullptr && lexeme.weights() == 0) return TsFound::kYes;
      const std::vector<TsPlace> places = document.places(i);
      if (places.empty()) return TsFound::kWithoutPositions;
      for (const TsPlace place : places) {
        if (!lexeme.AdmitsWeight(place.weight)) continue;
        found = TsFound::kYes;
        if (positions != nullptr) positions->push_back(place.position);
      }
    }
    return found;
  });
}

}  // namespace orrery::sql
