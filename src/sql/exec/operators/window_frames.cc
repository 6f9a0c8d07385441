#include "sql/exec/operators/window_frames.h"

#include <algorithm>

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
    case oid::kNumeric: return CompareDatums(type, value, Numeric().ToDatum()) < 0;
    default: return CompareDatums(type, value, Datum::OfInterval({})) < 0;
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

std::strong_ordering CompareWindowKeys(const PhysicalWindow& node, const WindowEntry& a, const WindowEntry& b,
                                       size_t from, size_t to) {
  const size_t partitions = node.partition_by.size();
  for (size_t i = from; i < to; ++i) {
    const SortKey* const key = i < partitions ? nullptr : &node.order_by[i - partitions];
    const Oid type = key ? key->expr->type.oid : node.partition_by[i]->type.oid;
    const auto order = CompareForSort(type, a.keys[i], b.keys[i], key ? key->direction : SortDirection::kAscending,
                                      key ? key->nulls : NullsOrder::kLast);
    if (order != 0) return order;
  }
  return std::strong_ordering::equal;
}

Status WindowFrames::Prepare(ExecState& state) {
  const size_t partitions = node_.partition_by.size(), keys = partitions + node_.order_by.size();
  for (size_t i = partition_.begin; i < partition_.end; ++i) {
    const bool first =
        i == partition_.begin || CompareWindowKeys(node_, entries_[i - 1], entries_[i], partitions, keys) != 0;
    if (first) groups_.push_back({i, i});
    groups_.back().end = i + 1;
    group_of_.push_back(uint32_t(groups_.size() - 1));
    if (!frame_.range_key) continue;
    Datum key;
    RETURN_IF_ERROR(Evaluate(*frame_.range_key, state.expr, Input(i), &key));
    range_keys_.push_back(key.Owned());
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

StatusOr<FrameRows> WindowFrames::Of(ExecState& state, size_t row) const {
  ASSIGN_OR_RETURN(const size_t begin, Find(state, row, Side::kStart));
  ASSIGN_OR_RETURN(const size_t end, Find(state, row, Side::kEnd));
  FrameRows out;
  if (frame_.exclude == WindowFrame::Exclude::kNothing) {
    out.Add(begin, end);
    return out;
  }
  const bool one = frame_.exclude == WindowFrame::Exclude::kCurrentRow;
  const RowRange gap = one ? RowRange{row, row + 1} : PeersOf(row);
  out.Add(begin, std::min(end, gap.begin));
  if (frame_.exclude == WindowFrame::Exclude::kTies && begin <= row && row < end) out.Add(row, row + 1);
  out.Add(std::max(begin, gap.end), end);
  return out;
}

// The first row of the frame, or the first one behind it.
StatusOr<size_t> WindowFrames::Find(ExecState& state, size_t row, Side side) const {
  const Bound bound = side == Side::kStart ? frame_.start : frame_.end;
  const bool end = side == Side::kEnd;
  if (bound == Bound::kUnboundedPreceding) return partition_.begin;
  if (bound == Bound::kUnboundedFollowing) return partition_.end;
  const int64_t offset = end ? end_offset_ : start_offset_;
  if (frame_.mode == WindowFrame::Mode::kGroups) return FindGroup(row, bound, offset, side);
  if (frame_.mode == WindowFrame::Mode::kRange) {
    if (bound == Bound::kCurrentRow) return end ? PeersOf(row).end : PeersOf(row).begin;
    return FindValue(state, row, bound, side);
  }
  const int64_t shift = bound == Bound::kCurrentRow ? 0 : bound == Bound::kPreceding ? -offset : offset;
  return size_t(std::clamp(int64_t(row) + shift + end, int64_t(partition_.begin), int64_t(partition_.end)));
}

size_t WindowFrames::FindGroup(size_t row, Bound bound, int64_t offset, Side side) const {
  const int64_t shift = bound == Bound::kCurrentRow ? 0 : bound == Bound::kPreceding ? -offset : offset;
  const int64_t group = int64_t(group_of_[row - partition_.begin]) + shift;
  if (group < 0) return partition_.begin;
  if (group >= int64_t(groups_.size())) return partition_.end;
  return side == Side::kEnd ? groups_[size_t(group)].end : groups_[size_t(group)].begin;
}

std::strong_ordering WindowFrames::Compare(const Datum& key, const Edge& edge) const {
  const SortKey& order = node_.order_by[0];
  if (key.is_null() || edge.beyond == 0)
    return CompareForSort(frame_.range_key->type.oid, key, edge.beyond ? Datum::Bool(true) : edge.value,
                          order.direction, order.nulls);
  return edge.beyond < 0 ? std::strong_ordering::greater : std::strong_ordering::less;
}

// RANGE with an offset: where the row's own key, less or plus the offset, lies among the keys. NULL has its peers only.
StatusOr<size_t> WindowFrames::FindValue(ExecState& state, size_t row, Bound bound, Side side) const {
  const bool end = side == Side::kEnd;
  if (range_keys_[row - partition_.begin].is_null()) return end ? PeersOf(row).end : PeersOf(row).begin;
  Edge edge;
  const Status status = Evaluate(end ? *frame_.range_end : *frame_.range_start, state.expr, Input(row), &edge.value);
  if (!status.ok() && !IsOutOfRange(status)) return status;
  if (!status.ok()) edge.beyond = bound == Bound::kPreceding ? -1 : 1;
  const auto found = std::partition_point(range_keys_.begin(), range_keys_.end(), [&](const Datum& key) {
    const auto order = Compare(key, edge);
    return end ? order <= 0 : order < 0;
  });
  return partition_.begin + size_t(found - range_keys_.begin());
}

}  // namespace orrery::sql
