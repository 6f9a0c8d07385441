// Runs a long command so that it can clean up when the user interrupts it.
#pragma once

#include <functional>

#include "orrery/runtime/runtime.h"

namespace orrery::cli {

// Calls `body` on this thread with a context that SIGINT, SIGTERM and SIGHUP cancel, and returns its exit status. The
// same signal a second time ends the process immediately.
int RunInterruptibly(const std::function<int(const runtime::Context&)>& body);

inline MonoTime NowOf(const runtime::Context& context) { return context.runtime().clock().MonoNow(); }
inline Status Pause(const runtime::Context& context, Duration duration) {
  return context.runtime().scheduler().SleepFor(context, duration);
}

}  // namespace orrery::cli
