#include "cli/memory.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <string>

namespace orrery::cli {
namespace {

constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();
constexpr uint64_t kMib = uint64_t{1} << 20;

// The lowest limit from the group to the root of its hierarchy. Groups around a container have no file that it could see.
uint64_t LimitOfGroup(const std::filesystem::path& hierarchy, std::filesystem::path group, const char* file) {
  uint64_t limit = kNoLimit;
  for (;;) {
    uint64_t bytes = 0;  // "max" is no number
    if (std::ifstream in(hierarchy / group.relative_path() / file); in >> bytes) limit = std::min(limit, bytes);
    if (!group.has_relative_path()) return limit;
    group = group.parent_path();
  }
}

// What memtables get beyond the 128 MiB of a small node (docs/design/storage.md, "RocksDB's settings"). `left`: what
// statements would have without that, most of which stays theirs.
uint64_t MoreForMemtables(const MemoryShares& shares, uint64_t disk, uint64_t left) {
  constexpr uint64_t kBytesMax = 512 * kMib;  // a start reads them from the log again
  const uint64_t wanted = std::min({kBytesMax, shares.all / 32, disk / 64});
  return std::min(wanted - std::min(wanted, shares.memtables), (left - std::min(left, kStatementBytesMin)) / 16);
}

}  // namespace

uint64_t DiskBytes(const std::filesystem::path& folder) {
  std::error_code error;
  for (auto path = std::filesystem::absolute(folder, error);; path = path.parent_path()) {
    const auto disk = std::filesystem::space(path, error);
    if (!error) return disk.capacity;
    if (!path.has_relative_path()) return 0;
  }
}

uint64_t UsableMemoryBytes(const std::filesystem::path& root) {
  uint64_t bytes = kNoLimit;
  const long pages = sysconf(_SC_PHYS_PAGES);
  const long page_bytes = sysconf(_SC_PAGESIZE);
  if (pages > 0 && page_bytes > 0) bytes = uint64_t(pages) * uint64_t(page_bytes);
  std::ifstream groups(root / "proc/self/cgroup");  // lines of "number:controllers:path"; version 2 has number 0 and names none
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = first == std::string::npos ? first : line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::filesystem::path group = line.substr(second + 1);
    const std::filesystem::path mounted = root / "sys/fs/cgroup";
    if (controllers == ",,") {  // above memory.high, the kernel throttles the process
      bytes =
          std::min({bytes, LimitOfGroup(mounted, group, "memory.max"), LimitOfGroup(mounted, group, "memory.high")});
    }
    if (controllers.find(",memory,") != std::string::npos) {
      bytes = std::min(bytes, LimitOfGroup(mounted / "memory", group, "memory.limit_in_bytes"));
    }
  }
  return bytes == kNoLimit ? 0 : bytes;
}

std::optional<uint64_t> CpuQuota(const std::filesystem::path& root) {
  std::optional<uint64_t> cpus;
  std::ifstream groups(root / "proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const bool is_version_1 = controllers.find(",cpu,") != std::string::npos;
    if (!is_version_1 && controllers != ",,") continue;
    std::filesystem::path group = root / (is_version_1 ? "sys/fs/cgroup/cpu" : "sys/fs/cgroup");
    for (const std::filesystem::path& name : std::filesystem::path(line.substr(second + 1))) {
      group /= name.relative_path();
      int64_t quota = 0, period = 0;
      if (is_version_1) {
        std::ifstream(group / "cpu.cfs_quota_us") >> quota;
        std::ifstream(group / "cpu.cfs_period_us") >> period;
      } else {
        std::ifstream(group / "cpu.max") >> quota >> period;
      }
      if (quota > 0 && period > 0) cpus = std::min(cpus.value_or(kNoLimit), uint64_t((quota + period - 1) / period));
    }
  }
  return cpus;
}

std::optional<MemoryShares> ShareMemory(uint64_t usable, const MemoryWishes& wishes, uint64_t disk) {
  constexpr uint64_t kUnknown = 4096 * kMib;  // a machine that does not say what it has
  MemoryShares shares;
  shares.all = wishes.all ? *wishes.all * kMib : (usable == 0 ? kUnknown : usable) / 4 * 3;
  shares.block_cache = wishes.block_cache.value_or(64) * kMib;
  shares.ranges = shares.all / 16;
  shares.memtables = std::min(128 * kMib, shares.all / 8);
  const uint64_t spare = shares.all - std::min(shares.all, shares.block_cache + shares.memtables + shares.all / 8);
  // Beside a very large block cache it does not take what statements need.
  const uint64_t usual_cache = std::min(shares.all / 6, std::max(512 * kMib, spare / 4));
  shares.version_cache = wishes.version_cache ? *wishes.version_cache * kMib : usual_cache;
  const uint64_t left = spare - std::min(spare, shares.version_cache);
  // Who asks for no limit gets a node that starts, however small the machine.
  if (wishes.all && left < kStatementBytesMin) return std::nullopt;
  const uint64_t more = MoreForMemtables(shares, disk, left);
  shares.memtables += more;
  shares.statements = std::max(left - more, kStatementBytesMin);
  const uint64_t beyond_min = shares.statements - kStatementBytesMin;
  if (wishes.column_cache > beyond_min / kMib) return std::nullopt;
  shares.column_cache = wishes.column_cache ? *wishes.column_cache * kMib : beyond_min / 4;
  shares.statements -= shares.column_cache;
  if (!wishes.block_cache && shares.all / 8 > shares.block_cache) {
    const uint64_t added = std::min(shares.all / 8 - shares.block_cache, (shares.statements - kStatementBytesMin) / 3);
    shares.block_cache += added;
    shares.statements -= added;
  }
  return shares;
}

}  // namespace orrery::cli
