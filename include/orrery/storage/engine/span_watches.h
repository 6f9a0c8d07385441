// SpanWatches records which MVCC keys of some intervals are written, so that copies of their rows can stay exact.
// Bounds and keys are encoded user keys (KeyPrefix of mvcc/keys.h). Thread-safe.
//
// Invariants: active watches do not overlap. A write that an iterator created after Start does not see is recorded
// before the write returns. A watch that cannot record a write ends.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/sync.h"

namespace orrery::storage {

class MvccOps;

class SpanWatches {
 public:
  struct Handle {
    std::string lower;
    std::string upper;
    uint64_t id = 0;
  };

  // Ends the watch that contains `lower`. The new one stops short of `upper` if another begins before that.
  Handle Start(std::string lower, std::string upper, size_t bytes_max);
  // Lowers the upper bound to that of `handle`, sets a new memory limit, and records `keys` as written.
  void Narrow(const Handle& handle, size_t bytes_max, const std::vector<std::string>& keys);
  void Stop(const Handle& handle);
  bool IsActive(const Handle& handle);
  // The written keys in [lower, upper), in order. None if the watch has ended.
  std::optional<std::vector<std::string>> Written(const Handle& handle, std::string_view lower, std::string_view upper);

  // After the engine has applied the operations, or may have.
  void OnWrite(const MvccOps& ops);

 private:
  struct Watch {
    std::string upper;
    uint64_t id = 0;
    size_t bytes_max = 0;
    size_t bytes = 0;
    std::set<std::string, std::less<>> written;
  };
  using Watches = std::map<std::string, Watch, std::less<>>;  // by lower bound

  Watches::iterator FindLocked(const Handle& handle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Watches::iterator FirstEndingAfterLocked(std::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RecordLocked(std::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<bool> is_empty_{true};  // spares writers the mutex
  runtime::Mutex mutex_{"span watches"};
  Watches watches_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::storage
