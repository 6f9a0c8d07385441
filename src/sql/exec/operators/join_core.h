// JoinCore: what hash joins and nested loops share: one left row after another meets candidate right rows.
#pragma once

#include <algorithm>
#include <vector>

#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/exec/row_batch.h"

namespace orrery::sql {

// The left row's cells have to live as long as the batches that are made of them.
class JoinCore {
 public:
  JoinCore(JoinType join, size_t left_width, size_t right_width)
      : join_(join), left_width_(left_width), right_width_(right_width), joined_(left_width + right_width) {}

  JoinType join() const { return join_; }
  bool left_only() const { return join_ == JoinType::kSemi || join_ == JoinType::kAnti; }
  size_t output_width() const { return left_only() ? left_width_ : left_width_ + right_width_; }

  void SetLeft(std::span<const Datum> row) {
    std::copy(row.begin(), row.end(), joined_.begin());
    matched_ = false;
  }
  // The pair as one row, for conditions.
  std::span<const Datum> Pair(std::span<const Datum> right) {
    std::copy(right.begin(), right.end(), joined_.begin() + ptrdiff_t(left_width_));
    return joined_;
  }
  // The same for a row whose batch may go before the pair does.
  std::span<const Datum> PairOwned(std::span<const Datum> right) {
    for (size_t i = 0; i < right_width_; ++i) joined_[left_width_ + i] = right[i].Owned();
    return joined_;
  }
  // The pair that Pair made passed. False: no more candidates of this left row are wanted.
  bool OnMatch(RowBatch& out) {
    matched_ = true;
    if (join_ == JoinType::kAnti) return false;
    Emit(out);
    return join_ != JoinType::kSemi;
  }
  // All candidates of the left row have been seen.
  void FinishLeft(RowBatch& out) {
    if (matched_) return;
    if (join_ == JoinType::kAnti) Emit(out);
    if (join_ == JoinType::kLeft || join_ == JoinType::kFull) {
      std::fill(joined_.begin() + ptrdiff_t(left_width_), joined_.end(), Datum::Null());
      Emit(out);
    }
  }
  // A right row nobody matched: RIGHT and FULL.
  void EmitRightAlone(std::span<const Datum> right, RowBatch& out) {
    std::span<Datum> row = out.AddRow();
    std::fill(row.begin(), row.begin() + ptrdiff_t(left_width_), Datum::Null());
    std::copy(right.begin(), right.end(), row.begin() + ptrdiff_t(left_width_));
  }

 private:
  void Emit(RowBatch& out) { out.AddStoredRow(std::span(joined_).first(out.width())); }

  const JoinType join_;
  const size_t left_width_;
  const size_t right_width_;
  std::vector<Datum> joined_;
  bool matched_ = false;
};

}  // namespace orrery::sql
