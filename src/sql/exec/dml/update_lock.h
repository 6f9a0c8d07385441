// Chooses the strength of an UPDATE's row lock. As in PostgreSQL, the lock conflicts with FOR KEY SHARE only if the
// value of a key column changes.
//
// The choice is a prediction from the row that the statement has read. If it is too weak, the write upgrades the lock,
// but then waits while holding the weaker one.
#pragma once

#include <span>
#include <vector>

#include "orrery/kv/api/batch.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "sql/exec/evaluate.h"

namespace orrery::sql {

// Whether an additional evaluation of the expression has no effect and the same result.
bool IsRepeatable(const Expr& expr);

class UpdateLock {
 public:
  UpdateLock() = default;
  UpdateLock(const Table& table, std::span<const PhysicalAssignment> set);

  bool depends_on_row() const { return !keys_.empty(); }
  // `row` is the input of the assignments, which begins with the old row. It may be empty unless depends_on_row().
  kv::LockStrength For(ExprEnv& expr, std::span<const Datum> row) const;

 private:
  std::vector<PhysicalAssignment> keys_;  // the repeatable assignments to key columns
  bool has_volatile_key_ = false;
};

}  // namespace orrery::sql
