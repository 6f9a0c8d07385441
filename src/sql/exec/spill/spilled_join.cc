#include "sql/exec/spill/spilled_join.h"

#include <algorithm>

#include "sql/exec/checkpoint.h"

namespace orrery::sql {

SpilledJoin::SpilledJoin(const PhysicalHashJoin& node, ExecState& state)
    : node_(node),
      state_(state),
      keys_(node.left_keys.size()),
      keeps_unmatched_(node.join == JoinType::kRight || node.join == JoinType::kFull),
      keeps_order_(node.keeps_order && !keeps_unmatched_),
      core_(node.join, node.inputs[0]->output.size(), node.inputs[1]->output.size()),
      head_(keys_ + 2),
      left_(state),
      right_(state),
      ordered_(state),
      group_(state.env.memory, state.env.workspace) {}

// Keys with a NULL get a negative hash that differs between the sides, so that they meet nothing.
void SpilledJoin::SetHash(const std::vector<ExprPtr>& keys, int64_t of_null) {
  head_[0] = Datum::Int(of_null);
  uint64_t hash = 0;
  for (size_t i = 0; i < keys_; ++i) {
    if (head_[1 + i].is_null()) return;
    hash = Comparator::ForOperand(keys[i]->type).Hash(head_[1 + i], hash);
  }
  head_[0] = Datum::Int(int64_t(hash >> 1));
}

Status SpilledJoin::AddRight(std::span<const Datum> keys, std::span<const Datum> row) {
  std::ranges::copy(keys, head_.begin() + 1);
  SetHash(node_.right_keys, -1);
  return right_.Add(std::span(head_).first(1 + keys_), row);
}

Status SpilledJoin::AddLeft(std::span<const Datum> row) {
  for (size_t i = 0; i < keys_; ++i) RETURN_IF_ERROR(Evaluate(*node_.left_keys[i], state_.expr, row, &head_[1 + i]));
  SetHash(node_.left_keys, -2);
  head_.back() = Datum::Int(left_rows_++);
  return left_.Add(head_, row);
}

Status SpilledJoin::FinishLeft() {
  RETURN_IF_ERROR(left_.Finish());
  if (!keeps_order_) return OkStatus();
  for (RowBatch joined; !left_.ended();) {
    const auto number = uint64_t(left_.row()[1 + keys_].as_int());
    joined.Reset(core_.output_width());
    RETURN_IF_ERROR(Step(joined));
    if (!joined.empty()) RETURN_IF_ERROR(ordered_.Add(number, joined.row(0)));
  }
  return ordered_.Finish();
}

Status SpilledJoin::Next(RowBatch& out) {
  out.Reset(core_.output_width());
  while (!keeps_order_ && !ended_ && !out.full()) RETURN_IF_ERROR(Step(out));
  while (keeps_order_ && !ordered_.ended() && !out.full()) {
    out.AddStoredRow(ordered_.row().subspan(1));
    RETURN_IF_ERROR(ordered_.Advance());
  }
  return group_.status();
}

Status SpilledJoin::Step(RowBatch& out) {
  if (++steps_ % RowBatch::kRowsMax == 0) RETURN_IF_ERROR(Checkpoint(*state_.context));
  if (!left_.ended() && left_.row()[0].as_int() == hash_) return StepLeftRow(out);
  if (!keeps_unmatched_ || next_ == group_.size()) return NextGroup();
  if (!matched_[next_]) core_.EmitRightAlone(group_.At(next_).subspan(keys_), out);
  ++next_;
  return OkStatus();
}

Status SpilledJoin::StepLeftRow(RowBatch& out) {
  if (next_ == 0) core_.SetLeft(left_.row().subspan(head_.size()));
  if (next_ == group_.size()) {
    core_.FinishLeft(out);
    next_ = 0;
    return left_.Advance();
  }
  ASSIGN_OR_RETURN(const bool matches, Matches(group_.At(next_)));
  if (matches) matched_[next_] = true;
  next_ = !matches || core_.OnMatch(out) ? next_ + 1 : group_.size();
  return OkStatus();
}

Status SpilledJoin::NextGroup() {
  ended_ = left_.ended() && (right_.ended() || !keeps_unmatched_);
  hash_ = left_.ended() ? INT64_MAX : left_.row()[0].as_int();
  if (keeps_unmatched_ && !right_.ended()) hash_ = std::min(hash_, right_.row()[0].as_int());
  group_.Truncate(0);
  while (!ended_ && !right_.ended() && right_.row()[0].as_int() <= hash_) {
    if (right_.row()[0].as_int() == hash_) RETURN_IF_ERROR(group_.Add(right_.row().subspan(1)));
    RETURN_IF_ERROR(right_.Advance());
  }
  matched_.assign(group_.size(), false);
  next_ = 0;
  return OkStatus();
}

StatusOr<bool> SpilledJoin::Matches(std::span<const Datum> right) {
  RETURN_IF_ERROR(group_.status());
  for (size_t i = 0; i < keys_; ++i) {
    const Datum args[2] = {left_.row()[1 + i], right[i]};
    Datum equal;
    RETURN_IF_ERROR(CallEquality(*node_.equals[i], node_.left_keys[i]->type.oid, state_.env.eval, args, &equal));
    if (equal.is_null() || !equal.as_bool()) return false;
  }
  const std::span<const Datum> pair = core_.Pair(right.subspan(keys_));
  if (!node_.residual) return true;
  return IsTrue(*node_.residual, state_.expr, pair);
}

}  // namespace orrery::sql
