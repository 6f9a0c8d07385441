// WriteWatch times the writes of one worker of the driver, for the detection of slow disks (B57) and for admission
// control. Thread safety: the Take methods by any task, and the others by the worker.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "orrery/base/status.h"
#include "orrery/runtime/clock.h"
#include "orrery/runtime/cpu_waits.h"

namespace orrery::kv {

class WriteWatch {
 public:
  explicit WriteWatch(runtime::Clock& clock) : clock_(clock) {}

  void BeginWorker() { cpu_waits_.WatchThisThread(); }
  void BeginCycle() { cycle_write_ns_ = 0; }

  template <class Write>
  Status TimeUnsynced(size_t bytes, const Write& write) {
    return TimeIfLarge(bytes, 0, write);
  }

  template <class Write>
  Status TimeSynced(size_t bytes, const Write& write) {
    const int64_t began = sync_.began_ns = clock_.MonoNow().ns;
    // Writing less would not reduce the latency that every sync has.
    Status status = TimeIfLarge(bytes, std::ranges::min(shortest_syncs_ns_), write);
    const int64_t took = End(sync_);
    if (const int64_t period = began / kLatencyPeriod.count(); std::exchange(latency_period_, period) != period)
      shortest_syncs_ns_ = {took, shortest_syncs_ns_[0]};
    shortest_syncs_ns_[0] = std::min(shortest_syncs_ns_[0], took);
    return status;
  }

  // The longest synced write since the last call, including one in progress.
  Duration TakeLongestSync() { return TakeLongest(sync_); }
  // The same for all large writes of a cycle, less waits for a CPU and the time that an idle disk would need.
  Duration TakeLongestLargeWrite() { return TakeLongest(large_); }

 private:
  // If a smaller write is slow, writing less would not help.
  static constexpr size_t kLargeWriteBytes = size_t{16} << 10;
  // The CPU time of a bulk command is no sign of a saturated disk.
  static constexpr int64_t kAllowanceNsPerByte = 40, kAllowanceNsMax = 250'000'000;
  static constexpr Duration kLatencyPeriod = 1500ms;

  struct Times {
    std::atomic<int64_t> began_ns{0};  // by NowOf; 0: none is in progress
    std::atomic<int64_t> longest_ns{0};
  };

  template <class Write>
  Status TimeIfLarge(size_t bytes, int64_t latency_ns, const Write& write) {
    if (bytes < kLargeWriteBytes) return write();
    const int64_t allowance = latency_ns + std::min(int64_t(bytes) * kAllowanceNsPerByte, kAllowanceNsMax);
    large_.began_ns = NowOf(large_) + allowance - cycle_write_ns_;
    Status status = write();
    cycle_write_ns_ = End(large_);
    return status;
  }
  // The clock of large writes stands still while the worker waits for a CPU, which says nothing about the disk.
  int64_t NowOf(const Times& times) const {
    const int64_t now = clock_.MonoNow().ns;
    return &times == &large_ ? now - cpu_waits_.Total().count() : now;
  }
  int64_t End(Times& times) {
    const int64_t took = NowOf(times) - times.began_ns;
    if (took > times.longest_ns) times.longest_ns = took;
    times.began_ns = 0;
    return took;
  }
  Duration TakeLongest(Times& times) {
    const int64_t began = times.began_ns;
    return Duration(std::max(times.longest_ns.exchange(0), began == 0 ? 0 : NowOf(times) - began));
  }

  runtime::Clock& clock_;
  runtime::CpuWaits cpu_waits_;
  Times sync_;
  Times large_;
  int64_t cycle_write_ns_ = 0;
  int64_t latency_period_ = 0;
  std::array<int64_t, 2> shortest_syncs_ns_{};  // in this period and the one before
};

}  // namespace orrery::kv
