// An infinite interval has the largest or smallest value in all three fields, as in PostgreSQL 17. It therefore sorts
// and is stored like any other. Pure functions.
#pragma once

#include <cstdint>

#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// Precondition: `sign` is not 0.
constexpr Interval InfiniteInterval(int sign) {
  return sign > 0 ? Interval{INT64_MAX, INT32_MAX, INT32_MAX} : Interval{INT64_MIN, INT32_MIN, INT32_MIN};
}

// 1 for infinity, −1 for -infinity, and 0 for a finite interval.
constexpr int InfinityOf(const Interval& interval) {
  return interval == InfiniteInterval(1) ? 1 : interval == InfiniteInterval(-1) ? -1 : 0;
}

}  // namespace orrery::sql
