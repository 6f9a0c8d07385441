#include "sql/exec/operators/window_frames.h"

#include <algorithm>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/numeric.h"

namespace orrery::sql {
namespace {

// Whether an offset of RANGE lies below zero.
bool IsNegative(Oid type, const Datum& value) {
  switch (type) {
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8: return value.as_int() < 0;
    case oid::kFloat8: return value.as_float() < 0;
    case oid::kNumeric: return Comparator(Type{type}).Compare(value, Numeric().ToDatum()) < 0;
    default: return Comparator(Type{type}).Compare(value, Datum::OfInterval({})) < 0;
  }
}

// The value would lie outside of its type: beyond all that there are.
bool IsOutOfRange(const Status& status) { return status.sqlstate() == "22003" || status.sqlstate() == "22008"; }

}  // namespace

size_t FrameRows::at(size_t n) const {
  size_t part = 0;
  for (; n >= parts[part].size(); ++part) n -= parts[part].size();
  return parts[part].begin + n;
}

bool HaveSameKeys(const PhysicalWindow& node, std::span<const Datum> a, std::span<const Datum> b, size_t keys) {
  const size_t partitions = node.partition_by.size();
  for (size_t i = 0; i < keys; ++i) {
    const ExprPtr& key = i < partitions ? node.partition_by[i] : node.order_by[i - partitions].expr;
    if (Comparator(key->type).Order(a[i], b[i]) != 0) return false;
  }
  return true;
}

RowRange WindowFrames::GroupAt(size_t number) {
  const std::span<const Datum> group = groups_.At(number);
  return group[0].is_null() ? partition_ : RowRange{size_t(group[0].as_int()), size_t(group[1].as_int())};
}

Status WindowFrames::Prepare(ExecState& state) {
  const size_t keys = node_.partition_by.size() + node_.order_by.size();
  const bool needs_peers = frame_.mode != WindowFrame::Mode::kRows || frame_.exclude != WindowFrame::Exclude::kNothing;
  for (size_t begin = partition_.begin, i = begin + 1; needs_peers && i <= partition_.end; ++i) {
    if (i < partition_.end && HaveSameKeys(node_, entries_.At(i - 1), entries_.At(i), keys)) continue;
    RETURN_IF_ERROR(groups_.Add(std::array{Datum::Int(int64_t(begin)), Datum::Int(int64_t(i))}));
    begin = i;
  }
  ASSIGN_OR_RETURN(start_offset_, Offset(state, frame_.start_offset, Side::kStart));
  ASSIGN_OR_RETURN(end_offset_, Offset(state, frame_.end_offset, Side::kEnd));
  return OkStatus();
}

// Of ROWS and GROUPS: no more than there are rows. RANGE computes with values, and only has its offset checked.
StatusOr<int64_t> WindowFrames::Offset(ExecState& state, const ExprPtr& expr, Side side) const {
  if (!expr) return 0;
  const std::string which = side == Side::kStart ? "starting" : "ending";
  Datum value;
  RETURN_IF_ERROR(Evaluate(*expr, state.expr, {}, &value));
  if (value.is_null()) return Status(Code::kInvalidArgument, "22004", "frame " + which + " offset must not be null");
  const bool negative = IsNegative(expr->type.oid, value);
  if (frame_.mode == WindowFrame::Mode::kRange) {
    if (!negative) return 0;
    return Status(Code::kInvalidArgument, "22013", "invalid preceding or following size in window function");
  }
  if (negative) return Status(Code::kInvalidArgument, "22013", "frame " + which + " offset must not be negative");
  return std::min(value.as_int(), int64_t(partition_.size()));
}

StatusOr<FrameRows> WindowFrames::Of(ExecState& state, size_t row) {
  while (group_ > 0 && row < GroupAt(group_).begin) --group_;
  while (group_ + 1 < groups_.size() && row >= GroupAt(group_).end) ++group_;
  ASSIGN_OR_RETURN(const size_t begin, Find(state, row, Side::kStart));
  ASSIGN_OR_RETURN(const size_t end, Find(state, row, Side::kEnd));
  RETURN_IF_ERROR(groups_.status());
  FrameRows out;
  if (frame_.exclude == WindowFrame::Exclude::kNothing) {
    out.Add(begin, end);
    return out;
  }
  const bool one = frame_.exclude == WindowFrame::Exclude::kCurrentRow;
  const RowRange gap = one ? RowRange{row, row + 1} : GroupAt(group_);
  out.Add(begin, std::min(end, gap.begin));
  if (frame_.exclude == WindowFrame::Exclude::kTies && begin <= row && row < end) out.Add(row, row + 1);
  out.Add(std::max(begin, gap.end), end);
  return out;
}

// The first row of the frame, or the first one behind it.
StatusOr<size_t> WindowFrames::Find(ExecState& state, size_t row, Side side) {
  const Bound bound = side == Side::kStart ? frame_.start : frame_.end;
  const bool end = side == Side::kEnd;
  if (bound == Bound::kUnboundedPreceding) return partition_.begin;
  if (bound == Bound::kUnboundedFollowing) return partition_.end;
  const int64_t offset = end ? end_offset_ : start_offset_;
  if (frame_.mode == WindowFrame::Mode::kGroups) return FindGroup(bound, offset, side);
  if (frame_.mode == WindowFrame::Mode::kRange) {
    if (bound == Bound::kCurrentRow) return end ? GroupAt(group_).end : GroupAt(group_).begin;
    return FindValue(state, row, bound, side);
  }
  const int64_t shift = bound == Bound::kCurrentRow ? 0 : bound == Bound::kPreceding ? -offset : offset;
  return size_t(std::clamp(int64_t(row) + shift + end, int64_t(partition_.begin), int64_t(partition_.end)));
}

size_t WindowFrames::FindGroup(Bound bound, int64_t offset, Side side) {
  const int64_t shift = bound == Bound::kCurrentRow ? 0 : bound == Bound::kPreceding ? -offset : offset;
  const int64_t group = int64_t(group_) + shift;
  if (group < 0) return partition_.begin;
  if (group >= int64_t(groups_.size())) return partition_.end;
  return side == Side::kEnd ? GroupAt(size_t(group)).end : GroupAt(size_t(group)).begin;
}

std::strong_ordering WindowFrames::Compare(const Datum& key, const Edge& edge) const {
  const SortKey& order = node_.order_by[0];
  if (key.is_null() || edge.beyond == 0)
    return Comparator::ForOperand(frame_.range_key->type)
        .Order(key, edge.beyond ? Datum::Bool(true) : edge.value, order.direction, order.nulls);
  return edge.beyond < 0 ? std::strong_ordering::greater : std::strong_ordering::less;
}

// RANGE with an offset: where the row's own key, less or plus the offset, lies among the keys. NULL has its peers only.
StatusOr<size_t> WindowFrames::FindValue(ExecState& state, size_t row, Bound bound, Side side) {
  const bool end = side == Side::kEnd;
  Datum key;
  RETURN_IF_ERROR(Evaluate(*frame_.range_key, state.expr, Input(row), &key));
  if (key.is_null()) return end ? GroupAt(group_).end : GroupAt(group_).begin;
  Edge edge;
  const Status status = Evaluate(end ? *frame_.range_end : *frame_.range_start, state.expr, Input(row), &edge.value);
  if (!status.ok() && !IsOutOfRange(status)) return status;
  if (!status.ok()) edge.beyond = bound == Bound::kPreceding ? -1 : 1;
  edge.value = edge.value.Owned();
  Status failed;
  const auto is_before = [&](size_t other) {
    if (failed.ok()) failed = Evaluate(*frame_.range_key, state.expr, Input(other), &key);
    return failed.ok() && (end ? Compare(key, edge) <= 0 : Compare(key, edge) < 0);
  };
  size_t& at = edges_[end];
  while (at > partition_.begin && !is_before(at - 1)) --at;
  while (at < partition_.end && is_before(at)) ++at;
  RETURN_IF_ERROR(failed);
  return at;
}

}  // namespace orrery::sql
