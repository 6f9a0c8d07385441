#include "orrery/base/work_limits.h"

#include <algorithm>
#include <atomic>
#include <exception>
#include <string>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/base/task_state.h"

namespace orrery {
namespace {

constexpr int64_t kStepsPerCheck = int64_t{256} << 10;
constexpr size_t kStepsPerCall = 256;
// Smaller work is never refused, so that a full heap does not stop the statements that did not fill it.
constexpr int64_t kAlwaysAdmittedBytes = int64_t{8} << 20;

struct ProcessLimits {
  std::atomic<WorkLimits::HasSpace> has_space = nullptr;
  std::atomic<uint64_t> heap_bytes_max = 0;
};
constinit ProcessLimits process_limits;

// `growth` includes `bytes`, which are not allocated yet.
Status CheckHeap(TaskState& task, uint64_t growth, uint64_t bytes) {
  const uint64_t limit = process_limits.heap_bytes_max;
  const auto next = int64_t(growth + limit / 256);  // measuring the heap is slow
  if (int64_t(growth) <= std::max(task.heap_admitted, kAlwaysAdmittedBytes) && bytes <= kAlwaysAdmittedBytes) {
    task.heap_admitted = std::min(task.heap_admitted, next);
    return OkStatus();
  }
  if (process_limits.has_space.load()(bytes, limit)) {
    task.heap_admitted = next;
    return OkStatus();
  }
  return Status(Code::kResourceExhausted, "53200", "out of memory")
      .WithDetail("The statement needs at least " + std::to_string(growth >> 20) +
                  " MB, which would take the node beyond " + std::to_string(limit >> 20) + " MB.")
      .WithHint("Use smaller values, or start the node with a larger --max-memory.");
}

// `held`: what the running computation has allocated so far.
Status CheckTask(TaskState& task, uint64_t held, uint64_t bytes) {
  const NoUnwinding no_recursion;
  Status status;
  if (WorkLimits::Exist()) {
    if (task.guard != nullptr) status = task.guard->Check(held + bytes);
    const uint64_t growth = std::max(held, task.guard != nullptr ? task.guard->UnchargedBytes() : 0);
    if (status.ok()) status = CheckHeap(task, growth + bytes, bytes);
  }
  task.work_left = status.ok() ? kStepsPerCheck : -1;  // a caller may take a failure for a property of its value
  return status;
}

bool IsCheckDue(TaskState& task, size_t steps) { return (task.work_left -= int64_t(steps)) < 0; }

}  // namespace

WorkLimits::WorkLimits(uint64_t heap_bytes_max, HasSpace has_space) {
  constexpr uint64_t kHeapBytesMin = uint64_t{384} << 20;  // even a small node can process the largest row
  ORRERY_ASSERT(!Exist(), "a process has one WorkLimits");
  process_limits.heap_bytes_max = std::max(heap_bytes_max, kHeapBytesMin);
  process_limits.has_space = has_space;
}

WorkLimits::~WorkLimits() { process_limits.has_space = nullptr; }

bool WorkLimits::Exist() { return process_limits.has_space.load(std::memory_order_acquire) != nullptr; }

HeapGrowth::HeapGrowth() : start_(TaskHeapBytes()) {}

uint64_t HeapGrowth::bytes() const {
  return WorkLimits::Exist() ? uint64_t(std::max<int64_t>(TaskHeapBytes() - start_, 0)) : 0;
}

WorkGuard::WorkGuard() : outer_(std::exchange(CurrentTask().guard, this)) {
  TaskState& task = CurrentTask();
  task.work_left = kStepsPerCheck;
  task.heap_admitted = 0;
}

WorkGuard::~WorkGuard() {
  TaskState& task = CurrentTask();
  task.guard = outer_;
  if (task.heap_admitted == 0 || !WorkLimits::Exist()) return;
  // This returns what large work has freed to the system, before the next statements allocate in addition to it.
  const NoUnwinding in_destructor;
  process_limits.has_space.load()(0, process_limits.heap_bytes_max);
}

Status CheckWork() {
  TaskState& task = CurrentTask();
  return IsCheckDue(task, kStepsPerCall) ? CheckTask(task, 0, 0) : OkStatus();
}

Status PauseWork() {
  RETURN_IF_ERROR(CheckWork());
  WorkGuard* const guard = CurrentTask().guard;
  return guard != nullptr ? guard->Pause() : OkStatus();
}

bool MustStop(size_t steps) {
  TaskState& task = CurrentTask();
  return IsCheckDue(task, steps) && task.computation != nullptr && !task.computation->Check(0);
}

NoUnwinding::NoUnwinding() : computation_(std::exchange(CurrentTask().computation, nullptr)) {}
NoUnwinding::~NoUnwinding() { CurrentTask().computation = computation_; }

Computation::Computation() : outer_(std::exchange(CurrentTask().computation, this)) {}

Computation::~Computation() {
  if (!is_finished_) CurrentTask().computation = outer_;
}

bool Computation::Check(size_t bytes) {
  if (!failure_.ok()) return false;
  TaskState& task = CurrentTask();
  if (!std::exchange(is_long_, true)) {
    heap_start_ = TaskHeapBytes();
    task.work_left = kStepsPerCheck;
    if (int64_t(bytes) < kStepsPerCheck) return true;  // a short computation is not unwound; Finish checks it
  }
  failure_ = CheckTask(task, uint64_t(std::max<int64_t>(TaskHeapBytes() - heap_start_, 0)), bytes);
  return failure_.ok();
}

void Computation::CheckOrUnwind(size_t bytes) {
  if (std::uncaught_exceptions() > 0 || Check(bytes)) return;
  ForbidUnwinding();
  throw Interruption();
}

void Computation::Finish(size_t steps, Status& result) {
  TaskState& task = CurrentTask();
  task.computation = outer_;
  is_finished_ = true;
  if (!failure_.ok()) result = std::move(failure_);
  else if ((IsCheckDue(task, steps + kStepsPerCall) || is_long_) && result.ok()) result = CheckTask(task, 0, 0);
}

}  // namespace orrery
