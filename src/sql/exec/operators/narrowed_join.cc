// Narrowed join: a hash join whose right side is a system catalog that finds its rows by the join's key. Where few left
// rows come, only what belongs to them is made of it. So what a tool asks about one table costs the same among ten
// thousand.
#include "sql/exec/operators/narrowed_join.h"

#include <utility>

#include "orrery/sql/optimizer/virtual_scan.h"
#include "sql/exec/narrowing.h"

namespace orrery::sql {
namespace {

constexpr size_t kFewRows = 256;
constexpr uint32_t kNarrowRuns = 64;  // of the whole join: then the right side is read once, and kept

// The left side, of which the first rows have been read before.
class ReadAheadOperator final : public RowOperator {
 public:
  ReadAheadOperator(OperatorPtr input, size_t width) : input_(std::move(input)), width_(width) {}

  // True if these are all rows.
  StatusOr<bool> ReadFirst(ExecState& state) {
    RETURN_IF_ERROR(input_->Open(state));
    first_.clear();
    next_ = 0;
    ended_ = false;
    RowBatch batch;
    while (!ended_ && first_.size() <= kFewRows) {
      RETURN_IF_ERROR(input_->Next(state, batch));
      ended_ = batch.empty();
      for (size_t i = 0; i < batch.count(); ++i) first_.push_back(CopyOwned(batch.row(i)));
    }
    return ended_;
  }
  const std::vector<OwnedRow>& first() const { return first_; }

  Status Open(ExecState&) override { return OkStatus(); }  // by ReadFirst
  Status Next(ExecState& state, RowBatch& out) override {
    if (next_ == first_.size() && !ended_) return input_->Next(state, out);
    out.Reset(width_);
    for (; next_ < first_.size() && !out.full(); ++next_)
      std::copy(first_[next_].begin(), first_[next_].end(), out.AddRow().begin());
    return OkStatus();
  }

 private:
  OperatorPtr input_;
  const size_t width_;
  std::vector<OwnedRow> first_;
  size_t next_ = 0;
  bool ended_ = false;
};

class NarrowedJoinOperator final : public RowOperator {
 public:
  // Precondition: `right` is Narrowable.
  NarrowedJoinOperator(const PhysicalHashJoin& node, const Narrowing& by, OperatorPtr left, OperatorPtr right)
      : key_(*node.left_keys[by.position]), ordinal_(by.ordinal), right_(dynamic_cast<Narrowable&>(*right)) {
    auto ahead = std::make_unique<ReadAheadOperator>(std::move(left), node.inputs[0]->output.size());
    left_ = ahead.get();
    join_ = MakeHashJoin(node, std::move(ahead), std::move(right));
    kept_ = dynamic_cast<KeepsRightSide*>(join_.get());
  }

  Status Open(ExecState& state) override {
    ASSIGN_OR_RETURN(const bool few, left_->ReadFirst(state));
    if (few && runs_ < kNarrowRuns) {
      ++runs_;
      wanted_ = {.ordinal = ordinal_, .values = {}};
      for (const OwnedRow& row : left_->first()) {
        Datum value;
        RETURN_IF_ERROR(Evaluate(key_, state.expr, row, &value));
        if (!value.is_null()) wanted_.values.push_back(value.Owned());
      }
      right_.Want(&wanted_);
      is_whole_ = false;
      kept_->ForgetRight();
    } else if (!std::exchange(is_whole_, true)) {
      right_.Want(nullptr);
      kept_->ForgetRight();
    }
    return join_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override { return join_->Next(state, out); }

 private:
  const Expr& key_;  // over the left row
  const uint32_t ordinal_;
  ReadAheadOperator* left_ = nullptr;  // owned by join_, like the other
  Narrowable& right_;
  std::unique_ptr<HashJoin> join_;
  KeepsRightSide* kept_ = nullptr;
  WantedRows wanted_;
  uint32_t runs_ = 0;
  bool is_whole_ = false;  // what the join keeps of the right side
};

}  // namespace

OperatorPtr MakeJoinOf(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right) {
  const bool keeps_unmatched = node.join == JoinType::kRight || node.join == JoinType::kFull;
  const auto by = keeps_unmatched ? std::nullopt : NarrowingOf(*node.inputs[1], node.right_keys);
  if (!by || dynamic_cast<Narrowable*>(right.get()) == nullptr)  // one that EXPLAIN ANALYZE counts is not
    return MakeHashJoin(node, std::move(left), std::move(right));
  return std::make_unique<NarrowedJoinOperator>(node, *by, std::move(left), std::move(right));
}

}  // namespace orrery::sql
