// The extension intarray: arrays of integers as lists and sets. A query_int is stored as its text.
#include <algorithm>
#include <charconv>

#include "orrery/sql/types/array.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/boolean_query.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/text/unicode.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kIntarrayFunctions[] = {
    {15110, "icount", "icount", "1007", 23, 'f', 'i', true, false, 0},
    {15111, "sort", "sort", "1007", 1007, 'f', 'i', true, false, 0},
    {15112, "sort", "sort", "1007 25", 1007, 'f', 'i', true, false, 0},
    {15113, "sort_asc", "sort", "1007", 1007, 'f', 'i', true, false, 0},
    {15114, "sort_desc", "sort_desc", "1007", 1007, 'f', 'i', true, false, 0},
    {15115, "uniq", "uniq", "1007", 1007, 'f', 'i', true, false, 0},
    {15116, "idx", "idx", "1007 23", 23, 'f', 'i', true, false, 0},
    {15117, "subarray", "subarray", "1007 23", 1007, 'f', 'i', true, false, 0},
    {15118, "subarray", "subarray", "1007 23 23", 1007, 'f', 'i', true, false, 0},
    {15119, "intset", "intset", "23", 1007, 'f', 'i', true, false, 0},
    {15120, "intarray_push_elem", "intarray_push_array", "1007 23", 1007, 'f', 'i', true, false, 0},
    {15121, "intarray_push_array", "intarray_push_array", "1007 1007", 1007, 'f', 'i', true, false, 0},
    {15122, "intarray_del_elem", "intarray_del_elem", "1007 23", 1007, 'f', 'i', true, false, 0},
    {15123, "intset_subtract", "intset_subtract", "1007 1007", 1007, 'f', 'i', true, false, 0},
    {15124, "intset_union_elem", "_int_union", "1007 23", 1007, 'f', 'i', true, false, 0},
    {15125, "_int_union", "_int_union", "1007 1007", 1007, 'f', 'i', true, false, 0},
    {15126, "_int_inter", "_int_inter", "1007 1007", 1007, 'f', 'i', true, false, 0},
    {15127, "_int_overlap", "_int_overlap", "1007 1007", 16, 'f', 'i', true, false, 0},
    {15128, "_int_contains", "_int_contains", "1007 1007", 16, 'f', 'i', true, false, 0},
    {15129, "_int_contained", "_int_contained", "1007 1007", 16, 'f', 'i', true, false, 0},
    {15130, "boolop", "boolop", "1007 15100", 16, 'f', 'i', true, false, 0},
    {15131, "rboolop", "rboolop", "15100 1007", 16, 'f', 'i', true, false, 0},
};
constexpr OperatorRow kIntarrayOperators[] = {
    {15150, "#", 0, 1007, 23, 15110, 0, 0, false, false},
    {15151, "#", 1007, 23, 23, 15116, 0, 0, false, false},
    {15152, "+", 1007, 23, 1007, 15120, 0, 0, false, false},
    {15153, "+", 1007, 1007, 1007, 15121, 0, 0, false, false},
    {15154, "-", 1007, 23, 1007, 15122, 0, 0, false, false},
    {15155, "-", 1007, 1007, 1007, 15123, 0, 0, false, false},
    {15156, "|", 1007, 23, 1007, 15124, 0, 0, false, false},
    {15157, "|", 1007, 1007, 1007, 15125, 0, 0, false, false},
    {15158, "&", 1007, 1007, 1007, 15126, 0, 0, false, false},
    {15159, "&&", 1007, 1007, 16, 15127, 0, 0, false, false},
    {15160, "@>", 1007, 1007, 16, 15128, 0, 0, false, false},
    {15161, "<@", 1007, 1007, 16, 15129, 0, 0, false, false},
    {15162, "@@", 1007, 15100, 16, 15130, 0, 0, false, false},
    {15163, "~~", 15100, 1007, 16, 15131, 0, 0, false, false},
};

using IntList = std::vector<int64_t>;

// Of an array or a single integer.
StatusOr<IntList> IntListOf(const Datum& value) {
  if (value.kind() == Datum::Kind::kInt) return IntList{value.as_int()};
  IntList out;
  for (const Datum& element : Array::Unpack(value).elements) {
    if (element.is_null()) return Status(Code::kInvalidArgument, "22004", "array must not contain nulls");
    out.push_back(element.as_int());
  }
  return out;
}

Datum PackIntegers(std::span<const int64_t> list) {
  std::vector<Datum> elements;
  for (const int64_t value : list) elements.push_back(Datum::Int(value));
  return Array::OfList(oid::kInt4, std::move(elements)).Pack();
}

IntList AsIntSet(IntList list) {
  std::sort(list.begin(), list.end());
  list.erase(std::unique(list.begin(), list.end()), list.end());
  return list;
}

// The distinct values of `a` that are, or are not, in `b`.
template <bool kInBoth>
IntList SelectIntegers(IntList a, const IntList& b) {
  const IntList others = AsIntSet(b);
  std::erase_if(a, [&](int64_t value) { return std::binary_search(others.begin(), others.end(), value) != kInBoth; });
  return AsIntSet(std::move(a));
}

template <StatusOr<Datum> (*kCompute)(IntList&, Args)>
Status OnIntegers(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(IntList list, IntListOf(a[0]));
  ASSIGN_OR_RETURN(*out, kCompute(list, a));
  return OkStatus();
}

template <Datum (*kCompute)(IntList&, const IntList&), size_t kFirst = 0>
Status OnTwoLists(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(IntList first, IntListOf(a[kFirst]));
  ASSIGN_OR_RETURN(const IntList second, IntListOf(a[1 - kFirst]));
  *out = kCompute(first, second);
  return OkStatus();
}

Status CountIntegers(EvalContext&, Args a, Datum* out) { return SetInt(std::ssize(Array::Unpack(a[0]).elements), out); }

StatusOr<Datum> SortDescending(IntList& list, Args) {
  std::sort(list.rbegin(), list.rend());
  return PackIntegers(list);
}

StatusOr<Datum> SortIntegers(IntList& list, Args a) {
  const std::string direction = a.size() > 1 && list.size() > 1 ? ToLowerText(a[1].as_bytes()) : "asc";
  if (direction == "desc") return SortDescending(list, a);
  if (direction != "asc") return InvalidParameter(R"(second parameter must be "ASC" or "DESC")");
  std::sort(list.begin(), list.end());
  return PackIntegers(list);
}

StatusOr<Datum> DropRepeated(IntList& list, Args) {
  return PackIntegers({list.begin(), std::unique(list.begin(), list.end())});
}

StatusOr<Datum> PositionOfInteger(IntList& list, Args a) {
  const auto found = std::ranges::find(list, a[1].as_int());
  return Datum::Int(found == list.end() ? 0 : found - list.begin() + 1);
}

StatusOr<Datum> Subarray(IntList& list, Args a) {
  const int64_t count = std::ssize(list);
  const int64_t length = a.size() > 2 ? a[2].as_int() : 0;
  const int64_t start = a[1].as_int() < 0 ? count + a[1].as_int() : std::max<int64_t>(a[1].as_int() - 1, 0);
  const auto end = std::clamp<int64_t>((length > 0 ? start : count) + length, 0, count);
  return PackIntegers({list.begin() + std::clamp<int64_t>(start, 0, end), list.begin() + end});
}

Datum AppendIntegers(IntList& a, const IntList& b) {
  a.insert(a.end(), b.begin(), b.end());
  return PackIntegers(a);
}

Datum UniteIntegers(IntList& a, const IntList& b) {
  a.insert(a.end(), b.begin(), b.end());
  return PackIntegers(AsIntSet(a));
}

Datum DeleteInteger(IntList& a, const IntList& b) {
  return PackIntegers({a.begin(), std::remove(a.begin(), a.end(), b[0])});
}
Datum SubtractIntegers(IntList& a, const IntList& b) { return PackIntegers(SelectIntegers<false>(a, b)); }
Datum IntersectIntegers(IntList& a, const IntList& b) { return PackIntegers(SelectIntegers<true>(a, b)); }
Datum OverlapIntegers(IntList& a, const IntList& b) { return Datum::Bool(!SelectIntegers<true>(a, b).empty()); }
Datum ContainIntegers(IntList& a, const IntList& b) { return Datum::Bool(SelectIntegers<false>(b, a).empty()); }

std::optional<int32_t> IntegerOfWord(std::string_view word) {
  int32_t value = 0;
  const auto result = std::from_chars(word.begin(), word.end(), value);
  return result.ec == std::errc() && result.ptr == word.end() ? std::optional(value) : std::nullopt;
}

StatusOr<Datum> ParseIntegerQuery(std::string_view text) {
  ASSIGN_OR_RETURN(const BooleanQuery query, BooleanQuery::Parse(text));
  return query.Text([](std::string_view word) {
    const std::optional<int32_t> value = IntegerOfWord(word);
    return value ? std::optional(std::to_string(*value)) : std::nullopt;
  });
}

template <size_t kArray>
Status MatchIntegers(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(IntList list, IntListOf(a[kArray]));
  ASSIGN_OR_RETURN(const BooleanQuery query, BooleanQuery::Parse(a[1 - kArray].as_bytes()));
  std::sort(list.begin(), list.end());
  *out = Datum::Bool(query.Holds(
      [&](std::string_view word) { return std::binary_search(list.begin(), list.end(), IntegerOfWord(word)); }));
  return OkStatus();
}

void RegisterIntarrayFunctions(EvaluatorTable& table) {
  table.Add("icount", &CountIntegers);
  table.Add("sort", &OnIntegers<SortIntegers>);
  table.Add("sort_desc", &OnIntegers<SortDescending>);
  table.Add("uniq", &OnIntegers<DropRepeated>);
  table.Add("idx", &OnIntegers<PositionOfInteger>);
  table.Add("subarray", &OnIntegers<Subarray>);
  table.Add("intset", &OnIntegers<DropRepeated>);
  table.Add("intarray_push_array", &OnTwoLists<AppendIntegers>);
  table.Add("intarray_del_elem", &OnTwoLists<DeleteInteger>);
  table.Add("intset_subtract", &OnTwoLists<SubtractIntegers>);
  table.Add("_int_union", &OnTwoLists<UniteIntegers>);
  table.Add("_int_inter", &OnTwoLists<IntersectIntegers>);
  table.Add("_int_overlap", &OnTwoLists<OverlapIntegers>);
  table.Add("_int_contains", &OnTwoLists<ContainIntegers>);
  table.Add("_int_contained", &OnTwoLists<ContainIntegers, 1>);
  table.Add("boolop", &MatchIntegers<0>);
  table.Add("rboolop", &MatchIntegers<1>);
}

}  // namespace

const TypeForms kIntegerQueryForms = FormsOfStandardText<ParseIntegerQuery>(false);

ExtensionContents IntarrayContents() {
  return {kIntarrayExtension, kIntarrayFunctions, kIntarrayOperators, &RegisterIntarrayFunctions};
}

}  // namespace orrery::sql
