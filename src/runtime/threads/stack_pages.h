// Stacks are large and mostly unused. Where the kernel gives huge pages unasked, each would take 2 MiB of memory.
#pragma once

#include <pthread.h>
#include <sys/mman.h>

#include <array>
#include <csignal>
#include <cstddef>

namespace orrery::runtime::internal {

inline void UseSmallPages(void* lowest, size_t bytes) { ::madvise(lowest, bytes, MADV_NOHUGEPAGE); }

inline void UseSmallPagesForOwnStack() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return;
  void* lowest = nullptr;
  size_t bytes = 0;
  if (pthread_attr_getstack(&attributes, &lowest, &bytes) == 0) UseSmallPages(lowest, bytes);
  pthread_attr_destroy(&attributes);
}

// While it exists, the thread can handle the signal of a stack overflow. It belongs in the thread's first frame.
class SignalStack {
 public:
  SignalStack() {
    const stack_t stack{.ss_sp = bytes_.data(), .ss_flags = 0, .ss_size = bytes_.size()};
    sigaltstack(&stack, &before_);
  }
  ~SignalStack() { sigaltstack(&before_, nullptr); }
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  std::array<char, size_t{64} << 10> bytes_;  // not initialized, so that it takes no memory
  stack_t before_{};
};

}  // namespace orrery::runtime::internal
