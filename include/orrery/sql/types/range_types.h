// Range types and their multiranges. Thread-safe. Pointers to user-defined ones are as short-lived as FindType's.
#pragma once

#include <span>

#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

inline constexpr Oid kAnyrange = 3831;  // polymorphic pseudo-types
inline constexpr Oid kAnymultirange = 4537;

// A row of pg_range.
struct RangeType {
  Oid range;
  Oid multirange;
  Oid element;
  bool is_discrete;  // integers and dates: 1 … 3 is [1,4)
  Oid operator_class;
  Oid canonical;  // functions, 0 if there is none
  Oid difference;
};
std::span<const RangeType> RangeTypes();  // the built-in ones, by `range`
// By either of its types; null for others.
const RangeType* FindRange(Oid range);
const RangeType* FindMultirange(Oid multirange);
inline bool IsRangeOrMultirange(Oid type) {
  constexpr Oid kFirst = 3904, kLast = 4536;
  return ((type >= kFirst && type <= kLast) || type >= kFirstUserOid) &&
         (FindRange(type) != nullptr || FindMultirange(type) != nullptr);
}

// The ranges of a multirange, as an array: for unnest(). 0 for another type.
Oid RangeArrayOf(Oid multirange);
const Function& MultirangeToArray();

}  // namespace orrery::sql
