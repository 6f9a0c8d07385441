// Kernels for dates and timestamps: date_trunc, extract, date_part, casts, and sums with an interval. Like the others
// (kernels.h), they decline whatever is unusual: infinite values, years outside about 1000 to 2999, and rare units.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/time_zone.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

// A time zone's offsets, remembered by day. Times are microseconds, and days are counted, from 2000. Not thread-safe.
class ZoneOffsets {
 public:
  // The zone must outlive it.
  explicit ZoneOffsets(const TimeZone& zone) : zone_(zone) {}
  int64_t AtInstant(int64_t utc);
  int64_t AtLocalMidnight(int64_t day);

 private:
  struct Day {
    int32_t day = INT32_MIN;
    int32_t seconds = 0;
    bool is_constant = false;
  };
  static Day& SlotOf(std::vector<Day>& days, int64_t day);

  const TimeZone& zone_;
  std::vector<Day> instants_;
  std::vector<Day> midnights_;
};

// As TryKernel. The vectors of constant arguments may be null.
VectorPtr TryTimeKernel(const Expr& e, std::span<const VectorPtr> args, ZoneOffsets& offsets);

}  // namespace orrery::sql::columnar
