// In ON CONFLICT and MERGE, each column of SET (a, b) = (SELECT …) has its own copy of the subquery. The first copy
// that runs stores its row in AssignedRowValues, so that all columns get the same one even if it is volatile.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// Exists while the assignments of one row are evaluated. Not thread-safe.
class AssignedRowValues {
 public:
  explicit AssignedRowValues(EvalContext& context)
      : context_(context), outer_(std::exchange(context.assigned_rows, this)) {}
  ~AssignedRowValues() { context_.assigned_rows = outer_; }
  AssignedRowValues(const AssignedRowValues&) = delete;
  AssignedRowValues& operator=(const AssignedRowValues&) = delete;

  bool Has(int64_t subquery) const { return rows_.contains(subquery); }
  // Returns the first row that was given for the subquery.
  const Datum& First(int64_t subquery, const Datum& row) {
    return rows_.try_emplace(subquery, row.Owned()).first->second;
  }

 private:
  EvalContext& context_;
  AssignedRowValues* const outer_;
  std::map<int64_t, Datum> rows_;
};

}  // namespace orrery::sql
