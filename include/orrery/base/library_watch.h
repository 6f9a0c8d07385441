// LibraryWatch makes the loops of a shared C library interruptible, although they report no work (work_limits.h).
//
// While it exists, a timer of the thread's CPU time sends signals. The handler checks the running computation, and may
// unwind the stack, if both of these hold:
//
// * The interrupted instruction belongs to the library itself, so that neither libc nor the allocator is in use.
// * The library has allocated and freed nothing since the previous signal. The watched libraries lock their mutexes
//   only directly after that, for a few instructions.
//
// It must be a local variable, and the task must not wait meanwhile. Without WorkLimits it does nothing.
#pragma once

#include <atomic>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string_view>

namespace orrery {

// The addresses of a library's instructions.
struct LibraryCode {
  uintptr_t start = 0, end = 0;
};
// `name` is the beginning of the file's name. The result is empty if no such library is loaded.
LibraryCode FindLibraryCode(std::string_view name);

class LibraryWatch {
 public:
  explicit LibraryWatch(LibraryCode code);
  ~LibraryWatch();
  LibraryWatch(const LibraryWatch&) = delete;
  LibraryWatch& operator=(const LibraryWatch&) = delete;

  // May unwind the stack.
  void OnAllocate(size_t bytes);
  void OnFree() { is_in_loop_.store(false, std::memory_order_relaxed); }
  // If so, the library's objects may be inconsistent.
  bool has_unwound() const { return has_unwound_.load(std::memory_order_relaxed); }

 private:
  static void OnSignal(int signal, siginfo_t* info, void* context);
  void Check(size_t bytes);

  const LibraryCode code_;
  std::optional<timer_t> timer_;
  std::atomic<bool> is_in_loop_ = false;  // nothing was allocated or freed since the last signal
  std::atomic<bool> is_check_due_ = false;
  std::atomic<bool> has_unwound_ = false;
};

}  // namespace orrery
