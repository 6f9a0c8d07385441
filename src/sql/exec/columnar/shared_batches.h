// SharedBatches keeps the batches of one stream for several readers, as far as any of them has read. What does not fit
// in memory goes to a temporary file. Not thread-safe.
#pragma once

#include <memory>
#include <vector>

#include "orrery/sql/exec/row_store.h"
#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/operator.h"

namespace orrery::sql::columnar {

class SharedBatches {
 public:
  SharedBatches(StreamPtr input, size_t width, ExecState& state);
  // From the first row on.
  static StreamPtr Read(std::shared_ptr<SharedBatches> batches);

 private:
  class Reader;
  struct Kept {
    ColumnBatch batch;  // without columns if its rows are in `overflow_`
    uint64_t first_row = 0;
  };
  Status Get(size_t number, ColumnBatch& out);
  Status Extend();

  StreamPtr input_;  // null at its end
  const size_t width_;
  SpillBudget budget_;
  std::vector<Kept> kept_;
  RowStore overflow_;
  Status error_;
};

}  // namespace orrery::sql::columnar
