// The operator that makes a part of a plan compute one row at a time (PhysicalPlan::row_by_row).
#include <algorithm>
#include <memory>
#include <utility>

#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

class RowByRowOperator final : public RowOperator {
 public:
  explicit RowByRowOperator(OperatorPtr input) : input_(std::move(input)) {}

  Status Open(ExecState& state) override {
    in_.Reset(0);
    next_ = 0;
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (next_ == in_.count()) {  // an input returns more than was wanted where that has no effects
      next_ = 0;
      in_.set_rows_wanted(1);
      RETURN_IF_ERROR(input_->Next(state, in_));
    }
    out.Reset(in_.width());
    if (!in_.empty()) std::ranges::transform(in_.row(next_++), out.AddRow().begin(), &Datum::Owned);
    return OkStatus();
  }

 private:
  OperatorPtr input_;
  RowBatch in_;
  size_t next_ = 0;
};

}  // namespace

OperatorPtr MakeRowByRow(OperatorPtr input) { return std::make_unique<RowByRowOperator>(std::move(input)); }

}  // namespace orrery::sql
