// Operators that look at one row after another: filter, project, limit, DISTINCT ON.
#include <algorithm>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/narrowing.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/sequence_calls.h"

namespace orrery::sql {
namespace {

class FilterOperator final : public RowOperator {
 public:
  FilterOperator(const PhysicalFilter& node, OperatorPtr input) : node_(node), input_(std::move(input)) {}
  Status Open(ExecState& state) override { return input_->Open(state); }
  Status Next(ExecState& state, RowBatch& out) override {
    do {
      RETURN_IF_ERROR(input_->Next(state, out));
      if (out.empty()) return OkStatus();
      RETURN_IF_ERROR(state.Filter(*node_.condition, out));
    } while (out.empty());
    return OkStatus();
  }
  bool CellsLiveWithPins() const override { return input_->CellsLiveWithPins(); }

 private:
  const PhysicalFilter& node_;
  OperatorPtr input_;
};

class ProjectOperator final : public RowOperator, public Narrowable {
 public:
  ProjectOperator(const PhysicalProject& node, OperatorPtr input) : node_(node), input_(std::move(input)) {}
  void Want(const WantedRows* rows) override {
    if (auto* const scan = dynamic_cast<Narrowable*>(input_.get())) scan->Want(rows);
  }
  Status Open(ExecState& state) override {
    in_.Reset(0);
    next_ = 0;
    late_ = LateFault();
    return input_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override {
    RETURN_IF_ERROR(late_.status());
    if (next_ >= in_.count()) {
      in_.set_rows_wanted(out.rows_wanted());
      RETURN_IF_ERROR(input_->Next(state, in_));
      next_ = 0;
    }
    out.Reset(node_.exprs.size());
    out.PinAllOf(in_);
    const SequenceCalls calls(state.env.eval, {&node_.exprs, 1}, std::min(in_.count() - next_, out.rows_wanted()));
    for (; next_ < in_.count() && !out.full(); ++next_) {
      std::span<Datum> row = out.AddRow();
      for (size_t c = 0; c < row.size(); ++c) {
        Status status = Evaluate(*node_.exprs[c], state.expr, in_.row(next_), &row[c]);
        if (!status.ok()) [[unlikely]]
          return late_.Take(std::move(status), out);
      }
    }
    return OkStatus();
  }
  // What a function makes may borrow from a cell that is gone with the batch.
  bool CellsLiveWithPins() const override {
    const auto is_copy = [](const ExprPtr& e) { return e->kind == Expr::Kind::kSlot || e->kind == Expr::Kind::kConstant; };
    return input_->CellsLiveWithPins() && std::all_of(node_.exprs.begin(), node_.exprs.end(), is_copy);
  }

 private:
  const PhysicalProject& node_;
  OperatorPtr input_;
  RowBatch in_;
  size_t next_ = 0;
  LateFault late_;
};

class LimitOperator final : public RowOperator {
 public:
  LimitOperator(const PhysicalLimit& node, OperatorPtr input) : node_(node), input_(std::move(input)) {}

  Status Open(ExecState& state) override {
    left_.reset();
    skip_ = 0;
    if (node_.offset) {
      ASSIGN_OR_RETURN(std::optional<int64_t> offset, EvaluateCount(*node_.offset, state.expr));
      skip_ = offset.value_or(0);
      if (skip_ < 0) return Status(Code::kInvalidArgument, "2201X", "OFFSET must not be negative");
    }
    if (node_.limit) {
      ASSIGN_OR_RETURN(left_, EvaluateCount(*node_.limit, state.expr));
      if (left_ && *left_ < 0) return Status(Code::kInvalidArgument, "2201W", "LIMIT must not be negative");
    }
    ended_ = left_ && *left_ == 0;
    last_.clear();
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    while (true) {
      if (ended_) {
        out.Reset(node_.output.size());
        return OkStatus();
      }
      const size_t wanted = out.rows_wanted();
      const auto skipped = size_t(std::min<int64_t>(skip_, RowBatch::kRowsMax));
      const size_t kept = left_ ? size_t(std::clamp<int64_t>(*left_, 1, int64_t(wanted))) : wanted;
      out.set_rows_wanted(skipped + kept);
      const Status status = input_->Next(state, out);
      out.set_rows_wanted(wanted);
      RETURN_IF_ERROR(status);
      if (out.empty()) return OkStatus();
      if (skip_ > 0) DropFront(out);
      if (left_) RETURN_IF_ERROR(Cut(state, out));
      if (!out.empty()) return OkStatus();
    }
  }
  bool CellsLiveWithPins() const override { return input_->CellsLiveWithPins(); }

 private:
  // Leaves the rows that are still wanted, and those behind them that are equal to the last one in the order.
  Status Cut(ExecState& state, RowBatch& out) {
    auto kept = size_t(std::min<int64_t>(*left_, int64_t(out.count())));
    *left_ -= int64_t(kept);
    ended_ = *left_ == 0 && node_.ties.empty();
    if (*left_ == 0 && !ended_) {
      if (kept > 0) {
        ASSIGN_OR_RETURN(last_, KeysOf(state, out.row(kept - 1)));
      }
      for (; kept < out.count(); ++kept) {
        ASSIGN_OR_RETURN(const OwnedRow keys, KeysOf(state, out.row(kept)));
        for (size_t i = 0; i < keys.size(); ++i) {
          ended_ = ended_ || !Comparator::ForOperand(node_.ties[i].expr->type).Equal(keys[i], last_[i]);
        }
        if (ended_) break;
      }
    }
    out.Truncate(kept);
    return OkStatus();
  }
  StatusOr<OwnedRow> KeysOf(ExecState& state, std::span<const Datum> row) const {
    OwnedRow keys(node_.ties.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      RETURN_IF_ERROR(Evaluate(*node_.ties[i].expr, state.expr, row, &keys[i]));
      keys[i] = keys[i].Owned();
    }
    return keys;
  }
  void DropFront(RowBatch& out) {
    size_t dropped = size_t(std::min<int64_t>(skip_, int64_t(out.count())));
    skip_ -= int64_t(dropped);
    for (size_t i = dropped; i < out.count(); ++i) out.MoveRow(i, i - dropped);
    out.Truncate(out.count() - dropped);
  }

  const PhysicalLimit& node_;
  OperatorPtr input_;
  std::optional<int64_t> left_;
  int64_t skip_ = 0;
  OwnedRow last_;  // the keys of the last row that was wanted for itself
  bool ended_ = false;
};

class DistinctOnOperator final : public RowOperator {
 public:
  DistinctOnOperator(const PhysicalDistinctOn& node, OperatorPtr input) : node_(node), input_(std::move(input)) {}
  Status Open(ExecState& state) override {
    last_.clear();
    started_ = false;
    return input_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override {
    do {
      RETURN_IF_ERROR(input_->Next(state, out));
      if (out.empty()) return OkStatus();
      size_t kept = 0;
      for (size_t i = 0; i < out.count(); ++i) {
        if (kept > 0 ? Same(out.row(kept - 1), out.row(i)) : SameAsLast(out.row(i))) continue;
        out.MoveRow(i, kept++);
      }
      out.Truncate(kept);
      if (kept == 0) continue;
      last_.clear();
      for (uint32_t slot : node_.on) last_.push_back(out.row(kept - 1)[slot].Owned());
      started_ = true;
    } while (out.empty());
    return OkStatus();
  }

 private:
  bool Same(std::span<const Datum> a, std::span<const Datum> b) const {
    return std::all_of(node_.on.begin(), node_.on.end(),
                       [&](uint32_t slot) { return Comparator(node_.output[slot].type).Equal(a[slot], b[slot]); });
  }
  bool SameAsLast(std::span<const Datum> row) const {
    if (!started_ || last_.size() != node_.on.size()) return false;
    for (size_t i = 0; i < node_.on.size(); ++i) {
      if (!Comparator(node_.output[node_.on[i]].type).Equal(last_[i], row[node_.on[i]])) return false;
    }
    return true;
  }
  const PhysicalDistinctOn& node_;
  OperatorPtr input_;
  OwnedRow last_;
  bool started_ = false;
};

// UNION ALL: one input after another.
class AppendOperator final : public RowOperator {
 public:
  explicit AppendOperator(std::vector<OperatorPtr> inputs) : inputs_(std::move(inputs)) {}
  Status Open(ExecState& state) override {
    at_ = 0;
    return inputs_[0]->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(inputs_[at_]->Next(state, out));
      if (!out.empty() || at_ + 1 == inputs_.size()) return OkStatus();
      RETURN_IF_ERROR(inputs_[++at_]->Open(state));
    }
  }
  bool CellsLiveWithPins() const override {
    return std::all_of(inputs_.begin(), inputs_.end(), [](const OperatorPtr& input) { return input->CellsLiveWithPins(); });
  }

 private:
  std::vector<OperatorPtr> inputs_;
  size_t at_ = 0;
};

}  // namespace

bool MayFail(const Expr& condition) {
  switch (condition.kind) {
    case Expr::Kind::kSubquery:
    case Expr::Kind::kRaise:
    case Expr::Kind::kCast: return true;
    case Expr::Kind::kFunction: {
      constexpr std::string_view kComparisons[] = {"=", "<>", "<", "<=", ">", ">="};
      const auto* const end = std::end(kComparisons);
      if (!condition.op || std::find(std::begin(kComparisons), end, condition.op->name) == end) return true;
      break;
    }
    default: break;
  }
  return std::any_of(condition.args.begin(), condition.args.end(),
                     [](const ExprPtr& arg) { return arg && MayFail(*arg); });
}

Status DrainRows(ExecState& state, RowOperator& input, const std::function<Status(std::span<const Datum>)>& take) {
  RowBatch batch;
  while (true) {
    RETURN_IF_ERROR(input.Next(state, batch));
    if (batch.empty()) return OkStatus();
    RETURN_IF_ERROR(Checkpoint(*state.context));
    for (size_t i = 0; i < batch.count(); ++i) RETURN_IF_ERROR(take(batch.row(i)));
  }
}

OperatorPtr MakeFilter(const PhysicalFilter& node, OperatorPtr input) {
  return std::make_unique<FilterOperator>(node, std::move(input));
}
OperatorPtr MakeProject(const PhysicalProject& node, OperatorPtr input) {
  return std::make_unique<ProjectOperator>(node, std::move(input));
}
OperatorPtr MakeLimit(const PhysicalLimit& node, OperatorPtr input) {
  return std::make_unique<LimitOperator>(node, std::move(input));
}
OperatorPtr MakeAppend(std::vector<OperatorPtr> inputs) { return std::make_unique<AppendOperator>(std::move(inputs)); }
OperatorPtr MakeDistinctOn(const PhysicalDistinctOn& node, OperatorPtr input) {
  return std::make_unique<DistinctOnOperator>(node, std::move(input));
}

}  // namespace orrery::sql
