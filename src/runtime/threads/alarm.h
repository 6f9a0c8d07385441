// Alarm: where one thread sleeps until a time that others may put off without waking it (timerfd_create(2)), or until
// they ring. Thread-safe.
#pragma once

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include "orrery/base/assert.h"
#include "orrery/base/time.h"
#include "runtime/threads/fd.h"

namespace orrery::runtime::internal {

class Alarm {
 public:
  Alarm() { ORRERY_ASSERT(timer_.valid() && bell_.valid(), "the system gives a timerfd and an eventfd"); }

  // In the place of the time that was set before, be it past. `at`: of CLOCK_BOOTTIME, or infinite.
  void Set(MonoTime at) {
    constexpr int64_t kSecondNs = 1'000'000'000;
    itimerspec when{};  // zero is never
    const int64_t ns = at == MonoTime::Infinite() ? 0 : std::max<int64_t>(at.ns, 1);
    when.it_value = {.tv_sec = time_t(ns / kSecondNs), .tv_nsec = long(ns % kSecondNs)};
    const int result = ::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &when, nullptr);
    ORRERY_ASSERT(result == 0, "a timer takes any time");
  }

  // Ends the Wait that is under way, or else the next one, whatever is set meanwhile.
  void Ring() { ::eventfd_write(bell_.get(), 1); }

  // Returns at once for as long as the time that is set is past. May return for no reason.
  void Wait() {
    std::array<pollfd, 2> both = {{{bell_.get(), POLLIN, 0}, {timer_.get(), POLLIN, 0}}};
    eventfd_t rings = 0;
    if (::poll(both.data(), both.size(), -1) > 0 && both[0].revents != 0) ::eventfd_read(bell_.get(), &rings);
  }

 private:
  const OwnedFd timer_{::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK)};
  const OwnedFd bell_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
};

}  // namespace orrery::runtime::internal
