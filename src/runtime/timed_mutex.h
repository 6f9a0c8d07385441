// TimedMutex is a RawMutex that measures every 251st of its critical sections (orrery/runtime/serial_work.h).
#pragma once

#include <cstdint>

#include "runtime/raw_mutex.h"

namespace orrery::runtime::internal {

class TimedMutex {
 public:
  void Lock() {
    raw_.Lock();
    Count();
  }
  bool TryLock() {
    if (!raw_.TryLock()) return false;
    Count();
    return true;
  }
  void Unlock(const char* name) {
    if (countdown_ == 0) [[unlikely]]
      EndSample(name);
    raw_.Unlock();
  }
  void AssertHeld() const { raw_.AssertHeld(); }

 private:
  // A prime, so that the samples cover each step of a repeating pattern.
  static constexpr uint32_t kPeriod = 251;

  void Count() {
    if (--countdown_ == 0) [[unlikely]]
      BeginSample();
  }
  void BeginSample();
  void EndSample(const char* name);

  RawMutex raw_;  // guards the rest
  uint32_t countdown_ = kPeriod;
  // The low bits of two clocks at the start of the sample.
  uint32_t began_ns_ = 0;
  uint32_t began_cpu_ns_ = 0;
  uint64_t held_ns_ = 0;
};

}  // namespace orrery::runtime::internal
