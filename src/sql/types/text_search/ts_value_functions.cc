// The functions and operators of text search that need no configuration.
#include <algorithm>
#include <set>

#include "orrery/sql/types/array.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text_search/ts_values.h"

namespace orrery::sql {
namespace {

using TsEntries = std::vector<TsEntry>;

template <Status (*kEdit)(TsEntries&, Args)>
Status EditTsVector(EvalContext&, Args a, Datum* out) {
  TsEntries entries = TsVector(a[0]).Unpack();
  RETURN_IF_ERROR(kEdit(entries, a.subspan(1)));
  ASSIGN_OR_RETURN(*out, TsVector::Pack(std::move(entries)));
  return OkStatus();
}

std::set<std::string> LexemesInArray(const Datum& array) {
  std::set<std::string> out;
  for (const Datum& element : Array::Unpack(array).elements)
    if (!element.is_null()) out.emplace(element.as_bytes());
  return out;
}

StatusOr<int> WeightArgument(const Datum& letter) {
  if (letter.is_null()) return Status(Code::kInvalidArgument, "22004", "weight array may not contain nulls");
  const int weight = WeightOfLetter(char(letter.as_int()));
  if (weight < 0) return InvalidParameter("unrecognized weight");
  return weight;
}

Status SetWeights(TsEntries& entries, Args a) {
  ASSIGN_OR_RETURN(const int weight, WeightArgument(a[0]));
  const auto only = a.size() > 1 ? std::optional(LexemesInArray(a[1])) : std::nullopt;
  for (TsEntry& entry : entries)
    if (!only || only->contains(entry.lexeme))
      for (TsPlace& place : entry.places) place.weight = weight;
  return OkStatus();
}

Status KeepWeights(TsEntries& entries, Args a) {
  std::set<int> kept;
  for (const Datum& letter : Array::Unpack(a[0]).elements) {
    ASSIGN_OR_RETURN(const int weight, WeightArgument(letter));
    kept.insert(weight);
  }
  for (TsEntry& entry : entries) std::erase_if(entry.places, [&](TsPlace at) { return !kept.contains(at.weight); });
  std::erase_if(entries, [](const TsEntry& entry) { return entry.places.empty(); });
  return OkStatus();
}

Status StripPlaces(TsEntries& entries, Args) {
  for (TsEntry& entry : entries) entry.places.clear();
  return OkStatus();
}

template <bool kIsArray>
Status DeleteLexemes(TsEntries& entries, Args a) {
  const std::set<std::string> deleted = kIsArray ? LexemesInArray(a[0]) : std::set{std::string(a[0].as_bytes())};
  std::erase_if(entries, [&](const TsEntry& entry) { return deleted.contains(entry.lexeme); });
  return OkStatus();
}

Status AppendDocument(TsEntries& entries, Args a) {
  int last = 0;
  for (const TsEntry& entry : entries)
    if (!entry.places.empty()) last = std::max(last, entry.places.back().position);
  for (TsEntry& entry : TsVector(a[0]).Unpack()) {
    for (TsPlace& place : entry.places) place.position += last;
    entries.push_back(std::move(entry));
  }
  return OkStatus();
}

Status TsVectorOfArray(EvalContext&, Args a, Datum* out) {
  TsEntries entries;
  for (const Datum& lexeme : Array::Unpack(a[0]).elements) {
    if (lexeme.is_null()) return {Code::kInvalidArgument, "22004", "lexeme array may not contain nulls"};
    if (lexeme.as_bytes().empty())
      return {Code::kInvalidArgument, "2200F", "lexeme array may not contain empty strings"};
    entries.push_back({std::string(lexeme.as_bytes())});
  }
  ASSIGN_OR_RETURN(*out, TsVector::Pack(std::move(entries)));
  return OkStatus();
}

Status ArrayOfTsVector(EvalContext&, Args a, Datum* out) {
  std::vector<Datum> lexemes;
  for (const TsEntry& entry : TsVector(a[0]).Unpack()) lexemes.push_back(Datum::Bytes(entry.lexeme));
  *out = Array::OfList(oid::kText, std::move(lexemes)).Pack();
  return OkStatus();
}

Status ListLexemes(EvalContext&, Args a, const EmitRow& emit) {
  for (const TsEntry& entry : TsVector(a[0]).Unpack()) {
    std::vector<Datum> positions, weights;
    for (const TsPlace& place : entry.places) {
      positions.push_back(Datum::Int(place.position));
      weights.push_back(Datum::Bytes(kWeightLetters.substr(size_t(place.weight), 1)));
    }
    Datum row[] = {Datum::Bytes(entry.lexeme), Datum(), Datum()};
    if (!entry.places.empty()) {
      row[1] = Array::OfList(oid::kInt2, std::move(positions)).Pack();
      row[2] = Array::OfList(oid::kText, std::move(weights)).Pack();
    }
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

template <size_t kDocument>
Status DocumentMatches(EvalContext&, Args a, Datum* out) {
  *out = Datum::Bool(MatchesQuery(TsQuery(a[1 - kDocument].as_bytes()), TsVector(a[kDocument])));
  return OkStatus();
}

template <TsQuery::Kind kKind>
Status CombineQueries(EvalContext&, Args a, Datum* out) {
  const int64_t distance = a.size() > 2 ? a[2].as_int() : 1;
  if (distance < 0 || distance > TsQuery::kDistanceMax)
    return InvalidParameter("distance in phrase operator must be an integer value between zero and 16384 inclusive");
  std::string query(a[0].as_bytes());
  RETURN_IF_ERROR(TsQuery::Apply(kKind, int(distance), query, a.size() > 1 ? a[1].as_bytes() : ""));
  return SetText(query, out);
}

template <size_t kOuter>
Status QueryHasLexemes(EvalContext&, Args a, Datum* out) {
  std::set<std::string_view> missing;
  for (const TsQuery& node : LexemesOf(TsQuery(a[1 - kOuter].as_bytes()))) missing.insert(node.lexeme());
  for (const TsQuery& node : LexemesOf(TsQuery(a[kOuter].as_bytes()))) missing.erase(node.lexeme());
  *out = Datum::Bool(missing.empty());
  return OkStatus();
}

// What an index can look for; empty if nothing.
Status WithoutNegations(const TsQuery& query, std::string& out) {
  if (query.kind() == TsQuery::Kind::kLexeme) out = query.bytes();
  if (!query.is_binary()) return OkStatus();
  std::string right;
  RETURN_IF_ERROR(WithoutNegations(query.left(), out));
  RETURN_IF_ERROR(WithoutNegations(query.right(), right));
  if (query.kind() == TsQuery::Kind::kOr && (out.empty() || right.empty())) out = right = "";
  return TsQuery::Apply(query.kind(), query.distance(), out, right);
}

Status ShowQueryTree(EvalContext&, Args a, Datum* out) {
  std::string query, text;
  RETURN_IF_ERROR(WithoutNegations(TsQuery(a[0].as_bytes()), query));
  AppendTsQuery(TsQuery(query), text);
  return SetText(text.empty() && !a[0].as_bytes().empty() ? "T" : text, out);
}

}  // namespace

void RegisterSearchValueFunctions(EvaluatorTable& table) {
  table.AddComparisons<CompareAs<kTsVector>>("tsvector_");
  table.AddCmp<CompareAs<kTsVector>>("tsvector_cmp");
  table.AddComparisons<CompareAs<kTsQuery>>("tsquery_");
  table.AddCmp<CompareAs<kTsQuery>>("tsquery_cmp");
  table.Add("tsvector_length",
            [](EvalContext&, Args a, Datum* out) { return SetInt(int64_t(TsVector(a[0]).size()), out); });
  table.Add("tsvector_setweight", &EditTsVector<SetWeights>);
  table.Add("tsvector_setweight_by_filter", &EditTsVector<SetWeights>);
  table.Add("tsvector_filter", &EditTsVector<KeepWeights>);
  table.Add("tsvector_strip", &EditTsVector<StripPlaces>);
  table.Add("tsvector_delete_str", &EditTsVector<DeleteLexemes<false>>);
  table.Add("tsvector_delete_arr", &EditTsVector<DeleteLexemes<true>>);
  table.Add("tsvector_concat", &EditTsVector<AppendDocument>);
  table.Add("array_to_tsvector", &TsVectorOfArray);
  table.Add("tsvector_to_array", &ArrayOfTsVector);
  table.AddRows("tsvector_unnest", &ListLexemes);
  table.Add("ts_match_vq", &DocumentMatches<0>);
  table.Add("ts_match_qv", &DocumentMatches<1>);
  table.Add("tsquery_and", &CombineQueries<TsQuery::Kind::kAnd>);
  table.Add("tsquery_or", &CombineQueries<TsQuery::Kind::kOr>);
  table.Add("tsquery_not", &CombineQueries<TsQuery::Kind::kNot>);
  table.Add("tsquery_phrase", &CombineQueries<TsQuery::Kind::kPhrase>);
  table.Add("tsquery_phrase_distance", &CombineQueries<TsQuery::Kind::kPhrase>);
  table.Add("tsq_mcontains", &QueryHasLexemes<0>);
  table.Add("tsq_mcontained", &QueryHasLexemes<1>);
  table.Add("tsquerytree", &ShowQueryTree);
  table.Add("tsquery_numnode", [](EvalContext&, Args a, Datum* out) {
    return SetInt(int64_t(NodeCountOf(TsQuery(a[0].as_bytes()))), out);
  });
}

}  // namespace orrery::sql
