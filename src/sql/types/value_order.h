// Orders of single representations, shared by comparison, hashing and key encoding. Pure functions.
#pragma once

#include <compare>
#include <string_view>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// The implementation of Comparator. `type` must be a collated type if a collation applies.
std::strong_ordering CompareDatums(Oid type, const Datum& a, const Datum& b);
bool NotDistinct(Oid type, const Datum& a, const Datum& b);
std::strong_ordering CompareForSort(Oid type, const Datum& a, const Datum& b, SortDirection direction,
                                    NullsOrder nulls);
uint64_t HashDatum(Oid type, const Datum& value, uint64_t seed = 0);

// −inf < … < −0 = 0 < … < inf < NaN = NaN.
std::strong_ordering CompareFloats(double a, double b);
// An interval as microseconds with months of 30 days and days of 24 hours: what PostgreSQL
// compares.
__int128 IntervalSpan(const Interval& value);
// char(n) compares without them.
std::string_view WithoutTrailingBlanks(std::string_view text);

// Two arrays whose elements are ordered as those of another type.
std::strong_ordering CompareArraysAs(Oid element, const Datum& a, const Datum& b);

}  // namespace orrery::sql
