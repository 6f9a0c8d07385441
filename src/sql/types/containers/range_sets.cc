#include "sql/types/containers/range_sets.h"

#include <algorithm>

#include "orrery/base/work_limits.h"

namespace orrery::sql {
namespace {

bool OneOverlaps(const RangeType& type, const Range& a, const Range& b) {
  return CompareBounds(type, a.lower, b.upper) <= 0 && CompareBounds(type, b.lower, a.upper) <= 0;
}
bool OneContains(const RangeType& type, const Range& a, const Range& b) {
  return CompareBounds(type, a.lower, b.lower) <= 0 && CompareBounds(type, a.upper, b.upper) >= 0;
}

// The bound of the other side at the same place.
RangeBound Turned(RangeBound bound) {
  bound.inclusive = !bound.inclusive;
  bound.is_lower = !bound.is_lower;
  return bound;
}

}  // namespace

bool Overlaps(const RangeType& type, const RangeList& a, const RangeList& b) {
  return std::ranges::any_of(a, [&](const Range& x) {
    SpendWork(b.size());
    return std::ranges::any_of(b, [&](const Range& y) { return OneOverlaps(type, x, y); });
  });
}

bool Contains(const RangeType& type, const RangeList& a, const RangeList& b) {
  return std::ranges::all_of(b, [&](const Range& y) {
    SpendWork(a.size());
    return std::ranges::any_of(a, [&](const Range& x) { return OneContains(type, x, y); });
  });
}

bool IsBefore(const RangeType& type, const RangeList& a, const RangeList& b) {
  return !a.empty() && !b.empty() && CompareBounds(type, a.back().upper, b.front().lower) < 0;
}
bool IsAfter(const RangeType& type, const RangeList& a, const RangeList& b) { return IsBefore(type, b, a); }

bool EndsWithin(const RangeType& type, const RangeList& a, const RangeList& b) {
  return !a.empty() && !b.empty() && CompareBounds(type, a.back().upper, b.back().upper) <= 0;
}
bool BeginsWithin(const RangeType& type, const RangeList& a, const RangeList& b) {
  return !a.empty() && !b.empty() && CompareBounds(type, a.front().lower, b.front().lower) >= 0;
}

bool Touches(const RangeType& type, const RangeList& a, const RangeList& b) {
  return !a.empty() && !b.empty() &&
         (AreAdjacent(type, a.back().upper, b.front().lower) || AreAdjacent(type, b.back().upper, a.front().lower));
}

RangeList UnionOf(const RangeType& type, const RangeList& a, const RangeList& b) {
  RangeList all = a;
  all.insert(all.end(), b.begin(), b.end());
  return Normalized(type, std::move(all));
}

RangeList IntersectionOf(const RangeType& type, const RangeList& a, const RangeList& b) {
  RangeList out;
  for (const Range& x : a) {
    SpendWork(b.size());
    for (const Range& y : b) {
      if (!OneOverlaps(type, x, y)) continue;
      out.push_back({CompareBounds(type, x.lower, y.lower) >= 0 ? x.lower : y.lower,
                     CompareBounds(type, x.upper, y.upper) <= 0 ? x.upper : y.upper});
    }
  }
  return out;
}

StatusOr<RangeList> DifferenceOf(const RangeType& type, const RangeList& a, const RangeList& b) {
  RangeList rest = a;
  for (const Range& hole : b) {
    RangeList next;
    for (const Range& range : rest) {
      if (!OneOverlaps(type, range, hole)) {
        next.push_back(range);
        continue;
      }
      if (CompareBounds(type, range.lower, hole.lower) < 0) {
        ASSIGN_OR_RETURN(const RangeList before, MakeRange(type, range.lower, Turned(hole.lower)));
        next.insert(next.end(), before.begin(), before.end());
      }
      if (CompareBounds(type, range.upper, hole.upper) > 0) {
        ASSIGN_OR_RETURN(const RangeList behind, MakeRange(type, Turned(hole.upper), range.upper));
        next.insert(next.end(), behind.begin(), behind.end());
      }
    }
    rest = std::move(next);
  }
  return rest;
}

RangeList SpanOf(const RangeList& ranges) {
  if (ranges.empty()) return {};
  return {{ranges.front().lower, ranges.back().upper}};
}

Status NotContiguous(std::string_view what) {
  return Status(Code::kInvalidArgument, "22000", "result of range " + std::string(what) + " would not be contiguous");
}

}  // namespace orrery::sql
