#include "sql/exec/columnar/column_batch.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace orrery::sql::columnar {
namespace {

class ListStream final : public Stream {
 public:
  ListStream(std::vector<ColumnBatch> batches, Status error, StreamPtr rest)
      : batches_(std::move(batches)), error_(std::move(error)), rest_(std::move(rest)) {}

  Status Next(ColumnBatch& out) override {
    for (; next_ < batches_.size() && row_ == batches_[next_].size; row_ = 0) batches_[next_++] = {};
    out = {};
    if (next_ == batches_.size()) return error_.ok() && rest_ ? rest_->Next(out) : error_;
    out = batches_[next_].Slice(row_, std::min(row_ + kBatchRows, batches_[next_].size));
    row_ += out.size;
    return OkStatus();
  }

 private:
  std::vector<ColumnBatch> batches_;
  const Status error_;
  StreamPtr rest_;
  size_t next_ = 0;
  size_t row_ = 0;
};

}  // namespace

const VectorPtr& ColumnBatch::Values(size_t column) {
  Column& c = columns[column];
  c = {c.values ? Gather(c.values, c.offset, c.rows ? c.rows->data() : nullptr, size) : Repeat({}, size)};
  return c.values;
}

std::vector<VectorPtr> ColumnBatch::Values(std::span<const uint32_t> chosen) {
  std::vector<VectorPtr> out;
  for (const uint32_t column : chosen) out.push_back(Values(column));
  return out;
}

ColumnBatch ColumnBatch::Take(Selection rows) const {
  ColumnBatch out{rows.size(), columns};
  const auto taken = std::make_shared<const Selection>(std::move(rows));
  const Selection* last = nullptr;  // the columns of one table are adjacent, and share theirs
  std::shared_ptr<Selection> composed;
  for (Column& column : out.columns) {
    if (column.rows && column.rows.get() != last) {
      last = column.rows.get();
      composed = std::make_shared<Selection>(out.size);
      for (size_t i = 0; i < out.size; ++i) (*composed)[i] = (*last)[(*taken)[i]];
    }
    if (column.values) column.rows = column.rows ? composed : taken;
  }
  return out;
}

ColumnBatch ColumnBatch::Slice(size_t begin, size_t end) const {
  if (begin > 0 && std::ranges::any_of(columns, [](const Column& column) { return column.rows != nullptr; })) {
    Selection rows(end - begin);
    std::iota(rows.begin(), rows.end(), uint32_t(begin));
    return Take(std::move(rows));
  }
  ColumnBatch out{end - begin, columns};
  for (Column& column : out.columns) column.offset += begin;
  return out;
}

void ColumnBatch::Keep(const ColumnMask& needed) {
  for (size_t i = 0; i < columns.size(); ++i)
    if (i >= needed.size() || !needed[i]) columns[i] = {};
}

uint64_t ColumnBatch::Compact() {
  uint64_t bytes = sizeof(ColumnBatch) + columns.size() * sizeof(Column);
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!columns[i].values) continue;
    const VectorPtr& values = Values(i);
    if (values->dictionary && values->dictionary->bytes() > size * sizeof(Datum)) {
      Vector own;
      own.AppendAll(*values);
      columns[i].values = Share(std::move(own));
    }
    bytes += values->bytes() + (values->dictionary ? values->dictionary->bytes() : 0);
  }
  return bytes;
}

void BatchBuilder::Add(ColumnBatch& batch) {
  for (size_t i = 0; i < columns_.size(); ++i)
    if (needed_[i]) columns_[i].AppendAll(*batch.Values(i));
  size_ += batch.size;
}

void BatchBuilder::AddRow(std::span<const Datum> row) {
  for (size_t i = 0; i < columns_.size(); ++i)
    if (needed_[i]) columns_[i].Append(row[i]);
  ++size_;
}

uint64_t BatchBuilder::bytes() const {
  uint64_t bytes = 0;
  for (const Vector& column : columns_) bytes += column.bytes() - sizeof(Vector);
  return bytes;
}

ColumnBatch BatchBuilder::Finish() {
  ColumnBatch out{std::exchange(size_, 0)};
  for (size_t i = 0; i < columns_.size(); ++i)
    out.columns.push_back({needed_[i] ? Share(std::exchange(columns_[i], {})) : nullptr});
  return out;
}

StreamPtr StreamOf(std::vector<ColumnBatch> batches, Status error, StreamPtr rest) {
  return std::make_unique<ListStream>(std::move(batches), std::move(error), std::move(rest));
}

}  // namespace orrery::sql::columnar
