// A Step transforms a stream without regard to the rest of the statement. Its input can therefore be cut anywhere, and
// the parts processed by different tasks and nodes. Every step keeps the order of its input. Immutable once bound.
#pragma once

#include <memory>
#include <vector>

#include "sql/exec/columnar/batch_expr.h"
#include "sql/exec/columnar/group_table.h"
#include "sql/exec/columnar/join_table.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql::columnar {

struct Step {
  enum class Kind : uint8_t {
    kFilter,     // by all `exprs`, in their order
    kProject,    // to `exprs`
    kJoin,       // the first `width` columns with `table`, by `keys` and under the conditions `exprs`
    kKeyFilter,  // drops most rows whose `keys` are not in a join's table
    kAggregate,  // partial results of `measures`, by the first types.size() columns
    kTopRows,    // drops rows that cannot be among the first `limit` in `order`
  };
  Kind kind = Kind::kFilter;
  ColumnMask reads = {};  // the input columns that this step or a later one needs
  std::vector<BatchExpr> exprs = {};
  std::vector<uint32_t> keys = {};
  std::vector<Oid> types = {};  // of the keys
  JoinType join = JoinType::kInner;
  uint32_t width = 0;
  std::shared_ptr<const JoinTable> table = {};
  KeyFilter filter = {};
  std::vector<Measurement> measures = {};
  std::vector<RowSorter::Key> order = {};
  uint64_t limit = 0;

  // The exception to the above: such a join ends with the right rows that nothing has matched.
  bool needs_whole_input() const { return join == JoinType::kRight || join == JoinType::kFull; }
  bool drops_unmatched() const { return kind == Kind::kJoin && (join == JoinType::kInner || join == JoinType::kSemi); }
};

struct StepCounts {
  uint64_t rows_in = 0;
  uint64_t rows_out = 0;
  template <class V>
  void Visit(V& v) {
    v(1, rows_in);
    v(2, rows_out);
  }
};

// The references must outlive the stream.
StreamPtr Apply(const Step& step, StreamPtr input, BatchEvaluator& evaluator, StepCounts& counts);

}  // namespace orrery::sql::columnar
