// WorkerPool bounds the CPU that fragments use on a node. At most `size` pieces are computed at a time, and the scan
// that has had the fewest goes next. Statements without fragments never wait here. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "orrery/runtime/sync.h"

namespace orrery::sql::columnar {

class WorkerPool {
 public:
  explicit WorkerPool(size_t size) : free_slots_(size), free_helpers_(size - 1) {}

  // Runs `work`, which must not wait for other tasks, when it is its turn.
  Status Run(const runtime::Context& context, uint64_t pieces_before, const std::function<Status()>& work);
  // Tasks that a fragment may start beside its own. Returns how many of those wanted are granted.
  size_t AcquireHelpers(size_t wanted);
  void ReleaseHelpers(size_t count);
  uint64_t arrivals();  // the number of calls of Run so far

 private:
  void WakeNextLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Mutex mutex_{"worker pool"};
  size_t free_slots_ ABSL_GUARDED_BY(mutex_);
  size_t free_helpers_ ABSL_GUARDED_BY(mutex_);
  uint64_t arrivals_ ABSL_GUARDED_BY(mutex_) = 0;
  std::multimap<uint64_t, runtime::CondVar*> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql::columnar
