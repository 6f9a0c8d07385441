#include "cli/usage.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace orrery::cli {

monitoring::NodeUsage ReadUsage(const std::string& store) {
  monitoring::NodeUsage usage;
  uint64_t all_pages = 0;
  uint64_t resident_pages = 0;
  if (std::ifstream sizes("/proc/self/statm"); sizes >> all_pages >> resident_pages)  // proc(5)
    usage.memory_bytes = resident_pages * uint64_t(sysconf(_SC_PAGESIZE));
  if (rusage used{}; getrusage(RUSAGE_SELF, &used) == 0) {
    usage.cpu_seconds = double(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                        double(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    usage.system_seconds = double(used.ru_stime.tv_sec) + double(used.ru_stime.tv_usec) / 1e6;
    usage.memory_bytes_peak = uint64_t(used.ru_maxrss) * 1024;
  }
  if (cpu_set_t cpus; sched_getaffinity(getpid(), sizeof cpus, &cpus) == 0) usage.cpus = CPU_COUNT(&cpus);
  double quota = 0, period = 0;
  if (std::ifstream limit("/sys/fs/cgroup/cpu.max"); limit >> quota >> period && quota < usage.cpus * period)
    usage.cpus = quota / period;
  std::error_code error;
  if (const auto disk = std::filesystem::space(store, error); !error) {
    usage.disk_free_bytes = disk.available;
    usage.disk_used_bytes = disk.capacity - disk.free;
  }
  return usage;
}

}  // namespace orrery::cli
