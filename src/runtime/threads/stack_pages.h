// Stacks are large and mostly unused. Where the kernel gives huge pages unasked, each would take 2 MiB of memory.
#pragma once

#include <pthread.h>
#include <sys/mman.h>

#include <cstddef>

namespace orrery::runtime::internal {

inline void UseSmallPages(void* lowest, size_t bytes) { (void)::madvise(lowest, bytes, MADV_NOHUGEPAGE); }

inline void UseSmallPagesForOwnStack() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return;
  void* lowest = nullptr;
  size_t bytes = 0;
  if (pthread_attr_getstack(&attributes, &lowest, &bytes) == 0) UseSmallPages(lowest, bytes);
  pthread_attr_destroy(&attributes);
}

}  // namespace orrery::runtime::internal
