#include "kv/store/closed_timestamps.h"

#include <algorithm>

#include "kv/replica/eval/eval.h"
#include "kv/replica/local_keys.h"
#include "kv/store/rest_survey.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/hlc/hybrid_clock.h"

namespace orrery::kv {
namespace {

// Writers that are older than the lag are pushed, and a round costs time for each range. So closing is eager only while
// there are stale readers; otherwise it just leaves a minority something to read.
struct ClosingPace {
  Duration lag;
  Duration interval;
  Duration interval_per_range;
};
constexpr ClosingPace kEagerClosing{400ms, 200ms, std::chrono::microseconds(200)};
constexpr ClosingPace kLazyClosing{10s, 5s, 10ms};
constexpr Duration kUsualStaleness = 900ms;  // with eager closing, nearly every replica has closed this
constexpr uint64_t kIntentsExaminedMax = 256;

Timestamp EarlierBy(Timestamp ts, Duration by) { return {ts.wall_ns - by.count(), 0}; }

bool IsPlainPastRead(const BatchRequest& batch) {
  return !batch.header.txn && !HasWrites(batch) && std::ranges::all_of(batch.requests, ReadsRows);
}

}  // namespace

void ClosedHistory::Add(const ClosedRange& closed, RaftIndex applied) {
  if (!steps_.empty() && closed.ts <= steps_.back().ts) return;
  if (steps_.size() == kStepsMax) steps_.pop_back();
  steps_.push_back(closed);
  while (steps_.size() > 1 && steps_[1].index <= applied) steps_.erase(steps_.begin());
}

Timestamp ClosedHistory::At(RaftIndex applied) const {
  Timestamp closed;
  for (const ClosedRange& step : steps_) {
    if (step.index <= applied) closed = step.ts;
  }
  return closed;
}

void ClosedTimestamps::Run(const runtime::Context& context) {
  while (!context.cancelled()) {
    const MonoTime began = Now();
    bool is_eager = false;
    bool has_readers = false;
    {
      const runtime::MutexLock lock(mutex_);
      is_eager = began < wanted_until_;
      has_readers = began < read_until_;
    }
    const ClosingPace& pace = is_eager ? kEagerClosing : kLazyClosing;
    Duration interval = pace.interval;
    if (store().HasFeature(Feature::kZones)) {
      const std::vector<ReplicaPtr> replicas = store().replicas().All();
      if (has_readers) AskPeers(replicas);
      CloseAll(context, replicas, pace.lag);
      interval = std::max(interval, pace.interval_per_range * std::ssize(replicas));
    }
    const runtime::MutexLock lock(mutex_);
    const auto is_due = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !is_eager && began < wanted_until_; };
    IgnoreError(runtime::WaitUntil(context.WithDeadline(began + interval), mutex_, wanted_, is_due),
                "the deadline begins the next round");
  }
}

void ClosedTimestamps::AskPeers(const std::vector<ReplicaPtr>& replicas) {
  std::set<NodeId> peers;
  for (const ReplicaPtr& replica : replicas) {
    const auto range = replica->descriptor();
    for (size_t i = 0; range && i < range->replicas.size(); ++i) peers.insert(range->replicas[i].node);
  }
  peers.erase(options().node);
  for (const NodeId peer : peers) store().Transmit(peer, {.has_stale_readers = true});
}

void ClosedTimestamps::CloseAll(const runtime::Context& context, const std::vector<ReplicaPtr>& replicas,
                                Duration lag) {
  std::vector<ReplicaPtr> led;
  std::ranges::copy_if(replicas, std::back_inserter(led), [](const ReplicaPtr& replica) {
    return replica->OwnsLease() && replica->descriptor()->replicas.size() > 1;
  });
  if (led.empty()) return;
  const Timestamp to = EarlierBy(deps().clock.Now(), lag);
  std::vector<ClosedRange> awake;
  std::vector<LedAtRest> quiet;
  for (size_t first = 0; first < led.size(); first += Knob("store.ranges_closed_together")) {
    const std::span portion =
        std::span(led).subspan(first, std::min(Knob("store.ranges_closed_together"), led.size() - first));
    const auto close = [to](Replica& replica, CycleOutput& out) { return replica.at_rest().Close(to, out); };
    for (LedAtRest& range : rest_survey_.EndWrites(context, {portion.begin(), portion.end()}, close)) {
      if (range.closing.quiet_term) quiet.push_back(std::move(range));
      else awake.push_back(range.closing.closed);
    }
  }
  Publish(awake);
  rest_survey_.KeepConfirmed(context.WithTimeout(KnobTime("store.closing_survey_timeout")), to, quiet);
  std::vector<ClosedRange> confirmed;
  for (const LedAtRest& range : quiet) confirmed.push_back(range.closing.closed);
  Publish(confirmed);
}

void ClosedTimestamps::Publish(const std::vector<ClosedRange>& closed) {
  std::map<NodeId, RaftMessageBatch> batches;
  for (const ClosedRange& range : closed) {
    const ReplicaPtr replica = store().Find(range.range);
    const auto descriptor = replica ? replica->descriptor() : nullptr;
    if (!descriptor) continue;
    for (const ReplicaDescriptor& member : descriptor->replicas) batches[member.node].closed.push_back(range);
  }
  for (auto& [node, batch] : batches) {
    if (node == options().node) Hear(batch);
    else store().Transmit(node, std::move(batch));
  }
}

void ClosedTimestamps::Hear(const RaftMessageBatch& batch) {
  for (const ClosedRange& closed : batch.closed) {
    const ReplicaPtr replica = store().Find(closed.range);
    if (!replica) continue;
    const RaftIndex applied = replica->applied_state().index;
    const runtime::MutexLock lock(mutex_);
    ranges_[closed.range].Add(closed, applied);
  }
  if (!batch.has_stale_readers) return;
  const runtime::MutexLock lock(mutex_);
  if (wanted_until_ <= Now()) wanted_.NotifyAll();
  wanted_until_ = std::max(wanted_until_, Now() + KnobTime("store.eager_closing_after_request"));
}

void ClosedTimestamps::Forget(RangeId range) {
  const runtime::MutexLock lock(mutex_);
  ranges_.erase(range);
}

void ClosedTimestamps::NoteReader() {
  const MonoTime now = Now();
  const runtime::MutexLock lock(mutex_);
  if (read_until_ <= now) {
    read_since_ = now;
    wanted_.NotifyAll();
  }
  wanted_until_ = read_until_ = now + KnobTime("store.eager_closing_after_read");
}

Timestamp ClosedTimestamps::ClosedAt(RangeId range, RaftIndex applied) const {
  if (options().planted == PlantedBug::kFollowerBehind) applied = RaftIndex(~uint64_t{0});
  const runtime::MutexLock lock(mutex_);
  const auto found = ranges_.find(range);
  return found == ranges_.end() ? Timestamp() : found->second.At(applied);
}

bool ClosedTimestamps::Read(Replica& replica, const BatchRequest& batch, BatchResponse& response) {
  if (!IsPlainPastRead(batch) || MustBeReplaced(replica.fitness().own())) return false;
  const bool is_recent = batch.header.ts > EarlierBy(deps().clock.Peek(), kLazyClosing.lag + kLazyClosing.interval);
  if (is_recent && !replica.OwnsLease()) NoteReader();
  if (!Evaluate(batch, response).ok()) return false;  // the leaseholder handles intents and reports errors
  reads_served_.fetch_add(1, std::memory_order_relaxed);
  return true;
}

// R14. The replica's state and its rows come from one engine snapshot, so no latch is needed against splits, garbage
// collection or the replica's removal.
Status ClosedTimestamps::Evaluate(const BatchRequest& batch, BatchResponse& response) const {
  constexpr auto kState = storage::ColumnFamily::kState;
  const RangeId id = batch.header.range;
  const auto snapshot = deps().engine.NewSnapshot();
  const auto range = std::make_shared<RangeDescriptor>();
  AppliedStateRecord applied;
  RETURN_IF_ERROR(ReadRecord(*snapshot, kState, local_keys::Descriptor(id), *range).status());
  RETURN_IF_ERROR(ReadRecord(*snapshot, kState, local_keys::AppliedState(id), applied).status());
  ASSIGN_OR_RETURN(const auto installing, snapshot->Get(kState, local_keys::InstallMarker(id)));
  const bool is_hint = batch.header.wait == WaitPolicy::kReadCommitted && batch.header.ts.IsZero();  // a range lookup
  const Timestamp ts = is_hint ? applied.write_ts_max : batch.header.ts;
  const auto is_here = [&](const Request& request) { return range->ContainsSpan(SpanOf(request, batch.header)); };
  if (installing || applied.freeze || !std::ranges::all_of(batch.requests, is_here) ||
      (!is_hint && (ts > ClosedAt(id, applied.index) || ts <= applied.gc_threshold || ts < applied.erased_at))) {
    return UnavailableError("not closed");
  }
  const eval::RangeView view{.range = range, .scan_bytes_max = options().scan_bytes_max};
  storage::OverlayBatch overlay(*snapshot);
  eval::Evaluation evaluation{view, batch.header, overlay, *snapshot, ts};
  size_t failed = 0;
  RETURN_IF_ERROR(eval::EvaluateBatch(evaluation, batch, failed));
  response.responses = std::move(evaluation.responses);
  response.ts = ts;
  response.now = deps().clock.Peek();
  if (batch.header.generation < range->generation) response.descriptors.push_back(*range);
  return OkStatus();
}

std::shared_ptr<const std::vector<Timestamp>> ClosedTimestamps::ListServable() {
  {
    const runtime::MutexLock lock(mutex_);
    if (servable_ && Now() < servable_until_) return servable_;
    const Duration cost = kEagerClosing.interval_per_range * std::ssize(ranges_) / 4;
    servable_until_ = Now() + std::max(KnobTime("store.servable_time_refresh"), cost);
  }
  auto servable = std::make_shared<std::vector<Timestamp>>();
  const Timestamp stalled = EarlierBy(deps().clock.Now(), kUsualStaleness + kEagerClosing.lag);
  for (const ReplicaPtr& replica : store().replicas().All()) {
    const auto range = replica->descriptor();
    const ReplicaDescriptor* const own = range ? range->FindReplica(replica->id()) : nullptr;
    if (!own || !own->is_settled() || range->end <= kTableDataStart) continue;
    const AppliedStateRecord applied = replica->applied_state();
    const Timestamp closed = range->replicas.size() == 1 ? Timestamp::Max() : ClosedAt(range->range, applied.index);
    servable->push_back(closed);
    if (closed > stalled || !applied.MayHaveLocks()) continue;
    // Without a leaseholder, intents are not resolved, and only reads below them succeed.
    const auto locks = storage::MvccScanLocks(deps().engine, range->start, range->end, kIntentsExaminedMax);
    for (size_t i = 0; locks.ok() && i < locks->size(); ++i) {
      const storage::LockConflict& lock = (*locks)[i];
      const bool is_intent = lock.strength == LockStrength::kIntent || lock.strength == LockStrength::kNoKeyIntent;
      if (is_intent && lock.txn.write_ts <= closed) servable->push_back(lock.txn.write_ts.Prev());
    }
  }
  std::ranges::sort(*servable);
  const runtime::MutexLock lock(mutex_);
  return servable_ = std::move(servable);
}

Timestamp ClosedTimestamps::Choose(const runtime::Context& context, Timestamp oldest) {
  NoteReader();
  for (;;) {
    const auto servable = ListServable();
    const Timestamp now = deps().clock.Now();
    const Timestamp usual = EarlierBy(now, kUsualStaleness);
    const auto found = std::ranges::lower_bound(*servable, oldest);
    if (found == servable->end()) return std::max(oldest, usual);
    if (*found >= usual) return std::max(oldest, std::min(*found, now));
    {
      const runtime::MutexLock lock(mutex_);
      if (Now() - read_since_ >= KnobTime("store.first_stale_read_wait")) return *found;
    }
    if (!Sleep(context, KnobTime("store.servable_time_refresh")).ok()) return *found;
  }
}

}  // namespace orrery::kv
