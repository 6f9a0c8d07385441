// A ColumnBatch is a set of rows, held by column. Filters and joins only compose row numbers; a column's values are
// gathered when something first reads them. Copies are cheap and independent. Not thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/base/status.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

using ColumnMask = std::vector<bool>;

struct Column {
  VectorPtr values;  // null: nothing needs the column, and it reads as NULL
  size_t offset = 0;
  std::shared_ptr<const Selection> rows = {};  // as for Gather
};

struct ColumnBatch {
  size_t size = 0;
  std::vector<Column> columns = {};

  const VectorPtr& Values(size_t column);
  std::vector<VectorPtr> Values(std::span<const uint32_t> chosen);
  ColumnBatch Take(Selection rows) const;
  ColumnBatch Slice(size_t begin, size_t end) const;
  void Keep(const ColumnMask& needed);
  // Lets go of all values but the batch's own, and returns the memory that these take.
  uint64_t Compact();
};

// Collects batches into one.
class BatchBuilder {
 public:
  explicit BatchBuilder(ColumnMask needed) : needed_(std::move(needed)), columns_(needed_.size()) {}
  void Add(ColumnBatch& batch);
  void AddRow(std::span<const Datum> row);
  size_t size() const { return size_; }
  uint64_t bytes() const;
  ColumnBatch Finish();

 private:
  const ColumnMask needed_;
  std::vector<Vector> columns_;
  size_t size_ = 0;
};

// One pass over some rows. The rows before a failing one are delivered before its error.
class Stream {
 public:
  virtual ~Stream() = default;
  // An empty batch is the end; further calls repeat it.
  virtual Status Next(ColumnBatch& out) = 0;
};
using StreamPtr = std::unique_ptr<Stream>;

// The batches in slices of at most kBatchRows, then `error`, then `rest` if it is not null.
StreamPtr StreamOf(std::vector<ColumnBatch> batches, Status error = {}, StreamPtr rest = nullptr);

}  // namespace orrery::sql::columnar
