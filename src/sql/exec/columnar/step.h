// A Step transforms a stream without regard to the rest of the statement. Its input can therefore be cut anywhere, and
// the parts processed by different tasks and nodes. Every step keeps the order of its input. Immutable once bound.
#pragma once

#include <memory>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "sql/exec/columnar/batch_expr.h"
#include "sql/exec/columnar/group_table.h"
#include "sql/exec/columnar/join_table.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql::columnar {

// One call of a window function (window_columns.h).
struct WindowColumn {
  WindowFunction kind = WindowFunction::kRowNumber;
  const Function* function = nullptr;  // of an aggregate
  uint32_t argument = 0;               // in Step::exprs
  bool counts_rows = false;            // ROWS: the frame does not extend to peers
  WindowFrame::Bound start = WindowFrame::Bound::kUnboundedPreceding;
  WindowFrame::Bound end = WindowFrame::Bound::kCurrentRow;
  int64_t start_offset = 0;
  int64_t end_offset = 0;
  Datum missing = {};  // the result of lag and lead where there is no row

  bool has_argument() const { return kind == WindowFunction::kAggregate || kind >= WindowFunction::kLag; }
};

struct Step {
  enum class Kind : uint8_t {
    kFilter,     // by all `exprs`, in their order
    kProject,    // to `exprs`
    kJoin,       // the first `width` columns with `table`, by `keys` and under the conditions `exprs`
    kKeyFilter,  // drops most rows whose `keys` are not in a join's table
    kAggregate,  // partial results of `measures`, by the first types.size() columns
    kTopRows,    // drops rows that cannot be among the first `limit` in `order`
    kBucket,     // keeps the rows whose `keys` belong to `bucket`, one of `limit`
    kSort,       // the first `width` columns by `order`, whose cells are in `exprs`. It has `keys` if all are columns
    kWindow,     // likewise, and adds `calls`. Its `keys` are those of the partition keys that are columns
    kInterval,   // keeps the rows from `lower` on and before `upper` in `order`
    kFinal,      // from merged states to the results of the aggregates in `measures`. The keys are those of `types`
  };
  Kind kind = Kind::kFilter;
  ColumnMask reads = {};  // the input columns that this step or a later one needs
  std::vector<BatchExpr> exprs = {};
  std::vector<uint32_t> keys = {};
  std::vector<Comparator> types = {};  // of the keys
  JoinType join = JoinType::kInner;
  uint32_t width = 0;
  std::shared_ptr<const JoinTable> table = {};
  KeyFilter filter = {};
  std::vector<Measurement> measures = {};
  std::vector<RowSorter::Key> order = {};
  uint64_t limit = 0;
  uint32_t bucket = 0;
  uint32_t partition_keys = 0;  // the first of `order`
  std::vector<WindowColumn> calls = {};
  std::vector<Datum> lower = {};  // one value for each of `order`; empty: no bound
  std::vector<Datum> upper = {};

  // The exceptions to the above. Such a join ends with the right rows that nothing has matched.
  bool needs_whole_input() const { return orders_rows() || join == JoinType::kRight || join == JoinType::kFull; }
  bool orders_rows() const { return kind == Kind::kSort || kind == Kind::kWindow; }
  bool drops_unmatched() const { return kind == Kind::kJoin && (join == JoinType::kInner || join == JoinType::kSemi); }
};

struct StepCounts {
  uint64_t rows_in = 0;
  uint64_t rows_out = 0;
  void operator+=(const StepCounts& other) {
    rows_in += other.rows_in;
    rows_out += other.rows_out;
  }
  template <class V>
  void Visit(V& v) {
    v(1, rows_in);
    v(2, rows_out);
  }
};

// Not for steps that order rows (ordered_step.h). The references must outlive the stream.
StreamPtr Apply(const Step& step, StreamPtr input, BatchEvaluator& evaluator, StepCounts& counts);

}  // namespace orrery::sql::columnar
