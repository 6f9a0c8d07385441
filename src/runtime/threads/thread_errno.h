// errno for code that runs on fibers.
#pragma once

#include <cerrno>

namespace orrery::runtime::internal {

// Never inlined: errno belongs to the thread, and a compiler may keep its address over a wait, after which a fiber's
// thread is another one. Whether a wait is near depends on what the compiler inlines, so all such code asks here.
[[gnu::noinline, gnu::pure]] inline int ThreadErrno() noexcept { return errno; }

}  // namespace orrery::runtime::internal
