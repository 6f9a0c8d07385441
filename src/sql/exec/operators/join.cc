// Hash join. The right side is kept in memory if it fits; the left side streams.
#include <optional>
#include <utility>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/hash_index.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/narrowing.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/join_core.h"
#include "sql/exec/spill/spilled_join.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kMuchBytes = uint64_t{1} << 20;
constexpr size_t kAhead = 16;  // rows that the index is asked for ahead

class HashJoinOperator final : public HashJoin, public KeepsRightSide {
 public:
  HashJoinOperator(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right)
      : node_(node),
        left_(std::move(left)),
        right_(std::move(right)),
        core_(node.join, node.inputs[0]->output.size(), node.inputs[1]->output.size()),
        keeps_unmatched_(node.join == JoinType::kRight || node.join == JoinType::kFull),
        keys_only_(core_.left_only() && !node.residual),
        keys_(node.left_keys.size()),
        right_keys_(node.right_keys.size()),
        row_width_(keys_only_ ? 0 : node.inputs[1]->output.size()),
        stride_(row_width_) {
    for (const ExprPtr& key : node.right_keys) {
      const bool in_row = !keys_only_ && key->kind == Expr::Kind::kSlot;
      cell_of_key_.push_back(in_row ? key->index : stride_++);
    }
  }

  Status Open(ExecState& state) override {
    if (!budget_) budget_.emplace(state.env.memory, state.env.workspace);
    if (!built_ || spilled_ || !node_.repeatable_right || (state.recursions > 0 && node_.right_reads_common) ||
        std::exchange(forgets_right_, false)) {
      if (budget_->bytes() > kMuchBytes) cells_ = std::vector<Datum>();  // its room too
      budget_->Release();
      spilled_.reset();
      cells_.clear();
      index_.Clear();
      built_ = building_ = false;
    }
    matched_.assign(matched_.size(), false);
    left_done_ = false;
    at_ = HashIndex::kNone;
    probing_ = false;
    left_next_ = 0;
    right_next_ = 0;
    left_batch_.Reset(0);
    return left_->Open(state);
  }

  void ForgetRight() override { forgets_right_ = true; }

  Status Next(ExecState& state, RowBatch& out) override {
    if (!built_ && !left_done_) RETURN_IF_ERROR(Start(state));
    if (spilled_) return NextSpilled(state, out);
    out.Reset(core_.output_width());
    while (!out.full()) {
      if (probing_) {
        RETURN_IF_ERROR(Probe(state, out));
      } else if (left_next_ < left_batch_.count()) {
        Prefetch(node_.left_keys, left_batch_, left_next_ + kAhead);
        RETURN_IF_ERROR(StartLeft(state, left_batch_.row(left_next_++)));
      } else if (left_done_ || !out.empty()) {
        break;  // cells of `out` borrow from the present left batch
      } else {
        RETURN_IF_ERROR(left_->Next(state, left_batch_));
        left_next_ = 0;
        left_done_ = left_batch_.empty();
        for (size_t i = 0; i < kAhead; ++i) Prefetch(node_.left_keys, left_batch_, i);
      }
    }
    if (keeps_unmatched_ && left_done_ && !probing_) {
      for (; right_next_ < index_.size() && !out.full(); ++right_next_) {
        if (!matched_[right_next_]) core_.EmitRightAlone(RowAt(right_next_), out);
      }
    }
    return OkStatus();
  }

  StatusOr<Right> Build(ExecState& state, uint64_t rows_max, uint64_t bytes_max) override {
    if (built_) return Right::kWhole;
    if (!building_) RETURN_IF_ERROR(right_->Open(state));
    building_ = true;
    for (uint64_t read = 0; read < rows_max; read += right_batch_.count()) {
      RETURN_IF_ERROR(right_->Next(state, right_batch_));
      if (right_batch_.empty()) return Finish();
      RETURN_IF_ERROR(Checkpoint(*state.context));
      for (size_t i = 0; i < right_batch_.count(); ++i) {
        Prefetch(node_.right_keys, right_batch_, i + kAhead);
        RETURN_IF_ERROR(Add(state, right_batch_.row(i)));
        if (budget_->bytes() > bytes_max) return Right::kTooLarge;
        if (budget_->IsExceeded()) RETURN_IF_ERROR(Spill(state));
      }
    }
    return Right::kPart;
  }

 private:
  // Without left rows the right side need not be read. Finding out is worthwhile if the first left row is cheap.
  Status Start(ExecState& state) {
    if (!keeps_unmatched_ && node_.inputs[0]->estimate.startup_cost < node_.inputs[1]->estimate.total_cost) {
      RETURN_IF_ERROR(left_->Next(state, left_batch_));
      left_done_ = left_batch_.empty();
      if (left_done_) return OkStatus();
    }
    return Build(state, UINT64_MAX, UINT64_MAX).status();
  }

  Status Spill(ExecState& state) {
    spilled_ = std::make_unique<SpilledJoin>(node_, state);
    for (size_t i = 0; i < index_.size(); ++i) {
      for (size_t key = 0; key < right_keys_.size(); ++key) right_keys_[key] = KeyAt(i, key);
      RETURN_IF_ERROR(spilled_->AddRight(right_keys_, RowAt(i)));
    }
    cells_ = std::vector<Datum>();
    index_ = HashIndex();
    budget_->Release();
    return OkStatus();
  }

  Status NextSpilled(ExecState& state, RowBatch& out) {
    if (!std::exchange(left_done_, true)) {
      RETURN_IF_ERROR(spilled_->FinishRight());
      for (size_t i = 0; i < left_batch_.count(); ++i) RETURN_IF_ERROR(spilled_->AddLeft(left_batch_.row(i)));
      RETURN_IF_ERROR(DrainRows(state, *left_, [&](std::span<const Datum> row) { return spilled_->AddLeft(row); }));
      RETURN_IF_ERROR(spilled_->FinishLeft());
    }
    return spilled_->Next(out);
  }

  std::span<const Datum> RowAt(size_t i) const { return {cells_.data() + i * stride_, row_width_}; }
  const Datum& KeyAt(size_t i, size_t key) const { return cells_[i * stride_ + cell_of_key_[key]]; }

  // What the index has of a row that comes soon. Keys that are computed wait for their turn.
  void Prefetch(const std::vector<ExprPtr>& keys, const RowBatch& batch, size_t i) const {
    if (i >= batch.count() || keys.size() != 1 || keys[0]->kind != Expr::Kind::kSlot) return;
    const Expr& key = *keys[0];
    const Datum& value = batch.row(i)[key.index];
    if (!value.is_null()) index_.Prefetch(Comparator::ForOperand(key.type).Hash(value, 0));
  }

  // Hashes keys; false if one is NULL: then nothing equals them.
  static bool Hash(const std::vector<ExprPtr>& exprs, const OwnedRow& keys, uint64_t& hash) {
    hash = 0;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (keys[i].is_null()) return false;
      hash = Comparator::ForOperand(exprs[i]->type).Hash(keys[i], hash);
    }
    return true;
  }

  Right Finish() {
    matched_.assign(keeps_unmatched_ ? index_.size() : 0, false);
    built_ = true;
    // Nothing to meet: the left side need not be read.
    left_done_ = !spilled_ && index_.size() == 0 && (node_.join == JoinType::kInner || node_.join == JoinType::kSemi);
    return Right::kWhole;
  }

  Status Add(ExecState& state, std::span<const Datum> row) {
    for (size_t i = 0; i < right_keys_.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node_.right_keys[i], state.expr, row, &right_keys_[i]));
    }
    uint64_t hash = 0;
    const bool usable = Hash(node_.right_keys, right_keys_, hash);
    if (!usable && !keeps_unmatched_) return OkStatus();
    if (spilled_) return spilled_->AddRight(right_keys_, row.first(row_width_));
    if (keys_only_ && HasKeys(hash)) return OkStatus();
    cells_.resize(cells_.size() + stride_);
    Datum* const cells = cells_.data() + cells_.size() - stride_;
    for (size_t i = 0; i < row_width_; ++i) cells[i] = row[i].Owned();
    for (size_t i = 0; i < right_keys_.size(); ++i) {
      if (cell_of_key_[i] >= row_width_) cells[cell_of_key_[i]] = right_keys_[i].Owned();
    }
    index_.Add(hash);
    return budget_->Add(BytesOf({cells, stride_}) + HashIndex::kEntryBytes);
  }

  // Of a semi join each key is kept once.
  bool HasKeys(uint64_t hash) const {
    for (int32_t at = index_.First(hash); at != HashIndex::kNone; at = index_.Next(at)) {
      bool same = true;
      for (size_t i = 0; i < right_keys_.size() && same; ++i) {
        same = Comparator::ForOperand(node_.right_keys[i]->type).Equal(right_keys_[i], KeyAt(size_t(at), i));
      }
      if (same) return true;
    }
    return false;
  }

  Status StartLeft(ExecState& state, std::span<const Datum> left) {
    for (size_t i = 0; i < keys_.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node_.left_keys[i], state.expr, left, &keys_[i]));
    }
    core_.SetLeft(left);
    uint64_t hash = 0;
    at_ = Hash(node_.left_keys, keys_, hash) ? index_.First(hash) : HashIndex::kNone;
    probing_ = true;
    return OkStatus();
  }

  // The present left row with its next candidates, as many as `out` takes.
  Status Probe(ExecState& state, RowBatch& out) {
    while (at_ != HashIndex::kNone) {
      if (out.full()) return OkStatus();
      const auto candidate = size_t(at_);
      at_ = index_.Next(at_);
      ASSIGN_OR_RETURN(const bool matches, Matches(state, candidate));
      if (!matches) continue;
      if (keeps_unmatched_) matched_[candidate] = true;
      if (!core_.OnMatch(out)) break;
    }
    core_.FinishLeft(out);
    probing_ = false;
    return OkStatus();
  }

  StatusOr<bool> Matches(ExecState& state, size_t candidate) {
    for (size_t i = 0; i < keys_.size(); ++i) {
      const Datum args[2] = {keys_[i], KeyAt(candidate, i)};
      if (args[1].is_null()) return false;
      Datum equal;
      RETURN_IF_ERROR(CallEquality(*node_.equals[i], node_.left_keys[i]->type.oid, state.env.eval, args, &equal));
      if (equal.is_null() || !equal.as_bool()) return false;
    }
    if (keys_only_) return true;
    const std::span<const Datum> pair = core_.Pair(RowAt(candidate));
    if (!node_.residual) return true;
    return IsTrue(*node_.residual, state.expr, pair);
  }

  const PhysicalHashJoin& node_;
  OperatorPtr left_;
  OperatorPtr right_;
  JoinCore core_;
  const bool keeps_unmatched_;
  const bool keys_only_;  // of the right side nothing else is looked at
  OwnedRow keys_;         // of the left row
  OwnedRow right_keys_;   // of the right row that is added
  const size_t row_width_;
  size_t stride_;  // cells of a right row: its own, then keys that are not among them
  std::vector<size_t> cell_of_key_;
  std::vector<Datum> cells_;
  HashIndex index_;  // of right rows, by their keys
  std::vector<bool> matched_;
  RowBatch left_batch_;
  RowBatch right_batch_;
  size_t left_next_ = 0;
  size_t right_next_ = 0;
  int32_t at_ = HashIndex::kNone;  // the next candidate of the present left row
  std::optional<SpillBudget> budget_;
  std::unique_ptr<SpilledJoin> spilled_;
  bool building_ = false;  // the right side is open
  bool built_ = false;
  bool forgets_right_ = false;
  bool left_done_ = false;
  bool probing_ = false;
};

}  // namespace

std::unique_ptr<HashJoin> MakeHashJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right) {
  return std::make_unique<HashJoinOperator>(node, std::move(left), std::move(right));
}

}  // namespace orrery::sql
