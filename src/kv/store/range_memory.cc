#include "kv/store/range_memory.h"

#include <algorithm>

#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr size_t kIdleReplicaBytes = 12 << 10;
// A read matters only to transactions that began before it, so the need grows with the CPUs and not with the data.
constexpr size_t kReadBytesPerCpu = 8 << 20;

}  // namespace

void RangeMemory::Run(const runtime::Context& context) {
  for (Duration rest = KnobTime("store.memory_check_interval"); Sleep(context, rest).ok();) {
    const MonoTime start = Now();
    const size_t reads_before = total_.reads;
    for (const ReplicaPtr& replica : store().replicas().Awake()) Measure(*replica);
    const bool grows_fast = total_.reads > reads_before + size_t(rest / 1ms) * (8 << 10);  // 8 MiB a second
    rest = std::clamp<Duration>(
        20 * (Now() - start),
        grows_fast ? KnobTime("store.memory_check_interval_in_growth") : KnobTime("store.memory_check_interval"), 2s);
    const size_t budget = options().range_memory_bytes;
    const size_t fixed = store().replicas().Count().all * kIdleReplicaBytes;
    const LogCacheBudget& logs = store().counters().log_cache;
    const size_t left = budget - std::min(fixed + logs.bytes_max, budget / 4 * 3);
    const size_t for_reads = std::min<size_t>(left / 2, options().cpus * kReadBytesPerCpu);
    Shrink(&RequestSequencer::Bytes::reads, for_reads, {10s, 1s, 100ms, 0s}, &RequestSequencer::ForgetReadsUpTo);
    Shrink(&RequestSequencer::Bytes::transactions, left - for_reads, {2min, 5 * kAbandonedAfter},
           &RequestSequencer::ForgetTransactionsUpTo);
    bytes_ = fixed + logs.bytes + total_.reads + total_.transactions;
  }
}

void RangeMemory::Measure(Replica& replica) {
  const RequestSequencer::Bytes now = replica.sequencer().MeasureCaches();
  const RequestSequencer::Bytes before = std::exchange(measured_[replica.range()], now);
  total_.reads += now.reads - before.reads;
  total_.transactions += now.transactions - before.transactions;
}

void RangeMemory::Shrink(Part part, size_t limit, std::initializer_list<Duration> ages,
                         void (RequestSequencer::*forget)(Timestamp)) {
  if (total_.*part <= limit) return;
  std::vector<std::pair<size_t, RangeId>> largest;
  for (const auto& [range, bytes] : measured_) {
    if (bytes.*part > 0) largest.emplace_back(bytes.*part, range);
  }
  std::ranges::sort(largest, std::greater());
  for (const Duration age : ages) {
    const Timestamp ts{deps().clock.Now().wall_ns - age.count(), 0};
    for (const auto& [bytes, range] : largest) {
      if (total_.*part <= limit / 2) return;
      if (const ReplicaPtr replica = store().Find(range)) {
        (replica->sequencer().*forget)(ts);
        Measure(*replica);
      } else if (const auto removed = measured_.extract(range)) {
        total_.reads -= removed.mapped().reads;
        total_.transactions -= removed.mapped().transactions;
      }
    }
  }
}

}  // namespace orrery::kv
