#include "kv/store/garbage.h"

#include <algorithm>

#include "kv/store/write_admission.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/for_each.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {
namespace {

// A walk pays if it removes this share of what it reads.
constexpr double kPayingShare = 0.1;
// Any garbage is collected after so many times gc_ttl, which is a week by default.
constexpr double kLifetimesMax = 42;
// A worker that is not behind rests so many times as long as it has worked.
constexpr int kRest = 4;

int64_t GarbageBytes(const storage::MvccStats& stats) {
  return std::max<int64_t>(0, stats.key_bytes + stats.version_bytes - stats.live_bytes);
}

}  // namespace

void MvccGcQueue::Run(const runtime::Context& context) {
  for (MonoTime end = Now() + options().gc_interval; context.runtime().scheduler().SleepUntil(context, end).ok();) {
    const std::vector<Candidate> candidates = Rank(context);
    end = Now() + options().gc_interval;
    const auto visit = [&](const runtime::Context& task, const Candidate& candidate) {
      if (Now() < end && !task.cancelled()) Visit(task, candidate);
      return OkStatus();
    };
    const size_t workers = std::max<size_t>(1, options().cpus / 4);
    IgnoreError(runtime::ForEachInTasks(context, "collector", workers, candidates, visit), "a visit returns no error");
  }
}

std::vector<MvccGcQueue::Candidate> MvccGcQueue::Rank(const runtime::Context& context) {
  const MonoTime now = Now();
  auto before = std::exchange(progress_, {});
  std::vector<Candidate> candidates;
  int64_t garbage_bytes = 0;
  MonoTime oldest_due = now;
  StatusOr<Timestamp> threshold = Timestamp();
  for (const ReplicaPtr& replica : store().replicas().All()) {
    const AppliedStateRecord applied = replica->applied_state();
    if (!replica->initialised() || applied.stats.version_count <= applied.stats.live_count) continue;
    Progress& progress = progress_[replica->range()] = before.try_emplace(replica->range(), now).first->second;
    const MonoTime due = std::exchange(progress.due, std::nullopt).value_or(now);
    if (!replica->OwnsLease()) continue;
    garbage_bytes += GarbageBytes(applied.stats);
    if (threshold.ok()) threshold = ThresholdOf(context, *replica->descriptor());
    if (threshold.ok()) {
      const double score = Score(applied, progress, *threshold);
      if (score < 1) continue;
      candidates.push_back({replica, &progress, score});
    }
    progress.due = due;
    oldest_due = std::min(oldest_due, due);
  }
  if (!threshold.ok()) ++failures_;
  garbage_bytes_ = garbage_bytes;
  oldest_due_ns_ = oldest_due < now ? oldest_due.ns : 0;
  std::ranges::stable_sort(candidates, std::greater(), &Candidate::score);
  return candidates;
}

// Statistics do not say when versions were overwritten. This assumes an even rate since the last collection.
double MvccGcQueue::Score(const AppliedStateRecord& applied, const Progress& progress, Timestamp threshold) const {
  const int64_t collected_to = std::max(applied.gc_threshold, progress.walked).wall_ns;
  const int64_t gained = threshold.wall_ns - collected_to;
  // Where that is wrong, a range is still walked at most four times before a version has aged enough.
  const int64_t history = store().runtime().clock().WallNowNs() - threshold.wall_ns;
  if (gained <= 0 || gained < std::min(history, 6 * options().gc_ttl.count()) / 4) return 0;
  const double expired = double(gained) / double(std::max(gained, applied.write_ts_max.wall_ns - collected_to));

  const storage::MvccStats& stats = applied.stats;
  const double share = std::max(double(GarbageBytes(stats)) / double(std::max<int64_t>(1, stats.TotalBytes())),
                                1 - double(stats.live_count) / double(std::max<int64_t>(1, stats.version_count)));
  const double lifetimes = double(std::min(gained, (Now() - progress.seen).count())) / double(options().gc_ttl.count());
  return std::max(expired * share / kPayingShare * std::max(1.0, lifetimes), lifetimes / kLifetimesMax);
}

void MvccGcQueue::Visit(const runtime::Context& context, const Candidate& candidate) {
  Replica& replica = *candidate.replica;
  if (store().disk_space() == storage::SpaceLevel::kExhausted || !replica.OwnsLease()) return;
  const MonoTime start = Now();
  const StatusOr<Timestamp> collected = Collect(context, replica);
  const Status status = collected.status();
  replica.care().NoteDamage(status);
  if (status.ok()) {
    *candidate.progress = {candidate.progress->seen, *collected, std::nullopt};
  } else if (replica.OwnsLease() && !GetError<RangeKeyMismatchError>(status) && !context.cancelled()) {
    ++failures_;
    if (deps().on_gc_failure) deps().on_gc_failure(replica.range(), status);
  }
  if (oldest_due_ns_ == 0) (void)Sleep(context, std::min((Now() - start) * kRest, options().gc_interval / 4)).ok();
}

StatusOr<Timestamp> MvccGcQueue::ThresholdOf(const runtime::Context& context, const RangeDescriptor& range) {
  // By the earlier of the two clocks: versions do not age faster because one of them was ahead.
  const int64_t now = std::min(deps().clock.Peek().wall_ns, store().runtime().clock().WallNowNs());
  const Timestamp usual{now - options().gc_ttl.count(), 0};
  if (!deps().kept_since || options().planted == PlantedBug::kCollectsProtected) return usual;
  const auto since = deps().kept_since(context.WithTimeout(KnobTime("store.collection_timeout")), range, usual);
  if (!since.ok()) return UnavailableError("nobody knows which versions are protected");  // no damage of this range
  return *since;
}

StatusOr<Timestamp> MvccGcQueue::Collect(const runtime::Context& context, Replica& replica) {
  const auto descriptor = replica.descriptor();
  ASSIGN_OR_RETURN(const Timestamp threshold, ThresholdOf(context, *descriptor));
  const Timestamp found_up_to = options().planted == PlantedBug::kCollectsEarly ? deps().clock.Peek() : threshold;
  ++store().counters().garbage_walks;
  for (std::string from = descriptor->start;;) {
    ASSIGN_OR_RETURN(const auto garbage,
                     storage::MvccFindGarbage(*deps().engine.NewSnapshot(), from, descriptor->end, found_up_to,
                                              Knob("store.collected_keys_per_request")));
    for (auto next = garbage.begin(); next != garbage.end();) {
      GcRequest gc{.threshold = threshold};
      size_t bytes = 0;
      do {
        gc.keys.push_back({next->key, next->ts});
        bytes += next->bytes;
      } while (++next != garbage.end() && bytes + next->bytes <= storage::kGarbageBytesMax &&
               next->key != gc.keys.back().key);
      const size_t count = gc.keys.size();
      RETURN_IF_ERROR(admission_.AdmitBackground(context, *descriptor, bytes));
      // After a merge, the range may hold a table that retains more history.
      if (replica.descriptor()->end > descriptor->end) return Timestamp();
      BatchRequest batch;
      batch.header.range = replica.range();
      batch.header.generation = descriptor->generation;
      batch.requests.push_back(std::move(gc));
      const BatchResponse response = replica.Send(context.WithTimeout(KnobTime("store.collection_timeout")), batch);
      if (response.error) return ToStatus(*response.error);
      store().counters().keys_collected += count;
    }
    if (garbage.size() < Knob("store.collected_keys_per_request")) return threshold;
    from = garbage.back().key + '\0';
  }
}

void MvccGcQueue::AddMetrics(StoreMetrics& metrics) const {
  metrics.garbage_bytes = uint64_t(garbage_bytes_);
  metrics.garbage_failures = failures_;
  if (const int64_t due = oldest_due_ns_; due != 0)
    metrics.garbage_overdue_seconds = uint64_t((Now() - MonoTime{due}) / 1s);
}

}  // namespace orrery::kv
