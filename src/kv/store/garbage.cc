// Old versions go when no read may want them any more (I18, T25). One task for the whole store, apart from the range queues,
// which a walk over many rows would hold up.
#include <algorithm>
#include <utility>

#include "kv/store/store_impl.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

namespace {

constexpr size_t kKeysPerRequest = 512;
constexpr Duration kRequestTimeout = 30s;
// A walk pays if it removes a tenth of the versions that it reads. A range where it does not waits longer for the next one.
constexpr int64_t kPaysFrom = 10;
// After each range the task rests for four times as long as it took: a fifth of a processor at the most.
constexpr int kRest = 4;

struct Pause {  // in rounds
  uint64_t length = 0;
  uint64_t left = 0;
};

// Nothing to collect where each key has a single version, and that is no tombstone.
bool MayHoldGarbage(const AppliedStateRecord& applied) {
  return applied.estimated_at || applied.stats.version_count > applied.stats.live_count;
}

}  // namespace

void MvccGcQueue::Run(const runtime::Context& context) {
  const auto pause_max = uint64_t(options().gc_ttl / options().gc_interval);
  std::map<RangeId, Pause> pauses;
  while (Sleep(context, options().gc_interval).ok()) {
    auto before = std::exchange(pauses, {});  // ranges that are served elsewhere by now are forgotten
    for (const auto& replica : store().AllReplicas()) {
      if (store().disk_space() == storage::SpaceLevel::kExhausted) break;
      if (!replica->initialised() || !replica->OwnsLease() || !MayHoldGarbage(replica->applied_state())) continue;
      Pause& pause = pauses[replica->range()] = before[replica->range()];
      if (pause.left > 0) {
        --pause.left;
        continue;
      }
      const MonoTime start = Now();
      const int64_t versions = replica->applied_state().stats.version_count;
      const Status collected = CollectGarbage(context, replica);
      Replica::Care(*replica).NoteDamage(collected);
      if (collected.ok()) {
        const int64_t removed = versions - replica->applied_state().stats.version_count;
        pause.length = removed * kPaysFrom >= versions ? pause.length / 2 : std::min(pause.length * 2 + 1, pause_max);
        pause.left = pause.length;
      }
      const Duration rest = std::min((Now() - start) * kRest, options().gc_interval);
      if (!Sleep(context, rest).ok()) return;
    }
  }
}

StatusOr<Timestamp> MvccGcQueue::ThresholdOf(const runtime::Context& context, const RangeDescriptor& range) {
  // By the earlier of the two clocks: versions do not age faster because one of them was ahead.
  const int64_t now = std::min(deps().clock.Peek().wall_ns, store().runtime().clock().WallNowNs());
  const Timestamp usual{now - options().gc_ttl.count(), 0};
  if (!deps().kept_since) return usual;
  const auto since = deps().kept_since(context.WithTimeout(kRequestTimeout), range, usual);
  if (!since.ok()) return UnavailableError("nobody knows which versions are protected");  // no damage of this range
  return *since;
}

Status MvccGcQueue::CollectGarbage(const runtime::Context& context, const ReplicaPtr& replica) {
  const auto descriptor = replica->descriptor();
  ASSIGN_OR_RETURN(const Timestamp threshold, ThresholdOf(context, *descriptor));
  std::string from = descriptor->start;
  ++store().counters().garbage_walks;
  while (true) {
    GcRequest gc;
    gc.threshold = threshold;
    {
      const auto snapshot = deps().engine.NewSnapshot();
      ASSIGN_OR_RETURN(auto garbage, storage::MvccFindGarbage(*snapshot, from, descriptor->end, threshold, kKeysPerRequest));
      for (auto& key : garbage) gc.keys.push_back({std::move(key.key), key.ts});
    }
    // After a merge, the range may hold a table that retains more history.
    if (gc.keys.empty() || replica->descriptor()->end > descriptor->end) return OkStatus();
    const size_t count = gc.keys.size();
    from = gc.keys.back().key + '\0';
    BatchRequest batch;
    batch.header.range = replica->range();
    batch.header.generation = descriptor->generation;
    batch.requests.push_back(std::move(gc));
    const BatchResponse response = replica->Send(context.WithTimeout(kRequestTimeout), batch);
    if (response.error) return ToStatus(*response.error);
    store().counters().keys_collected += count;
    if (count < kKeysPerRequest) return OkStatus();
  }
}

}  // namespace orrery::kv
