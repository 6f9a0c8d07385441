// The first rows of an order, where a condition is answered by one index and the order given by another. Which is
// quicker depends on how many rows pass, which nobody knows: so it is tried out, for a while each.
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kFewFound = 1024;    // are sorted sooner than others are looked for
constexpr uint64_t kSoonRows = 32'768;  // that are read in order before all that pass are sorted after all

class FirstRowsOperator final : public RowOperator {
 public:
  FirstRowsOperator(const PhysicalFirstRows& node, OperatorPtr in_order, OperatorPtr sorted)
      : node_(node), in_order_(std::move(in_order)), sorted_(std::move(sorted)) {}

  Status Open(ExecState& state) override {
    chosen_ = whole_ = false;
    rows_.clear();
    return state.env.memory.Resize(row_bytes_, 0);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (!chosen_) RETURN_IF_ERROR(Choose(state));
    chosen_ = true;
    if (whole_) return sorted_->Next(state, out);
    emitter_.Next(rows_, node_.output.size(), out);
    return OkStatus();
  }

 private:
  Status Choose(ExecState& state) {
    emitter_.Start();
    if (node_.in_order_first == 0) {
      const uint64_t few_found = SeededLimit(state.env.workspace, SeededChoice::kAdaptiveRows, kFewFound);
      ASSIGN_OR_RETURN(const bool few, Collect(state, *sorted_, few_found));
      if (few) return OkStatus();
    }
    const uint64_t allowed = node_.in_order_first == 0 ? kSoonRows : node_.in_order_first;
    ASSIGN_OR_RETURN(const bool soon, Collect(state, *in_order_, allowed));
    if (soon) return OkStatus();
    whole_ = true;
    RETURN_IF_ERROR(state.env.memory.Resize(row_bytes_, 0));
    return sorted_->Open(state);
  }

  // Whether the rows are there before the scan has read so many.
  StatusOr<bool> Collect(ExecState& state, RowOperator& input, uint64_t read_max) {
    const ExecState::Allowance before = std::exchange(state.allowance, {.rows = read_max});
    Status status = CollectRows(state, input);
    const bool exceeded = std::exchange(state.allowance, before).exceeded;
    RETURN_IF_ERROR(status);
    return !exceeded || (&input == in_order_.get() && rows_.size() == node_.rows);
  }

  Status CollectRows(ExecState& state, RowOperator& input) {
    rows_.clear();
    uint64_t bytes = 0;
    RETURN_IF_ERROR(input.Open(state));
    RowBatch batch;
    while (rows_.size() < node_.rows) {
      batch.set_rows_wanted(size_t(node_.rows) - rows_.size());
      RETURN_IF_ERROR(input.Next(state, batch));
      if (batch.empty()) break;
      for (size_t i = 0; i < batch.count() && rows_.size() < node_.rows; ++i) {
        rows_.push_back(CopyOwned(batch.row(i)));
        bytes += BytesOf(rows_.back());
      }
      RETURN_IF_ERROR(state.env.memory.Resize(row_bytes_, bytes));
    }
    return OkStatus();
  }

  const PhysicalFirstRows& node_;
  OperatorPtr in_order_;
  OperatorPtr sorted_;
  bool chosen_ = false;
  bool whole_ = false;  // it is `sorted_` that gives the rows
  std::vector<OwnedRow> rows_;
  uint64_t row_bytes_ = 0;  // charged
  RowEmitter emitter_;
};

}  // namespace

OperatorPtr MakeFirstRows(const PhysicalFirstRows& node, OperatorPtr in_order, OperatorPtr sorted) {
  return std::make_unique<FirstRowsOperator>(node, std::move(in_order), std::move(sorted));
}

}  // namespace orrery::sql
