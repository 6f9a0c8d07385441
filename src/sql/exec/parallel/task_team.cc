#include "sql/exec/parallel/task_team.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_stream.h"

namespace orrery::sql::columnar {

TaskTeam::TaskTeam(const runtime::Context* const& context, Options options)
    : context_(context), options_(std::move(options)) {
  options_.tasks_max =
      std::min(options_.tasks_max, options_.engine != nullptr ? options_.engine->options().workers : 1);
}

TaskTeam::Options TaskTeam::OptionsOf(const ExecState& state) {
  Options out{.format = state.env.eval.format, .text_bytes_max = TextBytesMax(state)};
  if (const Workspace* const workspace = state.env.workspace) {
    out.engine = workspace->engine;
    out.tasks_max =
        std::min<uint64_t>(workspace->settings.workers_max, 1 + state.env.memory.spare_bytes() / kTaskBytes);
    out.seed = workspace->settings.seed;
  }
  return out;
}

Status TaskTeam::ForEach(size_t count, const Work& work) {
  if (count <= 1 || size() <= 1) {
    for (size_t item = 0; item < count; ++item) {
      RETURN_IF_ERROR(context_->Check());
      RETURN_IF_ERROR(work(item, *context_));
    }
    return OkStatus();
  }
  WorkerPool& workers = options_.engine->parts().workers;
  const uint64_t items_before = std::exchange(items_, items_ + count);
  std::atomic<size_t> next{0};
  const auto run = [&](const runtime::Context& context) {
    Status status;
    for (size_t item = 0; status.ok() && (item = next++) < count;) {
      status = context.Check();
      if (status.ok()) status = workers.Run(context, items_before + item, [&] { return work(item, context); });
    }
    if (!status.ok()) next = count;
    return status;
  };
  const size_t helpers = workers.AcquireHelpers(std::min(count, size()) - 1);
  tasks_used_ = std::max(tasks_used_, helpers + 1);
  runtime::TaskGroup group(*context_, "team");
  for (size_t i = 0; i < helpers; ++i) group.Spawn({.name = "team", .stack_bytes = kWorkerStackBytes}, run);
  const Status own = run(*context_);
  const Status others = group.Join();
  workers.ReleaseHelpers(helpers);
  return own.ok() ? others : own;
}

}  // namespace orrery::sql::columnar
