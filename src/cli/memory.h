// What memory a node may use, and for what.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace orrery::cli {

// In bytes: the machine's, or less where a control group limits this process, as containers and systemd's MemoryMax do
// (https://docs.kernel.org/admin-guide/cgroup-v2.html, "memory.max"; version 1: memory.limit_in_bytes). 0 if nothing says.
// `root`: where /proc and /sys are.
uint64_t UsableMemoryBytes(const std::filesystem::path& root = "/");
// The CPU quota of the control groups ("cpu.max"), rounded up to whole CPUs; nothing if there is none.
std::optional<uint64_t> CpuQuota(const std::filesystem::path& root = "/");

// In bytes, the whole size of the disk on which the folder is, or would be made. 0 if nothing says.
uint64_t DiskBytes(const std::filesystem::path& folder);

// In MiB. Unset: as the rest allows.
struct MemoryWishes {
  std::optional<uint64_t> all;            // of the process; else three quarters of what is usable
  std::optional<uint64_t> block_cache;    // else an eighth of `all` if the rest allows, and at least 64
  std::optional<uint64_t> version_cache;  // else a sixth of `all`, or less where the block cache has most of it
  std::optional<uint64_t> column_cache = {};  // else a quarter of what is left beyond kStatementBytesMin
};

// In bytes; together with a sixteenth for what nobody counts they are `all`.
struct MemoryShares {
  uint64_t all = 0;
  uint64_t block_cache = 0;
  uint64_t version_cache = 0;
  uint64_t column_cache = 0;
  uint64_t memtables = 0;
  uint64_t ranges = 0;      // replicas with their caches
  uint64_t statements = 0;  // of all sessions together
};

// Nothing if the wishes leave less than kStatementBytesMin to statements. `usable`: UsableMemoryBytes(). `disk`:
// DiskBytes() of the store, whose log grows with the memtables.
inline constexpr uint64_t kStatementBytesMin = uint64_t{32} << 20;
std::optional<MemoryShares> ShareMemory(uint64_t usable, const MemoryWishes& wishes, uint64_t disk = 0);

}  // namespace orrery::cli
