// StorePressure says how close a store is to overload (docs/design/admission.md). It travels with Raft messages.
#pragma once

#include <cstdint>

namespace orrery::kv {

struct alignas(8) StorePressure {
  static constexpr uint32_t kLimit = 100;

  uint32_t log = 0;      // the time that an iteration of the Raft loop spends on large writes
  uint32_t backlog = 0;  // Engine::Backlog
};

}  // namespace orrery::kv
