// CpuWaits reports how long one thread has been runnable without running, because the CPUs were busy or its control
// group was at its quota. Total may be called by any thread.
#pragma once

#include <atomic>

#include "orrery/base/time.h"

namespace orrery::runtime {

class CpuWaits {
 public:
  CpuWaits() = default;
  ~CpuWaits();
  CpuWaits(const CpuWaits&) = delete;
  CpuWaits& operator=(const CpuWaits&) = delete;

  // Precondition: it is called once, by a task that has a thread to itself.
  void WatchThisThread();
  // Excludes a wait in progress. Zero in simulation, and if the kernel keeps no such statistics.
  Duration Total() const;

 private:
  std::atomic<int> file_{-1};
};

}  // namespace orrery::runtime
