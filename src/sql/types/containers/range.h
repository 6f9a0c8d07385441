// Ranges and multiranges as values. A Datum of them holds the type's OID and then PostgreSQL's binary form (range_send,
// multirange_send); so functions need not be told the type. Pure functions; thread-safe.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/range_types.h"

namespace orrery::sql {

struct RangeBound {
  Datum value = {};  // null: there is no bound on that side
  bool inclusive = false;
  bool is_lower = true;
  bool infinite() const { return value.is_null(); }
};

// Invariant: the lower bound is not above the upper one; in a discrete type it is inclusive, and the upper one is not.
struct Range {
  RangeBound lower = {.is_lower = true};
  RangeBound upper = {.is_lower = false};
};
// In order; no two touch. A range as such: one, or none if it is empty.
using RangeList = std::vector<Range>;

// 22000 if the lower bound is above the upper one; 22003, 22008 if the next value is none of the type.
StatusOr<RangeList> MakeRange(const RangeType& type, RangeBound lower, RangeBound upper);
// By their places alone: where both stand at one value, an exclusive upper bound is below an inclusive one.
std::strong_ordering CompareBounds(const RangeType& type, const RangeBound& a, const RangeBound& b);
// Without regard to whether they are inclusive.
std::strong_ordering CompareBoundValues(const RangeType& type, const RangeBound& a, const RangeBound& b);
// Whether nothing lies between an upper bound and a lower one, and nothing in both.
bool AreAdjacent(const RangeType& type, const RangeBound& upper, const RangeBound& lower);
// Puts them in order and joins those that overlap or touch.
RangeList Normalized(const RangeType& type, RangeList ranges);

// A Datum taken apart.
struct RangeValue {
  const RangeType* type = nullptr;
  bool is_multirange = false;
  RangeList ranges = {};
};
// Requires the bytes of a Datum of such a type.
RangeValue UnpackRange(std::string_view packed);
// Of the range type: `range` has one, or none; and of its multirange type.
Datum PackRange(const RangeType& type, const RangeList& range);
Datum PackMultirange(const RangeType& type, const RangeList& ranges);
Datum Pack(const RangeValue& value);
// Whether bytes from disk are a value of that type.
bool IsWellFormedRange(Oid type, std::string_view packed);

// As PostgreSQL orders them: empty ones first, then by the lower bound, then by the upper one.
std::strong_ordering CompareRanges(const Datum& a, const Datum& b);
uint64_t HashRange(const Datum& value, uint64_t seed);
void AppendRangeText(const Datum& value, const FormatContext& context, std::string& out);

}  // namespace orrery::sql
