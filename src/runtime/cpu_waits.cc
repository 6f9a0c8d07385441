#include "orrery/runtime/cpu_waits.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>

#include "orrery/runtime/runtime.h"

namespace orrery::runtime {

CpuWaits::~CpuWaits() {
  if (file_ >= 0) ::close(file_);
}

void CpuWaits::WatchThisThread() {
  if (ProcessMode() == Mode::kThreads) file_ = ::open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
}

// The file has the nanoseconds on a CPU, the nanoseconds in a run queue, and the number of time slices.
Duration CpuWaits::Total() const {
  std::array<char, 80> text{};
  if (file_ < 0 || ::pread(file_, text.data(), text.size() - 1, 0) <= 0) return Duration(0);
  const char* const second = std::strchr(text.data(), ' ');
  return Duration(second == nullptr ? 0 : std::strtoll(second, nullptr, 10));
}

}  // namespace orrery::runtime
