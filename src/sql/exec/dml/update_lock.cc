#include "sql/exec/dml/update_lock.h"

#include <algorithm>

#include "sql/exec/index_entries.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {

bool IsRepeatable(const Expr& expr) { return !HasSubquery(expr) && VolatilityOf(expr) != Volatility::kVolatile; }

UpdateLock::UpdateLock(const Table& table, std::span<const PhysicalAssignment> set) {
  for (const PhysicalAssignment& assignment : set) {
    if (!table.MayBeReferenced(assignment.ordinal)) continue;
    if (IsRepeatable(*assignment.expr)) {
      keys_.push_back(assignment);
    } else if (!HasSubquery(*assignment.expr)) {
      has_volatile_key_ = true;
    }
  }
}

kv::LockStrength UpdateLock::For(ExprEnv& expr, std::span<const Datum> row) const {
  const auto changes = [&](const PhysicalAssignment& key) {
    Datum value;
    // An error is reported when the locked row is updated.
    return Evaluate(*key.expr, expr, row, &value).ok() && !IsSameDatum(value, row[key.ordinal]);
  };
  return has_volatile_key_ || std::ranges::any_of(keys_, changes) ? kv::LockStrength::kExclusive
                                                                  : kv::LockStrength::kNoKeyExclusive;
}

}  // namespace orrery::sql
