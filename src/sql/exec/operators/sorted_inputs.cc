#include "sql/exec/operators/sorted_inputs.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/operators/join_core.h"

namespace orrery::sql {
namespace {

constexpr size_t kFirstSegmentRows = 32;

// Reads an operator row by row. A row's cells stay valid until Load reads the next batch.
class InputCursor {
 public:
  explicit InputCursor(OperatorPtr input) : input_(std::move(input)) {}

  Status Open(ExecState& state) {
    batch_.Reset(0);
    next_ = 0;
    ended_ = false;
    rows_wanted_ = kFirstSegmentRows;
    return input_->Open(state);
  }
  // Afterwards there is a current row, or the input has ended.
  Status Load(ExecState& state) {
    if (has_row() || ended_) return OkStatus();
    batch_.set_rows_wanted(rows_wanted_);
    rows_wanted_ = std::min(2 * rows_wanted_, RowBatch::kRowsMax);
    RETURN_IF_ERROR(input_->Next(state, batch_));
    next_ = 0;
    ended_ = batch_.empty();
    return Checkpoint(*state.context);
  }
  bool has_row() const { return next_ < batch_.count(); }
  bool ended() const { return ended_; }
  size_t width() const { return batch_.width(); }
  std::span<const Datum> row() const { return batch_.row(next_); }
  void Advance() { ++next_; }

  Status ReadKeys(ExecState& state, std::span<const SortKey> keys, OwnedRow& out) const {
    out.resize(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) RETURN_IF_ERROR(Evaluate(*keys[i].expr, state.expr, row(), &out[i]));
    return OkStatus();
  }

 private:
  OperatorPtr input_;
  RowBatch batch_;
  size_t next_ = 0;
  size_t rows_wanted_ = 0;
  bool ended_ = false;
};

std::strong_ordering CompareKeyValues(std::span<const SortKey> keys, const OwnedRow& a, const OwnedRow& b) {
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto order = Comparator::ForOperand(keys[i].expr->type).Order(a[i], b[i], keys[i].direction, keys[i].nulls);
    if (order != 0) return order;
  }
  return std::strong_ordering::equal;
}

// Each Open starts the next segment. Segments grow, so that the first rows come early and later ones in full batches.
class SegmentReader final : public RowOperator {
 public:
  SegmentReader(std::span<const SortKey> keys, OperatorPtr input) : keys_(keys), input_(std::move(input)) {}

  Status Restart(ExecState& state) {
    rows_min_ = kFirstSegmentRows / 4;
    return input_.Open(state);
  }
  bool ended() const { return input_.ended(); }

  Status Open(ExecState&) override {
    rows_min_ = std::min(2 * rows_min_, RowBatch::kRowsMax);
    rows_ = 0;
    return OkStatus();
  }
  Status Next(ExecState& state, RowBatch& out) override {
    RETURN_IF_ERROR(input_.Load(state));
    out.Reset(input_.width());
    for (; input_.has_row(); input_.Advance(), ++rows_) {
      if (rows_ + 1 >= rows_min_) {
        RETURN_IF_ERROR(input_.ReadKeys(state, keys_, current_));
        if (rows_ < rows_min_) last_ = CopyOwned(current_);
        if (CompareKeyValues(keys_, last_, current_) != 0) break;
      }
      std::ranges::copy(input_.row(), out.AddRow().begin());
    }
    return OkStatus();
  }

 private:
  const std::span<const SortKey> keys_;
  InputCursor input_;
  size_t rows_min_ = 0;
  size_t rows_ = 0;
  OwnedRow last_;  // the keys with which the segment ends
  OwnedRow current_;
};

class SegmentedOperator final : public RowOperator {
 public:
  SegmentedOperator(SegmentReader& reader, OperatorPtr blocking) : reader_(reader), blocking_(std::move(blocking)) {}

  Status Open(ExecState& state) override {
    RETURN_IF_ERROR(reader_.Restart(state));
    return blocking_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(blocking_->Next(state, out));
      if (!out.empty() || reader_.ended()) return OkStatus();
      RETURN_IF_ERROR(blocking_->Open(state));
    }
  }

 private:
  SegmentReader& reader_;  // owned by blocking_
  OperatorPtr blocking_;
};

class MergeAppendOperator final : public RowOperator {
 public:
  MergeAppendOperator(const PhysicalSetOperation& node, std::vector<OperatorPtr> inputs)
      : node_(node), keys_(inputs.size()) {
    for (OperatorPtr& input : inputs) inputs_.emplace_back(std::move(input));
  }

  Status Open(ExecState& state) override {
    heap_.clear();
    pending_.clear();
    for (size_t i = 0; i < inputs_.size(); ++i) {
      RETURN_IF_ERROR(inputs_[i].Open(state));
      pending_.push_back(i);
    }
    return OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    const auto is_later = [this](size_t a, size_t b) {
      const auto order = CompareKeyValues(node_.order, keys_[a], keys_[b]);
      return order != 0 ? order > 0 : a > b;
    };
    out.Reset(node_.output.size());
    while (!out.full()) {
      for (const size_t i : pending_) {
        RETURN_IF_ERROR(inputs_[i].Load(state));
        if (inputs_[i].ended()) continue;
        RETURN_IF_ERROR(inputs_[i].ReadKeys(state, node_.order, keys_[i]));
        heap_.push_back(i);
        std::push_heap(heap_.begin(), heap_.end(), is_later);
      }
      pending_.clear();
      if (heap_.empty()) break;
      std::pop_heap(heap_.begin(), heap_.end(), is_later);
      pending_.push_back(heap_.back());
      heap_.pop_back();
      InputCursor& first = inputs_[pending_[0]];
      std::ranges::copy(first.row(), out.AddRow().begin());
      first.Advance();
      if (!first.has_row()) break;  // `out` borrows from the batch that the next Load replaces
    }
    return OkStatus();
  }

 private:
  const PhysicalSetOperation& node_;
  std::vector<InputCursor> inputs_;
  std::vector<OwnedRow> keys_;   // of each input's current row
  std::vector<size_t> heap_;     // inputs, by these keys
  std::vector<size_t> pending_;  // inputs whose next row is not in the heap yet
};

class MergeJoinOperator final : public RowOperator {
 public:
  MergeJoinOperator(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right)
      : node_(node),
        type_(Comparator::ForOperand(node.left_keys[0]->type)),
        left_(std::move(left)),
        right_(std::move(right)),
        width_(node.inputs[1]->output.size()),
        core_(node.join, node.inputs[0]->output.size(), width_) {}

  Status Open(ExecState& state) override {
    key_ = Datum::Null();
    group_ = std::make_unique<RowStore>(state.env.memory, state.env.workspace);
    in_left_row_ = is_exhausted_ = false;
    RETURN_IF_ERROR(left_.Open(state));
    return right_.Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(core_.output_width());
    while (!out.full() && !is_exhausted_) {
      if (!in_left_row_) {
        if (out.empty()) RETURN_IF_ERROR(left_.Load(state));  // otherwise `out` borrows from the left batch
        if (!left_.has_row()) break;
        RETURN_IF_ERROR(StartLeft(state));
      }
      RETURN_IF_ERROR(JoinGroup(state, out));
    }
    return OkStatus();
  }

 private:
  Status StartLeft(ExecState& state) {
    Datum key;
    RETURN_IF_ERROR(Evaluate(*node_.left_keys[0], state.expr, left_.row(), &key));
    if (key.is_null() || !type_.Equal(key, key_)) {
      key_ = key.Owned();
      RETURN_IF_ERROR(ReadGroup(state));
    }
    core_.SetLeft(left_.row());
    left_.Advance();
    next_ = 0;
    in_left_row_ = true;
    const bool needs_match = node_.join == JoinType::kInner || node_.join == JoinType::kSemi;
    is_exhausted_ = needs_match && group_->size() == 0 && right_.ended();
    return group_->size() > RowBatch::kRowsMax ? Checkpoint(*state.context) : OkStatus();
  }

  // Buffers the right rows that have key_.
  Status ReadGroup(ExecState& state) {
    group_->Truncate(0);
    for (; !key_.is_null(); right_.Advance()) {
      RETURN_IF_ERROR(right_.Load(state));
      if (right_.ended()) break;
      Datum key;
      RETURN_IF_ERROR(Evaluate(*node_.right_keys[0], state.expr, right_.row(), &key));
      const auto order = type_.Order(key, key_);
      if (order > 0) break;
      if (order < 0) continue;
      RETURN_IF_ERROR(group_->Add(right_.row()));
    }
    return OkStatus();
  }

  Status JoinGroup(ExecState& state, RowBatch& out) {
    while (next_ < group_->size()) {
      if (out.full()) return OkStatus();
      const std::span<const Datum> pair = core_.Pair(group_->At(next_++));
      RETURN_IF_ERROR(group_->status());
      if (node_.residual) {
        ASSIGN_OR_RETURN(const bool matches, IsTrue(*node_.residual, state.expr, pair));
        if (!matches) continue;
      }
      if (!core_.OnMatch(out)) break;
    }
    core_.FinishLeft(out);
    in_left_row_ = false;
    return OkStatus();
  }

  const PhysicalHashJoin& node_;
  const Comparator type_;
  InputCursor left_;
  InputCursor right_;
  const size_t width_;  // of a right row
  JoinCore core_;
  Datum key_;
  std::unique_ptr<RowStore> group_;
  size_t next_ = 0;
  bool in_left_row_ = false;
  bool is_exhausted_ = false;
};

}  // namespace

OperatorPtr MakeSegmented(std::span<const SortKey> keys, OperatorPtr input,
                          const std::function<OperatorPtr(OperatorPtr)>& make) {
  if (keys.empty()) return make(std::move(input));
  auto owned = std::make_unique<SegmentReader>(keys, std::move(input));
  SegmentReader& reader = *owned;
  return std::make_unique<SegmentedOperator>(reader, make(std::move(owned)));
}

OperatorPtr MakeMergeAppend(const PhysicalSetOperation& node, std::vector<OperatorPtr> inputs) {
  return std::make_unique<MergeAppendOperator>(node, std::move(inputs));
}

OperatorPtr MakeMergeJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right) {
  return std::make_unique<MergeJoinOperator>(node, std::move(left), std::move(right));
}

}  // namespace orrery::sql
