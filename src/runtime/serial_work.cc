#include "orrery/runtime/serial_work.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <map>
#include <string_view>
#include <utility>

#include "runtime/timed_mutex.h"

namespace orrery::runtime {
namespace {

constexpr uint64_t kStagePeriod = 13;
// A longer section may have been preempted. The thread's clock then decides, which is too slow to read for short ones.
constexpr uint32_t kUninterruptedNs = 5'000;

struct SerialTotals {
  std::atomic<const char*> name{nullptr};
  std::atomic<uint64_t> busiest_ns{0};
};

// A hash table by the address of the name, with several slots for each name in the program.
std::array<SerialTotals, 1021> serial_totals;

int64_t ReadClockNs(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

void AddSerialWork(const char* name, uint64_t instance_ns) {
  for (size_t i = 0; i < serial_totals.size(); ++i) {
    SerialTotals& totals = serial_totals[(reinterpret_cast<uintptr_t>(name) + i) % serial_totals.size()];
    const char* found = totals.name.load();
    if (found == nullptr && totals.name.compare_exchange_strong(found, name)) found = name;
    if (found != name) continue;
    for (uint64_t busiest = totals.busiest_ns; busiest < instance_ns;) {
      if (totals.busiest_ns.compare_exchange_weak(busiest, instance_ns)) break;
    }
    return;
  }
}

}  // namespace

std::vector<SerialWork> ReadSerialWork() {
  std::map<std::string_view, SerialWork> by_name;
  for (const SerialTotals& totals : serial_totals) {
    const char* const name = totals.name;
    if (name == nullptr) continue;
    SerialWork& work = by_name[name];
    work.name = name;
    work.time = std::max(work.time, Duration(totals.busiest_ns));
  }
  std::vector<SerialWork> all;
  for (auto& [name, work] : by_name) all.push_back(std::move(work));
  return all;
}

SerialStage::Pass::Pass(SerialStage& stage) : stage_(stage) {
  if (++stage.passes_ % kStagePeriod == 0) began_ns_ = ReadClockNs(CLOCK_THREAD_CPUTIME_ID);
}

SerialStage::Pass::~Pass() {
  if (began_ns_ < 0) return;
  const uint64_t time_ns = uint64_t(ReadClockNs(CLOCK_THREAD_CPUTIME_ID) - began_ns_) * kStagePeriod;
  AddSerialWork(stage_.name_, stage_.time_ns_ += time_ns);
}

void internal::TimedMutex::BeginSample() {
  began_cpu_ns_ = uint32_t(ReadClockNs(CLOCK_THREAD_CPUTIME_ID));
  began_ns_ = uint32_t(ReadClockNs(CLOCK_MONOTONIC));
}

void internal::TimedMutex::EndSample(const char* name) {
  uint32_t took_ns = uint32_t(ReadClockNs(CLOCK_MONOTONIC)) - began_ns_;
  if (took_ns > kUninterruptedNs)
    took_ns = std::min(took_ns, uint32_t(ReadClockNs(CLOCK_THREAD_CPUTIME_ID)) - began_cpu_ns_);
  AddSerialWork(name, held_ns_ += uint64_t{took_ns} * kPeriod);
  countdown_ = kPeriod;
}

}  // namespace orrery::runtime
