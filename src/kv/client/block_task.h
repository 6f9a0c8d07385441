// BlockTask writes one block of rows in a task, while its owner prepares the next. Both pipelines are queues of these,
// and join the oldest first, so that an error never depends on which task was faster. Not thread-safe.
#pragma once

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class BlockTask {
 public:
  BlockTask(const runtime::Context& context, absl::AnyInvocable<Status(const runtime::Context&)> write)
      : task_(context, "block") {
    task_.Spawn({.name = "kv block"}, [this, write = std::move(write)](const runtime::Context& own) mutable {
      Status status = write(own);
      ended_.Close();
      return status;
    });
  }
  // Cancels the write unless it was joined, and waits for it.
  ~BlockTask() {
    if (is_joined_) return;
    task_.Cancel();
    IgnoreError(task_.Join(), "the block was cancelled");
  }
  BlockTask(const BlockTask&) = delete;
  BlockTask& operator=(const BlockTask&) = delete;

  // Returns the result of the write. If `context` ends first, it cancels the write, waits for it, and returns the
  // context's error.
  Status Join(const runtime::Context& context) {
    const Status waited = ended_.Receive(context).status();
    if (!waited.ok()) task_.Cancel();
    is_joined_ = true;
    const Status written = task_.Join();
    return waited.ok() ? written : waited;
  }

 private:
  runtime::Channel<bool> ended_{1};  // is only closed
  runtime::TaskGroup task_;
  bool is_joined_ = false;
};

}  // namespace orrery::kv
