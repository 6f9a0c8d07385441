// The state of a store's LSM tree, for metrics only: no decision may depend on it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace orrery::storage {

class Engine;

struct LsmStatistics {
  static constexpr size_t kLevelCount = 7;
  std::array<uint64_t, kLevelCount> level_bytes{};
  std::array<uint64_t, kLevelCount> level_files{};
  uint64_t compaction_debt_bytes = 0;
  uint64_t memtable_bytes = 0;
  uint64_t block_cache_bytes = 0;
  uint64_t block_cache_hits = 0;
  uint64_t block_cache_misses = 0;
  uint64_t stall_us = 0;
  uint64_t syncs = 0;
  uint64_t sync_us = 0;
};

// All zeros unless OpenStore returned the engine. Thread-safe while the engine is open.
LsmStatistics ReadLsmStatistics(Engine& engine);

}  // namespace orrery::storage
