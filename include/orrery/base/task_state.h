// TaskState is what stack checks and failure reports know about the running task, in code that has no Context. A thread
// has one of its own. The runtime gives each fiber one, which follows the fiber from thread to thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace orrery {

namespace sql {
class OwnTypes;
}

struct TaskState {
  uintptr_t stack_floor = 0;           // recursion stops below this address; 0: not determined yet
  uint64_t statement = 0;              // the fingerprint of the running SQL statement; 0: none
  sql::OwnTypes* own_types = nullptr;  // of the running SQL transaction (user_types.h)
  bool is_contained = false;           // the task is inside Contain()
};

// The reference is valid until the task next waits.
TaskState& CurrentTask();

// Must be the first call on a new fiber.
void BeginFiberState(size_t stack_bytes);

// Restores the state at the end of its scope. One must surround each switch to another fiber.
class SavedTaskState {
 public:
  SavedTaskState() : saved_(CurrentTask()) {}
  ~SavedTaskState() { CurrentTask() = saved_; }
  SavedTaskState(const SavedTaskState&) = delete;
  SavedTaskState& operator=(const SavedTaskState&) = delete;

 private:
  const TaskState saved_;
};

}  // namespace orrery
