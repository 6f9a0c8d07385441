// Conversions between row operators and streams of column batches.
#pragma once

#include <functional>

#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/operator.h"

namespace orrery::sql::columnar {

// A row operator that may have its rows in batches anyway.
class BatchSource {
 public:
  virtual ~BatchSource() = default;
  // After Open, and in place of all calls of Next. Null if it has only rows.
  virtual StatusOr<StreamPtr> StartBatches(ExecState& state) = 0;
};

// Opens the operator when it is first read. The references must outlive the stream.
StreamPtr StreamOfRows(RowOperator& rows, ColumnMask needed, ExecState& state);

// The first `width` columns of the stream that `start` returns. It is called for the first batch after each Open.
OperatorPtr RowsOfStream(size_t width, std::function<StatusOr<StreamPtr>(ExecState&)> start);

}  // namespace orrery::sql::columnar
