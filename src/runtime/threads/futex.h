// The two futex operations (futex(2)), for the mutex and the parker.
#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>

#include "orrery/base/time.h"
#include "runtime/threads/thread_errno.h"

namespace orrery::runtime::internal {

// Sleeps while *address == expected, until woken or until `deadline` of CLOCK_BOOTTIME. May return for no
// reason. True if it timed out.
inline bool FutexWait(std::atomic<uint32_t>* address, uint32_t expected, MonoTime deadline) {
  timespec left{};
  const bool finite = deadline != MonoTime::Infinite();
  if (finite) {  // a futex has no deadlines on that clock
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    const int64_t now_ns = int64_t(now.tv_sec) * 1'000'000'000 + now.tv_nsec;
    const int64_t ns = deadline.ns < now_ns ? 0 : deadline.ns - now_ns;
    left = {.tv_sec = time_t(ns / 1'000'000'000), .tv_nsec = long(ns % 1'000'000'000)};
  }
  const long rc = syscall(SYS_futex, address, FUTEX_WAIT_PRIVATE, expected, finite ? &left : nullptr, nullptr, 0);
  return rc != 0 && ThreadErrno() == ETIMEDOUT;
}

// Wakes one sleeper. Harmless on an address that is no longer in use.
inline void FutexWakeOne(std::atomic<uint32_t>* address) {
  syscall(SYS_futex, address, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
}

}  // namespace orrery::runtime::internal
