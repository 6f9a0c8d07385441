// StackLimit: lets recursion over something a client sent end with an error before the task's stack does. Made where
// the recursion begins; it measures from there. Not to be used from another task.
#pragma once

#include <cstddef>
#include <cstdint>

#include "orrery/base/status.h"

namespace orrery {

class StackLimit {
 public:
  // The stack of a task that runs SQL. It is address space: only the pages that were used take memory.
  static constexpr size_t kStackBytes = size_t{64} << 20;
  // The rest is for what is called at the deepest point, and for passes over the same trees that have no check.
  static constexpr size_t kBytesMax = kStackBytes / 4;

  StackLimit() : start_(Here()) {}

  // 54001 once the calls since then take more than that.
  Status Check() const {
    const uintptr_t here = Here();
    const uintptr_t used_bytes = here < start_ ? start_ - here : here - start_;
    if (used_bytes <= kBytesMax) [[likely]]
      return OkStatus();
    return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
        .WithHint("Nest expressions and subqueries less deeply.");
  }

 private:
  static uintptr_t Here() { return reinterpret_cast<uintptr_t>(__builtin_frame_address(0)); }

  uintptr_t start_;
};

}  // namespace orrery
