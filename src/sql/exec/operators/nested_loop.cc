// Nested loops: every left row with every right row. The right side is read as far as it is wanted and kept meanwhile,
// so that the next left row finds it there; if it takes too much memory, it is read anew. Where it varies with the left
// row, it is kept for each combination of the values that it depends on.
#include "sql/exec/checkpoint.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/join_core.h"
#include "sql/exec/value_memo.h"

namespace orrery::sql {
namespace {

class NestedLoopJoinOperator final : public RowOperator {
 public:
  NestedLoopJoinOperator(const PhysicalNestedLoopJoin& node, OperatorPtr left, OperatorPtr right)
      : node_(node),
        left_(std::move(left)),
        right_(std::move(right)),
        core_(node.join, node.inputs[0]->output.size(), node.inputs[1]->output.size()),
        keeps_unmatched_(node.join == JoinType::kRight || node.join == JoinType::kFull) {}

  Status Open(ExecState& state) override {
    if (!complete_ || !node_.repeatable_right || !node_.variables.empty() || state.recursions > 0) Forget(state);
    matched_.assign(matched_.size(), false);
    kept_bytes_max_ = state.env.memory.free_bytes() / 2;
    left_done_ = false;
    in_left_row_ = false;
    left_next_ = 0;
    unmatched_next_ = 0;
    left_batch_.Reset(0);
    return left_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(core_.output_width());
    while (!out.full()) {
      if (in_left_row_) {
        RETURN_IF_ERROR(JoinRight(state, out));
      } else if (left_next_ < left_batch_.count()) {
        RETURN_IF_ERROR(StartLeft(state, left_batch_.row(left_next_++)));
      } else if (left_done_ || !out.empty()) {
        break;  // cells of `out` borrow from the present left batch
      } else {
        RETURN_IF_ERROR(left_->Next(state, left_batch_));
        left_next_ = 0;
        left_done_ = left_batch_.empty();
      }
    }
    if (!keeps_unmatched_ || !left_done_ || in_left_row_) return OkStatus();
    RETURN_IF_ERROR(ReadToEnd(state));
    for (; unmatched_next_ < kept_.size() && !out.full(); ++unmatched_next_) {
      if (!matched_[unmatched_next_]) core_.EmitRightAlone(kept_[unmatched_next_], out);
    }
    return OkStatus();
  }

 private:
  void Forget(ExecState& state) {
    kept_.clear();
    matched_.clear();
    state.env.memory.Release(kept_bytes_);
    kept_bytes_ = 0;
    opened_ = complete_ = false;
    keeping_ = node_.variables.empty();
    memo_.Clear();
    remembered_.clear();
    state.env.memory.Release(memo_bytes_);
    memo_bytes_ = 0;
    known_.reset();
  }

  // Puts the right side of the values before away, and takes out that of the present ones, if it is known.
  Status Turn(ExecState& state, std::span<const Datum> left) {
    if (known_) {
      kept_.swap(remembered_[*known_]);
    } else if (complete_) {
      const uint64_t bytes = kept_bytes_ + ValueMemo::BytesFor(values_);
      if (memo_bytes_ + bytes <= std::min(ValueMemo::kBytesMax, state.env.memory.free_bytes() / 4)) {
        memo_.Add(values_, hash_);
        remembered_.push_back(std::move(kept_));
        memo_bytes_ += bytes;
        kept_bytes_ = 0;
        RETURN_IF_ERROR(state.Charge(ValueMemo::BytesFor(values_)));
      }
    }
    kept_.clear();
    state.env.memory.Release(kept_bytes_);
    kept_bytes_ = 0;
    values_.resize(node_.variables.size());
    types_.resize(values_.size());
    for (size_t i = 0; i < values_.size(); ++i) {
      const VariableBinding& binding = node_.variables[i];
      RETURN_IF_ERROR(Evaluate(*binding.value, state.expr, left, &values_[i]));
      values_[i] = values_[i].Owned();
      types_[i] = Comparator::ForOperand(binding.value->type);
      state.SetVariable(binding, values_[i]);
    }
    opened_ = false;
    keeping_ = node_.repeatable_right && state.recursions == 0;
    hash_ = ValueMemo::Hash(values_, types_);
    known_ = keeping_ ? memo_.Find(values_, hash_) : std::nullopt;
    complete_ = known_.has_value();
    if (known_) kept_.swap(remembered_[*known_]);
    return OkStatus();
  }

  Status OpenRight(ExecState& state) {
    opened_ = true;
    right_batch_.Reset(0);
    if (core_.left_only() && !node_.condition) right_batch_.set_rows_wanted(1);
    right_next_ = 0;
    return right_->Open(state);
  }

  Status StartLeft(ExecState& state, std::span<const Datum> left) {
    if (!node_.variables.empty()) RETURN_IF_ERROR(Turn(state, left));
    core_.SetLeft(left);
    right_at_ = 0;
    in_left_row_ = true;
    if (complete_ || (keeping_ && opened_)) return OkStatus();  // what is kept comes first, then the rest
    return OpenRight(state);
  }

  // The next right row as it comes, kept if that is possible; none at the end.
  StatusOr<std::optional<std::span<const Datum>>> ReadRight(ExecState& state) {
    if (right_next_ >= right_batch_.count()) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      RETURN_IF_ERROR(right_->Next(state, right_batch_));
      right_next_ = 0;
      if (right_batch_.empty()) {
        complete_ = keeping_;
        return std::optional<std::span<const Datum>>();
      }
    }
    const std::span<const Datum> row = right_batch_.row(right_next_++);
    if (!keeping_) return std::optional(row);
    kept_.push_back(CopyOwned(row));
    if (keeps_unmatched_ && matched_.size() < kept_.size()) matched_.push_back(false);
    const uint64_t bytes = BytesOf(kept_.back());
    kept_bytes_ += bytes;
    RETURN_IF_ERROR(state.Charge(bytes));
    if (kept_bytes_ <= kept_bytes_max_ || !node_.rescans_right || keeps_unmatched_) {
      return std::optional(std::span<const Datum>(kept_.back()));
    }
    kept_.clear();
    state.env.memory.Release(kept_bytes_);
    kept_bytes_ = 0;
    keeping_ = false;
    return std::optional(row);
  }

  Status ReadToEnd(ExecState& state) {
    if (complete_) return OkStatus();
    if (!keeping_) return UnsupportedError("RIGHT or FULL JOIN with a side that varies");
    if (!opened_) RETURN_IF_ERROR(OpenRight(state));
    while (!complete_) RETURN_IF_ERROR(ReadRight(state).status());
    return OkStatus();
  }

  // The present left row with the next right rows, as many as `out` takes.
  Status JoinRight(ExecState& state, RowBatch& out) {
    for (bool more = true; more; ++right_at_) {
      if (out.full()) return OkStatus();
      std::span<const Datum> pair;
      if (right_at_ < kept_.size()) {
        pair = core_.Pair(kept_[right_at_]);
      } else {
        std::optional<std::span<const Datum>> row;
        if (!complete_) {
          ASSIGN_OR_RETURN(row, ReadRight(state));
        }
        if (!row) break;  // the end
        pair = keeping_ ? core_.Pair(*row) : core_.PairOwned(*row);
      }
      if (node_.condition) {
        ASSIGN_OR_RETURN(const bool matches, IsTrue(*node_.condition, state.expr, pair));
        if (!matches) continue;
      }
      if (keeps_unmatched_) matched_[right_at_] = true;
      more = core_.OnMatch(out);
    }
    core_.FinishLeft(out);
    in_left_row_ = false;
    // Nothing to meet: the other left rows need not be read.
    const bool wants_match = node_.join == JoinType::kInner || node_.join == JoinType::kSemi;
    if (complete_ && kept_.empty() && node_.variables.empty() && wants_match) {
      left_done_ = true;
      left_next_ = left_batch_.count();
    }
    return Checkpoint(*state.context);
  }

  const PhysicalNestedLoopJoin& node_;
  OperatorPtr left_;
  OperatorPtr right_;
  JoinCore core_;
  const bool keeps_unmatched_;
  std::vector<OwnedRow> kept_;  // the right side, as far as it was read
  uint64_t kept_bytes_ = 0;
  uint64_t kept_bytes_max_ = 0;
  bool keeping_ = false;
  bool opened_ = false;    // the right side
  bool complete_ = false;  // `kept_` is all of it
  std::vector<bool> matched_;
  RowBatch left_batch_;
  RowBatch right_batch_;
  size_t left_next_ = 0;
  size_t right_next_ = 0;  // in its batch
  size_t right_at_ = 0;    // the row that the present left row meets next
  size_t unmatched_next_ = 0;
  bool in_left_row_ = false;
  bool left_done_ = false;
  // Lateral: the values of the variables now, and right sides of others.
  std::vector<Datum> values_;
  std::vector<Comparator> types_;
  uint64_t hash_ = 0;
  ValueMemo memo_;
  std::vector<std::vector<OwnedRow>> remembered_;
  std::optional<size_t> known_;  // whose right side `kept_` is
  uint64_t memo_bytes_ = 0;
};

}  // namespace

OperatorPtr MakeNestedLoopJoin(const PhysicalNestedLoopJoin& node, OperatorPtr left, OperatorPtr right) {
  return std::make_unique<NestedLoopJoinOperator>(node, std::move(left), std::move(right));
}

}  // namespace orrery::sql
