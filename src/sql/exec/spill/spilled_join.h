// SpilledJoin continues a hash join whose right side does not fit in memory. It sorts both sides by the hash of their
// keys and merges them, and restores the order of the left side if the plan relies on it. Not thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "sql/exec/operators/join_core.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql {

class SpilledJoin {
 public:
  SpilledJoin(const PhysicalHashJoin& node, ExecState& state);

  // In this order. Right rows are empty if the join needs only their keys.
  Status AddRight(std::span<const Datum> keys, std::span<const Datum> row);
  Status FinishRight() { return right_.Finish(); }
  Status AddLeft(std::span<const Datum> row);
  Status FinishLeft();
  Status Next(RowBatch& out);

 private:
  // Adds at most one row to `out`.
  Status Step(RowBatch& out);
  Status StepLeftRow(RowBatch& out);
  Status NextGroup();
  StatusOr<bool> Matches(std::span<const Datum> right);
  void SetHash(const std::vector<ExprPtr>& keys, int64_t of_null);

  const PhysicalHashJoin& node_;
  ExecState& state_;
  const size_t keys_;
  const bool keeps_unmatched_;
  const bool keeps_order_;
  JoinCore core_;
  OwnedRow head_;      // hash, keys, row number
  RowSorter left_;     // that head, then the row
  RowSorter right_;    // the same without the number
  RowSorter ordered_;  // the left row's number, then the joined row
  int64_t left_rows_ = 0;
  int64_t hash_ = INT64_MIN;
  RowStore group_;  // the right rows with hash_, without it
  std::vector<bool> matched_;
  uint64_t next_ = 0;  // in group_
  uint64_t steps_ = 0;
  bool ended_ = false;
};

}  // namespace orrery::sql
