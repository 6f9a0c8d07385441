#include "sql/exec/fragments/worker_pool.h"

#include <algorithm>

#include "orrery/base/containment.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/exec/worker_guard.h"
#include "sql/exec/checkpoint.h"

namespace orrery::sql::columnar {

Status WorkerPool::Run(const runtime::Context& context, uint64_t pieces_before, const std::function<Status()>& work) {
  constexpr uint64_t kOvertakersMax = 64;  // so that long scans do not starve
  {
    runtime::CondVar woken;
    const runtime::MutexLock lock(mutex_);
    const auto mine = waiting_.emplace(arrivals_++ + std::min(pieces_before, kOvertakersMax), &woken);
    Status status;
    while (status.ok() && (free_slots_ == 0 || mine != waiting_.begin())) status = woken.Wait(context, mutex_);
    waiting_.erase(mine);
    if (status.ok()) --free_slots_;
    WakeNextLocked();
    RETURN_IF_ERROR(status);
  }
  WorkerGuard guard(context);
  Status status = ContainStatus(work);
  const runtime::MutexLock lock(mutex_);
  ++free_slots_;
  WakeNextLocked();
  return status;
}

void WorkerPool::WakeNextLocked() {
  if (free_slots_ > 0 && !waiting_.empty()) waiting_.begin()->second->NotifyOne();
}

uint64_t WorkerPool::arrivals() {
  const runtime::MutexLock lock(mutex_);
  return arrivals_;
}

size_t WorkerPool::AcquireHelpers(size_t wanted) {
  const runtime::MutexLock lock(mutex_);
  const size_t granted = std::min(wanted, free_helpers_);
  free_helpers_ -= granted;
  return granted;
}

void WorkerPool::ReleaseHelpers(size_t count) {
  const runtime::MutexLock lock(mutex_);
  free_helpers_ += count;
}

}  // namespace orrery::sql::columnar
