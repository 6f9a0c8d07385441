// ShortageNews: tells operators that statements were refused memory (53200), or that no more connections are taken
// (53300): a condition of the node, until that was not so for a while. Used by one task.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "orrery/base/time.h"
#include "orrery/observability/health.h"
#include "orrery/sql/exec/memory_pool.h"

namespace orrery::monitoring {

class ShortageNews {
 public:
  static constexpr Duration kCalm = 30s;

  // Both outlive it.
  ShortageNews(const sql::MemoryPool& pool, observability::Health& health) : pool_(pool), health_(health) {}

  struct Connections {
    size_t count = 0;
    size_t count_max = 0;
    uint64_t refusals = 0;  // so far, for want of room: `count` may be below again when it is looked at
  };
  // To be called every second or so.
  void Look(MonoTime now, Connections connections);

 private:
  void LookAtMemory(MonoTime now);
  void LookAtConnections(MonoTime now, Connections connections);

  const sql::MemoryPool& pool_;
  observability::Health& health_;
  uint64_t refusals_ = 0;                 // seen so far
  uint64_t refusals_before_ = 0;          // those of before the condition
  std::optional<MonoTime> last_refusal_;  // while there is a condition
  uint64_t connection_refusals_ = 0;      // seen so far
  std::optional<MonoTime> last_crowd_;
};

}  // namespace orrery::monitoring
