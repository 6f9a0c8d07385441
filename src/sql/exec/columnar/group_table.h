// GroupTable aggregates batches. Its output is a batch of partial results: the keys, then one state for each measure.
// States are ordinary values, so they can be sent, spilled and aggregated again. A NULL state stands for no rows.
// Groups keep the order of their first rows. Not thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/functions.h"
#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/columnar/key_table.h"

namespace orrery::sql::columnar {

// An aggregate of one argument that skips NULLs.
struct Measurement {
  enum class Kind : uint8_t {
    kCount,  // its state is an int8
    kSum,    // of integers or numerics; its state is a numeric
    kOther,  // its state is what Aggregate::Save writes
  };
  Kind kind = Kind::kCount;
  const Function* function = nullptr;  // of kOther
  bool takes_states = false;           // rather than arguments
};

class Accumulator;

class GroupTable {
 public:
  GroupTable(std::vector<Comparator> key_types, std::vector<Measurement> measures, EvalContext& eval);
  ~GroupTable();

  // The batch has the keys, then the input of each measure.
  Status Add(ColumnBatch& batch);
  Status AddStates(ColumnBatch& batch);
  size_t size() const { return keys_.size(); }
  uint64_t bytes() const;
  // Empties the table.
  StatusOr<ColumnBatch> Take();

 private:
  Status AddInputs(ColumnBatch& batch, bool are_states);

  const size_t key_count_;
  const std::vector<Measurement> measures_;
  KeyTable keys_;
  std::vector<std::unique_ptr<Accumulator>> accumulators_;
};

// The measures that a call is computed from. Empty if it needs the row operator.
std::vector<Measurement> MeasurementsOf(const Function& aggregate);
// The call's results from the states of those measures.
StatusOr<VectorPtr> FinalValues(const Function& aggregate, std::span<const VectorPtr> states, EvalContext& eval);

}  // namespace orrery::sql::columnar
