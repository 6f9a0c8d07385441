// What lists of ranges (range.h) have to do with each other, and what is made of two of them. Pure functions.
#pragma once

#include <string_view>

#include "sql/types/containers/range.h"

namespace orrery::sql {

// Nothing but Contains is true of an empty list; each list contains that.
bool Overlaps(const RangeType& type, const RangeList& a, const RangeList& b);
bool Contains(const RangeType& type, const RangeList& a, const RangeList& b);
bool IsBefore(const RangeType& type, const RangeList& a, const RangeList& b);
bool IsAfter(const RangeType& type, const RangeList& a, const RangeList& b);
bool EndsWithin(const RangeType& type, const RangeList& a, const RangeList& b);    // a does not reach beyond b's end
bool BeginsWithin(const RangeType& type, const RangeList& a, const RangeList& b);  // nor before b's begin
bool Touches(const RangeType& type, const RangeList& a, const RangeList& b);       // one ends where the other begins

RangeList UnionOf(const RangeType& type, const RangeList& a, const RangeList& b);
RangeList IntersectionOf(const RangeType& type, const RangeList& a, const RangeList& b);
StatusOr<RangeList> DifferenceOf(const RangeType& type, const RangeList& a, const RangeList& b);
RangeList SpanOf(const RangeList& ranges);  // from the first bound to the last

// 22000: `what` of two ranges would be two.
Status NotContiguous(std::string_view what);

}  // namespace orrery::sql
