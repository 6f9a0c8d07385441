#include "sql/exec/columnar/adapters.h"

#include <algorithm>
#include <utility>

namespace orrery::sql::columnar {
namespace {

class RowStream final : public Stream {
 public:
  RowStream(RowOperator& rows, ColumnMask needed, ExecState& state)
      : rows_(rows), builder_(std::move(needed)), state_(state) {}

  Status Next(ColumnBatch& out) override {
    if (!is_open_) RETURN_IF_ERROR(rows_.Open(state_));
    if (auto* const source = is_open_ ? nullptr : dynamic_cast<BatchSource*>(&rows_)) {
      ASSIGN_OR_RETURN(batches_, source->StartBatches(state_));
    }
    if (batches_) {
      is_open_ = true;
      return batches_->Next(out);
    }
    if (!std::exchange(is_open_, true) || !batch_.empty()) RETURN_IF_ERROR(rows_.Next(state_, batch_));
    for (size_t i = 0; i < batch_.count(); ++i) builder_.AddRow(batch_.row(i));
    out = builder_.Finish();
    return state_.context->Check();
  }

 private:
  RowOperator& rows_;
  RowBatch batch_;
  BatchBuilder builder_;
  ExecState& state_;
  StreamPtr batches_;
  bool is_open_ = false;
};

class StreamOperator final : public RowOperator, public BatchSource {
 public:
  StreamOperator(size_t width, std::function<StatusOr<StreamPtr>(ExecState&)> start)
      : width_(width), start_(std::move(start)) {}
  bool CellsLiveWithPins() const override { return true; }
  StatusOr<StreamPtr> StartBatches(ExecState& state) override { return start_(state); }

  Status Open(ExecState&) override {
    stream_.reset();
    batch_ = {};
    next_ = 0;
    return OkStatus();
  }
  Status Next(ExecState& state, RowBatch& out) override {
    if (!stream_) {
      ASSIGN_OR_RETURN(stream_, start_(state));
    }
    if (next_ == batch_.size) {
      next_ = 0;
      RETURN_IF_ERROR(stream_->Next(batch_));
    }
    out.Reset(width_);
    const size_t count = std::min(out.rows_wanted(), batch_.size - next_);
    for (size_t i = 0; i < count; ++i) out.AddRow();
    for (size_t column = 0; column < width_ && count > 0; ++column) {
      const Vector& values = *batch_.Values(column);
      for (size_t i = 0; i < count; ++i) out.row(i)[column] = values.At(next_ + i);
    }
    next_ += count;
    return OkStatus();
  }

 private:
  const size_t width_;
  const std::function<StatusOr<StreamPtr>(ExecState&)> start_;
  StreamPtr stream_;
  ColumnBatch batch_;
  size_t next_ = 0;
};

}  // namespace

StreamPtr StreamOfRows(RowOperator& rows, ColumnMask needed, ExecState& state) {
  return std::make_unique<RowStream>(rows, std::move(needed), state);
}

OperatorPtr RowsOfStream(size_t width, std::function<StatusOr<StreamPtr>(ExecState&)> start) {
  return std::make_unique<StreamOperator>(width, std::move(start));
}

}  // namespace orrery::sql::columnar
