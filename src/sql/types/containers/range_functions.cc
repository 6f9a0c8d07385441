// Functions and operators over ranges and multiranges: PostgreSQL documentation, section 9.20. Both are lists of ranges
// here, so that one evaluator serves all pairs of them.
#include "sql/types/containers/range_functions.h"

#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/compare.h"
#include "sql/types/containers/range_sets.h"
#include "sql/types/errors.h"

namespace orrery::sql {
namespace {

RangeValue Of(const Datum& value) { return UnpackRange(value.as_bytes()); }

Status SetBool(bool value, Datum* out) {
  *out = Datum::Bool(value);
  return OkStatus();
}

template <bool (*kTest)(const RangeType&, const RangeList&, const RangeList&), bool kSwapped = false>
Status Test(EvalContext&, Args a, Datum* out) {
  const RangeValue x = Of(a[kSwapped ? 1 : 0]);
  const RangeValue y = Of(a[kSwapped ? 0 : 1]);
  return SetBool(kTest(*x.type, x.ranges, y.ranges), out);
}

template <size_t kSet>
Status ContainsElement(EvalContext&, Args a, Datum* out) {
  const RangeValue set = Of(a[kSet]);
  const Datum& element = a[1 - kSet];
  const Range point{{.value = element, .inclusive = true}, {.value = element, .inclusive = true, .is_lower = false}};
  return SetBool(Contains(*set.type, set.ranges, {point}), out);
}

template <StatusOr<RangeList> (*kOperation)(const RangeType&, const RangeList&, const RangeList&)>
Status Combine(EvalContext&, Args a, Datum* out) {
  RangeValue x = Of(a[0]);
  ASSIGN_OR_RETURN(x.ranges, kOperation(*x.type, x.ranges, Of(a[1]).ranges));
  *out = Pack(x);
  return OkStatus();
}

// A range has to stay one.
StatusOr<RangeList> UnionOfRanges(const RangeType& type, const RangeList& a, const RangeList& b) {
  RangeList all = UnionOf(type, a, b);
  if (all.size() > 1) return NotContiguous("union");
  return all;
}
StatusOr<RangeList> DifferenceOfRanges(const RangeType& type, const RangeList& a, const RangeList& b) {
  ASSIGN_OR_RETURN(RangeList rest, DifferenceOf(type, a, b));
  if (rest.size() > 1) return NotContiguous("difference");
  return rest;
}
StatusOr<RangeList> UnionOfMultiranges(const RangeType& type, const RangeList& a, const RangeList& b) {
  return UnionOf(type, a, b);
}
StatusOr<RangeList> Intersection(const RangeType& type, const RangeList& a, const RangeList& b) {
  return IntersectionOf(type, a, b);
}
StatusOr<RangeList> Merged(const RangeType& type, const RangeList& a, const RangeList& b) {
  return SpanOf(UnionOf(type, a, b));
}

const RangeBound* LowerOf(const RangeList& ranges) { return ranges.empty() ? nullptr : &ranges.front().lower; }
const RangeBound* UpperOf(const RangeList& ranges) { return ranges.empty() ? nullptr : &ranges.back().upper; }
using BoundOf = const RangeBound* (*)(const RangeList&);

template <BoundOf kBound>
Status BoundValue(EvalContext&, Args a, Datum* out) {
  const RangeValue value = Of(a[0]);
  const RangeBound* const bound = kBound(value.ranges);
  *out = bound == nullptr ? Datum() : bound->value.Owned();
  return OkStatus();
}
template <BoundOf kBound>
Status IsInclusive(EvalContext&, Args a, Datum* out) {
  const RangeValue value = Of(a[0]);
  const RangeBound* const bound = kBound(value.ranges);
  return SetBool(bound != nullptr && bound->inclusive, out);
}
template <BoundOf kBound>
Status IsInfinite(EvalContext&, Args a, Datum* out) {
  const RangeValue value = Of(a[0]);
  const RangeBound* const bound = kBound(value.ranges);
  return SetBool(bound != nullptr && bound->infinite(), out);
}

Status ReadFlags(const Datum& flags, RangeBound& lower, RangeBound& upper) {
  if (flags.is_null())
    return Status(Code::kInvalidArgument, "22000", "range constructor flags argument must not be null");
  const std::string_view text = flags.as_bytes();
  const bool good = text.size() == 2 && (text[0] == '[' || text[0] == '(') && (text[1] == ']' || text[1] == ')');
  if (!good) {
    return Status(Code::kInvalidArgument, "42601", "invalid range bound flags")
        .WithHint("Valid values are \"[]\", \"[)\", \"(]\", and \"()\".");
  }
  lower.inclusive = text[0] == '[';
  upper.inclusive = text[1] == ']';
  return OkStatus();
}

// int4range(1, 5), int4range(1, 5, '[]').
Status ConstructRange(const RangeType& type, Args a, Datum* out) {
  RangeBound lower{.value = a[0], .inclusive = true};
  RangeBound upper{.value = a[1], .is_lower = false};
  if (a.size() > 2) RETURN_IF_ERROR(ReadFlags(a[2], lower, upper));
  ASSIGN_OR_RETURN(const RangeList range, MakeRange(type, std::move(lower), std::move(upper)));
  *out = PackRange(type, range);
  return OkStatus();
}

// Of no range, of some, or of an array of them.
Status ConstructMultirange(const RangeType& type, Args a, Datum* out) {
  RangeList ranges;
  const auto add = [&](const Datum& value) -> Status {
    if (value.is_null())
      return Status(Code::kInvalidArgument, "22004", "multirange values cannot contain null members");
    for (Range& range : Of(value).ranges) ranges.push_back(std::move(range));
    return OkStatus();
  };
  for (const Datum& value : a) {
    // An array begins with its dimensions, a range with its type.
    const bool is_range = value.is_null() || IsWellFormedRange(type.range, value.as_bytes());
    if (is_range) {
      RETURN_IF_ERROR(add(value));
      continue;
    }
    for (const Datum& element : Array::Unpack(value).elements) RETURN_IF_ERROR(add(element));
  }
  *out = PackMultirange(type, Normalized(type, std::move(ranges)));
  return OkStatus();
}

Status AsMultirange(EvalContext&, Args a, Datum* out) {
  const RangeValue range = Of(a[0]);
  *out = PackMultirange(*range.type, range.ranges);
  return OkStatus();
}
Status MergeMultirange(EvalContext&, Args a, Datum* out) {
  const RangeValue value = Of(a[0]);
  *out = PackRange(*value.type, SpanOf(value.ranges));
  return OkStatus();
}
Status IsEmpty(EvalContext&, Args a, Datum* out) { return SetBool(Of(a[0]).ranges.empty(), out); }

template <Oid kRange>
void AddConstructors(std::string_view range, std::string_view multirange, EvaluatorTable& table) {
  const std::string one(range);
  const std::string many(multirange);
  for (const std::string number : {"2", "3"})
    table.Add(one + "_range_constructor" + number,
              [](EvalContext&, Args a, Datum* out) { return ConstructRange(*FindRange(kRange), a, out); });
  for (const std::string number : {"0", "1", "2"})
    table.Add(many + "_multirange_constructor" + number,
              [](EvalContext&, Args a, Datum* out) { return ConstructMultirange(*FindRange(kRange), a, out); });
}

// The same test for range and range, range and multirange, and so on.
template <bool (*kTest)(const RangeType&, const RangeList&, const RangeList&)>
void AddTests(const std::string& name, EvaluatorTable& table) {
  table.Add("range_" + name, &Test<kTest>);
  table.Add("range_" + name + "_multirange", &Test<kTest>);
  table.Add("multirange_" + name + "_range", &Test<kTest>);
  table.Add("multirange_" + name + "_multirange", &Test<kTest>);
}

template <BoundOf kBound>
void AddBound(const std::string& name, EvaluatorTable& table) {
  for (const std::string kind : {"range_", "multirange_"}) {
    table.Add(kind + name, &BoundValue<kBound>);
    table.Add(kind + name + "_inc", &IsInclusive<kBound>);
    table.Add(kind + name + "_inf", &IsInfinite<kBound>);
  }
}

}  // namespace

void RegisterRangeFunctions(EvaluatorTable& table) {
  AddConstructors<3904>("int4range", "int4multirange", table);
  AddConstructors<3906>("numrange", "nummultirange", table);
  AddConstructors<3908>("tsrange", "tsmultirange", table);
  AddConstructors<3910>("tstzrange", "tstzmultirange", table);
  AddConstructors<3912>("daterange", "datemultirange", table);
  AddConstructors<3926>("int8range", "int8multirange", table);
  // For the constructors of user-defined types. The first argument only gives the type.
  table.AddTyped("make_range", [](EvalContext& context, Args a, Datum* out) {
    const RangeType* const type = FindRange(BaseTypeOf(context.argument_types[0]));
    return type != nullptr ? ConstructRange(*type, a.subspan(1), out) : InvalidParameter("expected a range type");
  });
  table.AddTyped("make_multirange", [](EvalContext& context, Args a, Datum* out) {
    const RangeType* const type = FindMultirange(BaseTypeOf(context.argument_types[0]));
    if (type == nullptr || ElementTypeOf(context.argument_types[1]) != type->range)
      return InvalidParameter("expected an array of ranges");
    return ConstructMultirange(*type, a.subspan(1), out);
  });
  table.Add("multirange_multirange_constructor1", &AsMultirange);
  table.Add("range_merge_from_multirange", &MergeMultirange);

  table.AddComparisons<&CompareRanges>("range_");
  table.AddCmp<&CompareRanges>("range_cmp");
  table.AddComparisons<&CompareRanges>("multirange_");
  table.AddCmp<&CompareRanges>("multirange_cmp");

  AddTests<&Overlaps>("overlaps", table);
  AddTests<&IsBefore>("before", table);
  AddTests<&IsAfter>("after", table);
  AddTests<&EndsWithin>("overleft", table);
  AddTests<&BeginsWithin>("overright", table);
  AddTests<&Touches>("adjacent", table);
  table.Add("range_contains", &Test<&Contains>);
  table.Add("range_contains_multirange", &Test<&Contains>);
  table.Add("multirange_contains_range", &Test<&Contains>);
  table.Add("multirange_contains_multirange", &Test<&Contains>);
  table.Add("range_contained_by", &Test<&Contains, true>);
  table.Add("range_contained_by_multirange", &Test<&Contains, true>);
  table.Add("multirange_contained_by_range", &Test<&Contains, true>);
  table.Add("multirange_contained_by_multirange", &Test<&Contains, true>);
  table.Add("range_contains_elem", &ContainsElement<0>);
  table.Add("multirange_contains_elem", &ContainsElement<0>);
  table.Add("elem_contained_by_range", &ContainsElement<1>);
  table.Add("elem_contained_by_multirange", &ContainsElement<1>);

  table.Add("range_union", &Combine<&UnionOfRanges>);
  table.Add("range_minus", &Combine<&DifferenceOfRanges>);
  table.Add("range_intersect", &Combine<&Intersection>);
  table.Add("range_merge", &Combine<&Merged>);
  table.Add("multirange_union", &Combine<&UnionOfMultiranges>);
  table.Add("multirange_minus", &Combine<&DifferenceOf>);
  table.Add("multirange_intersect", &Combine<&Intersection>);

  AddBound<&LowerOf>("lower", table);
  AddBound<&UpperOf>("upper", table);
  table.Add("range_empty", &IsEmpty);
  table.Add("multirange_empty", &IsEmpty);
}

}  // namespace orrery::sql
