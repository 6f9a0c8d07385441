// TaskState is what stack checks and failure reports know about the running task, in code that has no Context. A thread
// has one of its own. The runtime gives each fiber one, which follows the fiber from thread to thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace orrery {

class Computation;
class WorkGuard;

namespace sql {
class OwnTypes;
class XmlMemory;
}  // namespace sql

struct TaskState {
  uintptr_t stack_floor = 0;           // recursion stops below this address; 0: not determined yet
  uint64_t statement = 0;              // the fingerprint of the running SQL statement; 0: none
  sql::OwnTypes* own_types = nullptr;  // of the running SQL transaction (user_types.h)
  bool is_contained = false;           // the task is inside Contain()
  // See work_limits.h.
  WorkGuard* guard = nullptr;
  Computation* computation = nullptr;    // null: the stack must not be unwound
  int64_t work_left = 0;                 // until the next check
  int64_t heap_offset = 0;               // turns the thread's counters into the task's
  int64_t heap_admitted = 0;             // up to this growth, the process's heap is not measured again
  sql::XmlMemory* xml_memory = nullptr;  // owns what libxml2 allocates
};

// The reference is valid until the task next waits.
TaskState& CurrentTask();

// The bytes that the task has allocated less those that it has freed, from an arbitrary origin. Constant without
// jemalloc.
int64_t TaskHeapBytes();

// Must be the first call on a new fiber.
void BeginFiberState(size_t stack_bytes);

// Restores the state at the end of its scope. One must surround each switch to another fiber.
class SavedTaskState {
 public:
  SavedTaskState() : saved_(CurrentTask()), heap_bytes_(TaskHeapBytes()) { CurrentTask().computation = nullptr; }
  ~SavedTaskState();
  SavedTaskState(const SavedTaskState&) = delete;
  SavedTaskState& operator=(const SavedTaskState&) = delete;

 private:
  const TaskState saved_;
  const int64_t heap_bytes_;
};

}  // namespace orrery
