// A TaskTeam divides the computations of one statement among the node's workers. It belongs to the statement's task.
#pragma once

#include <cstdint>
#include <functional>

#include "orrery/sql/exec/workspace.h"
#include "sql/exec/columnar/batch_expr.h"

namespace orrery::sql::columnar {

class TaskTeam {
 public:
  struct Options {
    QueryEngine* engine = nullptr;  // null: the caller does all the work
    size_t tasks_max = 1;
    FormatContext format = {};
    size_t text_bytes_max = 0;
    uint32_t seed = 0;  // as in ExecutionSettings
  };
  // `context` refers to the variable that holds the task's current context.
  TaskTeam(const runtime::Context* const& context, Options options);
  static Options OptionsOf(const ExecState& state);

  // Calls `work` for each item below `count`, in any order, on the caller's task and on others. `work` must not wait
  // for other tasks, and should take well under a second. Returns the first error.
  using Work = std::function<Status(size_t item, const runtime::Context& context)>;
  Status ForEach(size_t count, const Work& work);

  size_t size() const { return options_.tasks_max; }
  const Options& options() const { return options_; }
  const runtime::Context* const& context() const { return context_; }
  // The most tasks that have worked at once since the last call.
  size_t TakeTasksUsed() { return std::exchange(tasks_used_, 0); }

 private:
  const runtime::Context* const& context_;
  Options options_;
  uint64_t items_ = 0;
  size_t tasks_used_ = 0;
};

}  // namespace orrery::sql::columnar
