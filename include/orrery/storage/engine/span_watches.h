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

  enum class Load : uint8_t {
    kLight,
    kHeavy,  // it has used half of its memory, or more than its share of a total that is half used
    kEnded,
  };
  struct Written {
    std::vector<std::string> keys = {};  // ascending
    uint64_t sequence = 0;               // of the watch's latest record; never 0
  };

  void LimitTotal(size_t bytes_max);
  // Ends the watch that contains `lower`. The new one stops short of `upper` if another begins before that.
  Handle Start(std::string lower, std::string upper, size_t bytes_max);
  // Lowers the upper bound to that of `handle`, and sets a new memory limit. It must precede WrittenAfter.
  void Narrow(const Handle& handle, size_t bytes_max);
  // As if the keys, which lie within the watch, had just been written.
  void Record(const Handle& handle, const std::vector<std::string>& keys);
  void Stop(const Handle& handle);
  void StopOverlapping(std::string_view lower, std::string_view upper);
  Load LoadOf(const Handle& handle);
  // The keys in [lower, upper) that were last recorded after `sequence`. None if the watch has ended.
  std::optional<Written> WrittenAfter(const Handle& handle, uint64_t sequence, std::string_view lower,
                                      std::string_view upper);

  // After the engine has applied the operations, or may have.
  void OnWrite(const MvccOps& ops);

 private:
  struct Watch {
    std::string upper;
    uint64_t id = 0;
    size_t bytes_max = 0;
    size_t bytes = 0;
    uint64_t sequence = 1;
    std::map<std::string, uint64_t, std::less<>> written = {};  // with their sequence numbers
  };
  using Watches = std::map<std::string, Watch, std::less<>>;  // by lower bound

  Watches::iterator FindLocked(const Handle& handle) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Watches::iterator FirstEndingAfterLocked(std::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Watches::iterator EndLocked(Watches::iterator watch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EndOverlappingLocked(std::string_view lower, std::string_view upper) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RecordLocked(std::string_view key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<bool> is_empty_{true};  // spares writers the mutex
  runtime::Mutex mutex_{"span watches"};
  Watches watches_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t bytes_max_ ABSL_GUARDED_BY(mutex_) = SIZE_MAX;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::storage
