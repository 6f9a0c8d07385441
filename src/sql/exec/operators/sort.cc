// Sort, stable; with a `top` it keeps only a heap of that many rows.
#include <algorithm>
#include <optional>

#include "sql/exec/checkpoint.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/sorted_inputs.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql {
namespace {

class SortOperator final : public RowOperator {
 public:
  SortOperator(const PhysicalSort& node, OperatorPtr input) : node_(node), input_(std::move(input)) {
    for (const SortKey& key : node.keys)
      if (key.expr->kind != Expr::Kind::kSlot) computed_.push_back(key.expr.get());
  }

  Status Open(ExecState& state) override {
    sorter_.reset();
    state.env.memory.Release(kept_.pins().pinned_bytes());
    kept_.Clear();
    wanted_ = UINT64_MAX;
    if (node_.top) {
      ASSIGN_OR_RETURN(const std::optional<int64_t> top, EvaluateCount(*node_.top, state.expr));
      if (top) wanted_ = uint64_t(std::max<int64_t>(*top, 0));
    }
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (!sorter_) RETURN_IF_ERROR(Fill(state));
    out.Reset(node_.output.size());
    out.PinAllOf(kept_.pins());
    for (; wanted_ > 0 && !sorter_->ended() && !out.full(); --wanted_) {
      out.AddStoredRow(sorter_->row().subspan(computed_.size()));
      RETURN_IF_ERROR(sorter_->Advance());
    }
    return OkStatus();
  }
  bool CellsLiveWithPins() const override { return true; }

 private:
  Status Fill(ExecState& state) {
    std::vector<RowSorter::Key> keys;
    for (size_t next = 0; const SortKey& key : node_.keys) {
      const size_t cell = key.expr->kind == Expr::Kind::kSlot ? computed_.size() + key.expr->index : next++;
      keys.push_back({cell, Comparator::ForOperand(key.expr->type), key.direction, key.nulls});
    }
    sorter_.emplace(state, std::move(keys), wanted_);
    OwnedRow values(computed_.size());
    while (true) {
      RETURN_IF_ERROR(input_->Next(state, batch_));
      if (batch_.empty()) return sorter_->Finish();
      RETURN_IF_ERROR(Checkpoint(*state.context));
      KeptPins::Cells cells = KeptPins::Cells::kCopied;
      if (!node_.top) {  // of a heap few rows stay
        ASSIGN_OR_RETURN(cells, kept_.Keep(state, *input_, batch_));
      }
      for (size_t i = 0; i < batch_.count(); ++i) {
        for (size_t k = 0; k < values.size(); ++k)
          RETURN_IF_ERROR(Evaluate(*computed_[k], state.expr, batch_.row(i), &values[k]));
        RETURN_IF_ERROR(sorter_->Add(values, batch_.row(i), cells));
      }
    }
  }

  const PhysicalSort& node_;
  OperatorPtr input_;
  std::vector<const Expr*> computed_;  // keys that are not in the row; they precede it in the sorter
  RowBatch batch_;
  KeptPins kept_;  // what the sorter's cells borrow from
  std::optional<RowSorter> sorter_;
  uint64_t wanted_ = 0;
};

}  // namespace

OperatorPtr MakeSort(const PhysicalSort& node, OperatorPtr input) {
  return MakeSegmented(std::span(node.keys).first(node.presorted), std::move(input),
                       [&](OperatorPtr rows) { return std::make_unique<SortOperator>(node, std::move(rows)); });
}

}  // namespace orrery::sql
