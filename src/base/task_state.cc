#include "orrery/base/task_state.h"

#include <pthread.h>

#include <algorithm>

#include "orrery/base/stack_limit.h"
#include "orrery/base/work_limits.h"

// jemalloc's interface; null with another allocator.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, size_t* old_bytes, void* new_value,
                                     size_t new_bytes);

namespace orrery {
namespace {

// A fiber may continue on another thread. Functions that use these are therefore not inlined, and do not wait.
constinit thread_local TaskState running_task;
constinit thread_local const volatile uint64_t* thread_allocated = nullptr;
constinit thread_local const volatile uint64_t* thread_freed = nullptr;

const uint64_t* FindThreadCounter(const char* name) {
  static constexpr uint64_t kAbsent = 0;
  uint64_t* counter = nullptr;
  size_t size = sizeof counter;
  return mallctl != nullptr && mallctl(name, &counter, &size, nullptr, 0) == 0 ? counter : &kAbsent;
}

[[gnu::always_inline]] inline void CountWork(size_t steps, size_t bytes) {
  constexpr size_t kStepsMax = size_t{1} << 40;
  running_task.work_left = std::max<int64_t>(running_task.work_left - int64_t(std::min(steps, kStepsMax)), -1);
  if (running_task.work_left < 0 && running_task.computation != nullptr) [[unlikely]]
    running_task.computation->CheckOrUnwind(std::min(bytes, kStepsMax));
}

constexpr size_t kStepsPerAllocation = 32;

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
  TaskState* address = &running_task;
  asm volatile("" : "+r"(address));
  return *address;
}

[[gnu::noinline]] int64_t TaskHeapBytes() {
  if (thread_allocated == nullptr) [[unlikely]] {
    thread_allocated = FindThreadCounter("thread.allocatedp");
    thread_freed = FindThreadCounter("thread.deallocatedp");
  }
  return int64_t(*thread_allocated - *thread_freed) + running_task.heap_offset;
}

[[gnu::noinline]] void SpendWork(size_t steps) { CountWork(steps, 0); }
[[gnu::noinline]] void AnnounceAllocation(size_t bytes) { CountWork(bytes + kStepsPerAllocation, bytes); }
[[gnu::noinline]] void ForbidUnwinding() { running_task.computation = nullptr; }

// The linker puts the counting functions in the place of operator new and operator new[].
void* PlainNew(size_t bytes) __asm__("__real__Znwm");
void* PlainNewArray(size_t bytes) __asm__("__real__Znam");
void* CountingNew(size_t bytes) __asm__("__wrap__Znwm");
void* CountingNewArray(size_t bytes) __asm__("__wrap__Znam");

[[gnu::used, gnu::noinline]] void* CountingNew(size_t bytes) {
  CountWork(bytes + kStepsPerAllocation, bytes);
  return PlainNew(bytes);
}

[[gnu::used, gnu::noinline]] void* CountingNewArray(size_t bytes) {
  CountWork(bytes + kStepsPerAllocation, bytes);
  return PlainNewArray(bytes);
}

SavedTaskState::~SavedTaskState() {
  TaskState& task = CurrentTask();
  task = saved_;
  task.computation = nullptr;  // it has waited, so it is not pure
  task.heap_offset += heap_bytes_ - TaskHeapBytes();
}

void BeginFiberState(size_t stack_bytes) { CurrentTask() = {.stack_floor = StackFloor(StackPosition(), stack_bytes)}; }

Status CheckStackDepth() {
  TaskState& task = CurrentTask();
  if (task.stack_floor == 0) task.stack_floor = StackFloorOfThread();
  if (StackPosition() >= task.stack_floor) return CheckWork();
  return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
      .WithHint("Nest expressions and subqueries less deeply, and check for endless recursion.");
}

}  // namespace orrery
