#include "orrery/base/task_state.h"

#include <pthread.h>

#include <algorithm>

#include "orrery/base/stack_limit.h"

namespace orrery {
namespace {

uintptr_t StackPosition() { return reinterpret_cast<uintptr_t>(__builtin_frame_address(0)); }

uintptr_t StackFloor(uintptr_t top, size_t bytes) { return top - std::min(kSqlStackBytes / 4, bytes / 4 * 3); }

uintptr_t StackFloorOfThread() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return StackFloor(StackPosition(), kSqlStackBytes);
  void* lowest = nullptr;
  size_t bytes = 0;
  pthread_attr_getstack(&attributes, &lowest, &bytes);
  pthread_attr_destroy(&attributes);
  return StackFloor(reinterpret_cast<uintptr_t>(lowest) + bytes, bytes);
}

}  // namespace

// A fiber may continue on another thread, so the compiler must not reuse the address from an earlier call.
[[gnu::noinline]] TaskState& CurrentTask() {
  static constinit thread_local TaskState state;
  TaskState* address = &state;
  asm volatile("" : "+r"(address));
  return *address;
}

void BeginFiberState(size_t stack_bytes) { CurrentTask() = {.stack_floor = StackFloor(StackPosition(), stack_bytes)}; }

Status CheckStackDepth() {
  TaskState& task = CurrentTask();
  if (task.stack_floor == 0) task.stack_floor = StackFloorOfThread();
  if (StackPosition() >= task.stack_floor) return OkStatus();
  return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
      .WithHint("Nest expressions and subqueries less deeply, and check for endless recursion.");
}

}  // namespace orrery
