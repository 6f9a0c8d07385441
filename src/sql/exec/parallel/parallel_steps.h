// Applies steps to a stream on several tasks. The result and its order are those of Apply.
#pragma once

#include <span>

#include "sql/exec/columnar/step.h"
#include "sql/exec/parallel/task_team.h"

namespace orrery::sql::columnar {

struct StepRun {
  std::span<const Step> steps;  // none needs its whole input
  ColumnMask output;            // a copy, because a following step that spills is replaced
  std::span<StepCounts> counts;
};

// It reads ahead by up to as many rows as it has returned. All references must outlive the stream.
StreamPtr ApplyInParallel(const StepRun& run, StreamPtr input, BatchEvaluator& evaluator, TaskTeam& team);

}  // namespace orrery::sql::columnar
