// A columnar hash join may read its left side first, and hash only the right rows whose keys occur there. The planner
// prices this and the executor chooses it by the same rule.
#pragma once

namespace orrery::sql {

struct JoinInputRows {
  double left = 0;
  double right = 0;
};

inline bool RepaysReduction(JoinInputRows rows) {
  constexpr double kLeftRowsMax = 500'000;
  constexpr double kRightRowsMin = 50'000;
  constexpr double kRatioMin = 8;
  return rows.left <= kLeftRowsMax && rows.right >= kRightRowsMin && rows.right >= kRatioMin * rows.left;
}

}  // namespace orrery::sql
