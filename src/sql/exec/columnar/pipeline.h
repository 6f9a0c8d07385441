// A Pipeline is a source of batches and the steps that follow it, for one execution. If the source is a scan, as many
// steps as possible run in its fragment, and the others on the gateway or in a shuffle. Not thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "sql/exec/columnar/grouping.h"

namespace orrery::sql::columnar {

struct Pipeline;

// A step before its expressions are bound and its table is built.
struct Stage {
  Step step;
  size_t input_width = 0;
  std::vector<ExprPtr> exprs = {};
  ExprPtr limit = {};
  const PhysicalNode* node = nullptr;  // of a join, a sort or a window
  std::shared_ptr<Pipeline> right = {};
  std::vector<uint32_t> right_keys = {};
  std::shared_ptr<SpillBudget> table_memory = {};  // of step.table, which the next run may reuse
  NodeCounters* counters = nullptr;                // of the plan node whose output this is
};

struct Pipeline {
  // The source: the groups of inputs[0], or all `inputs` one after the other, or else `scan` or `rows`.
  std::optional<Grouping> grouping;
  std::vector<Pipeline> inputs;
  const PhysicalScan* scan = nullptr;  // its filter is the first stage
  std::shared_ptr<RowOperator> rows;   // of a scan: for executions that cannot run fragments
  std::vector<Stage> stages;
  size_t width = 0;  // batches may have more columns
  bool has_run = false;
};

// One run, which begins when it is first read. The references must outlive the stream.
StreamPtr Run(Pipeline& pipeline, const ColumnMask& needed, ExecState& state);

}  // namespace orrery::sql::columnar
