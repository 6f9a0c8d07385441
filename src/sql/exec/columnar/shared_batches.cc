#include "sql/exec/columnar/shared_batches.h"

#include <utility>

namespace orrery::sql::columnar {

class SharedBatches::Reader final : public Stream {
 public:
  explicit Reader(std::shared_ptr<SharedBatches> batches) : batches_(std::move(batches)) {}
  Status Next(ColumnBatch& out) override {
    RETURN_IF_ERROR(batches_->Get(next_, out));
    if (out.size > 0) ++next_;
    return OkStatus();
  }

 private:
  const std::shared_ptr<SharedBatches> batches_;
  size_t next_ = 0;
};

SharedBatches::SharedBatches(StreamPtr input, size_t width, ExecState& state)
    : input_(std::move(input)),
      width_(width),
      budget_(state.env.memory, state.env.workspace),
      overflow_(state.env.memory, state.env.workspace) {}

StreamPtr SharedBatches::Read(std::shared_ptr<SharedBatches> batches) {
  return std::make_unique<Reader>(std::move(batches));
}

Status SharedBatches::Get(size_t number, ColumnBatch& out) {
  if (number == kept_.size() && input_ && error_.ok()) error_ = Extend();
  out = {};
  if (number == kept_.size()) return error_;
  const Kept& kept = kept_[number];
  if (kept.batch.columns.size() == width_) {
    out = kept.batch;
    return OkStatus();
  }
  BatchBuilder rows(ColumnMask(width_, true));
  for (size_t i = 0; i < kept.batch.size; ++i) rows.AddRow(overflow_.At(kept.first_row + i));
  RETURN_IF_ERROR(overflow_.status());
  out = rows.Finish();
  return OkStatus();
}

Status SharedBatches::Extend() {
  ColumnBatch batch;
  RETURN_IF_ERROR(input_->Next(batch));
  if (batch.size == 0) {
    input_.reset();
    return OkStatus();
  }
  batch.columns.resize(width_);
  if (width_ == 0 || (overflow_.size() == 0 && !budget_.IsExceeded())) {
    RETURN_IF_ERROR(budget_.Add(batch.Compact()));
    kept_.push_back({std::move(batch)});
    return OkStatus();
  }
  const uint64_t first_row = overflow_.size();
  for (size_t column = 0; column < width_; ++column) batch.Values(column);
  OwnedRow row(width_);
  for (size_t i = 0; i < batch.size; ++i) {
    for (size_t column = 0; column < width_; ++column) row[column] = batch.columns[column].values->At(i);
    RETURN_IF_ERROR(overflow_.Add(row));
  }
  kept_.push_back({{batch.size}, first_row});
  return OkStatus();
}

}  // namespace orrery::sql::columnar
