// Comparisons that may fail: rows of the type record have columns of any types, and arrays may have such rows as their
// elements. All other values of one type compare without a fault (compare.h). Pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <span>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

namespace oid {
inline constexpr Oid kRecordArray = 2287;
}  // namespace oid

constexpr bool MayBeUnlike(Oid type) {
  return type == oid::kRecord || type == oid::kRecordArray || type == oid::kAnyarray;
}

// What the fault of a type without such an operator names.
enum class Comparison : uint8_t { kEquality, kOrder };

// CompareDatums of non-null values; 42804 if it comes to columns of different types, or to fewer columns on one side;
// 42883 if it comes to a column whose type does not compare: json, or a literal's that nothing gave a type.
StatusOr<std::strong_ordering> CompareAlike(Oid type, const Datum& a, const Datum& b,
                                            Comparison by = Comparison::kOrder);

// NotDistinct in the same way.
StatusOr<bool> AreSame(Oid type, const Datum& a, const Datum& b, Comparison by = Comparison::kEquality);

// For rows that lie beside each other when they are sorted: the fault that comparing them has. Whoever groups by hash
// says by this what PostgreSQL says, which sorts such rows.
Status CheckAlike(std::span<const Comparator> types, std::span<const Datum> a, std::span<const Datum> b);

}  // namespace orrery::sql
