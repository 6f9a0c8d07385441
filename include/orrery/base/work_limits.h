// Bounds the time and the memory of code that has no Context (docs/design/sharing.md).
//
// Each task counts its work in steps of roughly a nanosecond; allocating a byte is one. After a fixed number of steps,
// the task checks for cancellation, and checks that the heap has space. Inside Interruptibly(), a failed check unwinds
// the stack, also from operator new. Elsewhere it waits for the next CheckWork().
//
// Nothing is checked while no WorkLimits exists, as in unit tests and the simulator: allocations are not deterministic.
// All other objects belong to one task, and must be local variables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "orrery/base/status.h"

namespace orrery {

class Computation;

// At most one exists in a process. It must outlive the tasks that run SQL.
class WorkLimits {
 public:
  // Returns whether the heap can grow by `bytes` without exceeding `heap_bytes_max`. Called by any task.
  using HasSpace = bool (*)(uint64_t bytes, uint64_t heap_bytes_max);
  WorkLimits(uint64_t heap_bytes_max, HasSpace has_space);
  ~WorkLimits();
  WorkLimits(const WorkLimits&) = delete;
  WorkLimits& operator=(const WorkLimits&) = delete;

  static bool Exist();
};

// Measures by how much the task has enlarged the heap. That includes what it has added to shared caches.
class HeapGrowth {
 public:
  HeapGrowth();
  uint64_t bytes() const;  // 0 without WorkLimits

 private:
  int64_t start_;
};

// While it exists, it decides whether the task's work continues. The innermost one applies.
class WorkGuard {
 public:
  WorkGuard(const WorkGuard&) = delete;
  WorkGuard& operator=(const WorkGuard&) = delete;

  // `bytes`: what the running computation has allocated or is about to. Must not wait.
  virtual Status Check(uint64_t bytes) = 0;
  // Lets other work go first.
  virtual Status Pause() { return OkStatus(); }
  // What the work has allocated without charging it to a budget.
  virtual uint64_t UnchargedBytes() const { return growth_.bytes(); }

 protected:
  WorkGuard();
  ~WorkGuard();

 private:
  WorkGuard* const outer_;
  const HeapGrowth growth_;
};

// Returns the error of a check, if one was due.
Status CheckWork();
// May wait for the task's turn, so the caller must hold no mutex.
Status PauseWork();

// For loops whose time is not proportional to their input or to what they allocate. May unwind the stack.
void SpendWork(size_t steps);
// For allocators other than operator new. May unwind the stack.
void AnnounceAllocation(size_t bytes);
// For libraries that cannot be unwound. True: the computation has failed, and its result will be discarded.
bool MustStop(size_t steps);
// The rest of the running computation is not unwound. Locking a mutex or waiting has the same effect.
void ForbidUnwinding();

// The same while it exists: for calls from a computation into code that has state.
class NoUnwinding {
 public:
  NoUnwinding();
  ~NoUnwinding();
  NoUnwinding(const NoUnwinding&) = delete;
  NoUnwinding& operator=(const NoUnwinding&) = delete;

 private:
  Computation* const computation_;
};

// The state of one call of Interruptibly().
class Computation {
 public:
  struct Interruption {};

  Computation();
  ~Computation();
  Computation(const Computation&) = delete;
  Computation& operator=(const Computation&) = delete;

  // False if it must end rather than allocate `bytes`.
  bool Check(size_t bytes);
  void CheckOrUnwind(size_t bytes);
  // Replaces `result` if the computation has been stopped, or if a check is due and fails.
  void Finish(size_t steps, Status& result);

 private:
  Computation* const outer_;
  bool is_long_ = false;  // it has been checked before
  bool is_finished_ = false;
  int64_t heap_start_ = 0;  // at the first check
  Status failure_;
};

// Returns the result of `work`, or the error that has interrupted it. `steps` is about the size of its input.
// `work` must tolerate an exception from any allocation: its destructors allocate nothing, and it uses no hash table of
// Abseil.
template <class Work>
Status Interruptibly(size_t steps, const Work& work) {
  Computation computation;
  Status result = [&]() -> Status {
    try {
      return work();
    } catch (const Computation::Interruption&) {
      return OkStatus();
    }
  }();
  computation.Finish(steps, result);
  return result;
}

// The same for a result of the type StatusOr.
template <class Work>
auto InterruptibleValue(size_t steps, const Work& work) -> decltype(work()) {
  std::optional<decltype(work())> result;
  RETURN_IF_ERROR(Interruptibly(steps, [&] {
    result.emplace(work());
    return OkStatus();
  }));
  return *std::move(result);
}

}  // namespace orrery
