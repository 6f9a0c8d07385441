// Runs a step of kind kSort or kWindow, which holds its whole input in memory.
#pragma once

#include <functional>

#include "sql/exec/columnar/step.h"
#include "sql/exec/parallel/task_team.h"

namespace orrery::sql::columnar {

struct OrderedRows {
  StreamPtr rows;
  // If false, `rows` is the unchanged input, which needs the row operator: it is too large, an expression has failed,
  // or the values have a form that the step does not support.
  bool is_applied = false;
};

// Told how much memory the step needs now; false if that is too much.
using MemoryCheck = std::function<StatusOr<bool>(uint64_t bytes)>;

StatusOr<OrderedRows> ApplyOrdered(const Step& step, StreamPtr input, BatchEvaluator& evaluator, TaskTeam& team,
                                   const MemoryCheck& fits);

}  // namespace orrery::sql::columnar
