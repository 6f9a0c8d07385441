#include "kv/replica/requests/standing_leases.h"

#include <memory>
#include <string>
#include <utility>

#include "kv/replica/eval/eval.h"
#include "kv/replica/own_requests.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {
namespace {

constexpr size_t kExcludedSpansMax = 64;  // in one message; more become one span that covers them
constexpr size_t kExclusionsMax = 1024;   // at a holder; more end its leases
constexpr size_t kHeldLeasesMax = 8;

// Collects the keys of a range that are being written.
class ExcludedSpans {
 public:
  explicit ExcludedSpans(const RangeDescriptor& range) : range_(range.start, range.end) {}

  void Add(const SpanRef& keys) {
    if (!keys.Overlaps(range_)) return;  // the latch of a transaction record
    Span span{std::string(keys.start), keys.is_point() ? std::string(keys.start) + '\0' : std::string(keys.end)};
    if (!is_joined_ && spans_.size() < kExcludedSpansMax) return spans_.push_back(std::move(span));
    for (const Span& other : spans_) span = {std::min(span.start, other.start), std::max(span.end, other.end)};
    spans_ = {std::move(span)};
    is_joined_ = true;
  }
  std::vector<Span> Take() { return std::move(spans_); }

 private:
  const SpanRef range_;
  std::vector<Span> spans_;
  bool is_joined_ = false;
};

// A read with LockDurability::kConfirmed stands for the lock of a foreign key check, and must not pass its rivals.
Status CheckMayRefer(const storage::Reader& reader, const BatchRequest& batch, const TxnMeta* txn) {
  for (const Request& request : batch.requests) {
    const auto* const get = std::get_if<GetRequest>(&request);
    if (get != nullptr && get->durability == LockDurability::kConfirmed)
      RETURN_IF_ERROR(storage::MvccCheckForConflicts(reader, get->key, txn, LockStrength::kKeyShared));
  }
  return OkStatus();
}

Timestamp LaterBy(Timestamp ts, Duration by) { return {ts.wall_ns + by.count(), 0}; }

}  // namespace

// ---- The leaseholder's side.

std::optional<ReadLoan> StandingLeases::Grant(const StateLock& lock, NodeId holder, const LeaseState& range_lease) {
  const MonoTime now = host_.mono_clock().MonoNow();
  const MonoTime until = std::min(now + kStandingLeaseMax, range_lease.valid_until());
  if (until <= now) return std::nullopt;
  const Timestamp last = LaterBy({host_.clock().PhysicalNowNs(), 0}, until - now + kStandingMargin);
  const Timestamp read_max{std::min(last.wall_ns, range_lease.promised_ns() - 1), 0};
  if (read_max.wall_ns <= 0) return std::nullopt;
  ExcludedSpans excluded(*lock->descriptor);
  sequencer_.concurrency(lock).VisitWriteLatches([&](const LatchSpan& latch) {
    if (latch.use != WriteUse::kResolve) excluded.Add(latch.span);
  });
  holders_(lock)[holder].Extend({until, read_max});
  host_.counters().loans_made.fetch_add(1, std::memory_order_relaxed);
  return ReadLoan{.lease = lock->lease.sequence,
                  .applied = lock->applied.index,
                  .read_max = read_max,
                  .duration_ns = uint64_t((until - now).count()),
                  .generation = lock->descriptor->generation,
                  .excluded = excluded.Take()};
}

LeaseBound StandingLeases::granted(const StateLock& lock) const {
  LeaseBound all;
  for (const auto& [node, bound] : holders_(lock)) all.Extend(bound);
  return all;
}

void StandingLeases::ForgetEnded(const StateLock& lock) {
  const MonoTime now = host_.mono_clock().MonoNow();
  auto& holders = holders_(lock);
  for (auto holder = holders.begin(); holder != holders.end();) {
    const LeaseBound bound = holder->second;
    if (bound.until > now || bound.read_max > host_.clock().Peek()) {
      ++holder;
      continue;
    }
    sequencer_.reads(lock).AddRead(SpanRef(lock->descriptor->start, lock->descriptor->end), bound.read_max, {});
    holder = holders.erase(holder);
  }
}

// Leases that are granted meanwhile list the write's latches, so the holders of this moment are all that matter.
Status StandingLeases::Exclude(const runtime::Context& context, const PendingRequest& write) {
  if (Planted(host_, PlantedBug::kStaleGlobalReads)) return OkStatus();
  std::vector<std::pair<NodeId, LeaseBound>> holders;
  std::vector<Span> spans;
  {
    const StateLock lock(state_);
    if (!lock->descriptor) return OkStatus();
    ForgetEnded(lock);
    holders.assign(holders_(lock).begin(), holders_(lock).end());
    ExcludedSpans excluded(*lock->descriptor);
    // A resolution needs no exclusion, because a holder that meets an intent does not serve the read.
    for (const LatchSpan& latch : write.spec().latches) {
      if (latch.MayChangeValues() && latch.use != WriteUse::kResolve) excluded.Add(latch.span);
    }
    for (const LockSpan& locked : write.spec().locks) {  // FOR UPDATE keeps new references out
      if (locked.strength == LockStrength::kExclusive) excluded.Add(locked.span);
    }
    spans = excluded.Take();
  }
  if (holders.empty() || spans.empty()) return OkStatus();
  std::vector<Timestamp> reads(holders.size());
  runtime::TaskGroup calls(context, "exclude keys");
  for (size_t i = 0; i < holders.size(); ++i) {
    calls.Spawn({.name = "exclude keys"}, [&, i](const runtime::Context& task) -> Status {
      ASSIGN_OR_RETURN(reads[i], ExcludeAt(task, holders[i].first, holders[i].second, spans));
      return OkStatus();
    });
  }
  RETURN_IF_ERROR(calls.Join());
  // Advancing the clock instead would advance those of all nodes, and their commits would miss the margin (T48).
  const Timestamp read_max = std::ranges::max(reads);
  const Duration ahead(read_max.wall_ns - host_.clock().PhysicalNowNs());
  if (ahead > Duration(0)) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, ahead));
  host_.clock().Forward(read_max);
  const StateLock lock(state_);
  for (const Span& span : spans) sequencer_.reads(lock).AddRead(SpanRef(span), read_max, {});
  return OkStatus();
}

// Returns the highest timestamp up to which the holder's readers rely on the keys.
StatusOr<Timestamp> StandingLeases::ExcludeAt(const runtime::Context& context, NodeId holder, const LeaseBound& bound,
                                              const std::vector<Span>& spans) {
  host_.counters().loans_recalled.fetch_add(1, std::memory_order_relaxed);
  if (holder == host_.node()) {
    NoteExcluded(spans);
    return std::min(LaterBy(host_.clock().Now(), kStandingMargin), bound.read_max);
  }
  BatchRequest recall{OwnHeader(host_), {RecallLoanRequest{spans}}};
  recall.header.range = state_.range();
  const BatchResponse response = host_.Call(context.WithDeadline(bound.until), holder, recall);
  if (!response.error && !response.now.IsZero())
    return std::min(LaterBy(response.now, kStandingMargin), bound.read_max);
  ORRERY_PROBE(context.runtime(), "replica: a write waits for a standing lease to end");
  host_.counters().loans_waited_out.fetch_add(1, std::memory_order_relaxed);
  RETURN_IF_ERROR(context.runtime().scheduler().SleepUntil(context, bound.until));
  return bound.read_max;
}

// ---- The holder's side.

void StandingLeases::Accept(const ReadLoan& loan, MonoTime asked_at) {
  const MonoTime until = asked_at + std::min(Duration(int64_t(loan.duration_ns)), kStandingLeaseMax);
  const StateLock lock(state_);
  if (asked_at <= std::max(created_, overflowed_(lock))) return;
  held_(lock).push_front({loan, asked_at, until});
  if (held_(lock).size() > kHeldLeasesMax) held_(lock).pop_back();
}

void StandingLeases::NoteExcluded(const std::vector<Span>& spans) {
  const StateLock lock(state_);
  const MonoTime now = host_.mono_clock().MonoNow();
  auto& exclusions = exclusions_(lock);
  while (!exclusions.empty() && exclusions.front().received_at + kStandingLeaseMax < now) exclusions.pop_front();
  for (const Span& span : spans) exclusions.push_back({span, now});
  if (exclusions.size() <= kExclusionsMax) return;
  exclusions.clear();
  held_(lock).clear();
  overflowed_(lock) = now;
}

bool StandingLeases::MayRead(const StateLock& lock, const BatchRequest& batch, Timestamp ts, RaftIndex applied) const {
  if (lock->retired || lock->rows_in_flux || !lock->descriptor || lock->applied.freeze ||
      ts <= lock->applied.gc_threshold || MustBeReplaced(fitness_.own()))
    return false;
  const auto is_here = [&](const Request& request) { return Contains(*lock->descriptor, request, batch.header); };
  if (!std::ranges::all_of(batch.requests, is_here)) return false;  // R1
  const auto is_read = [&](const Span& excluded) {
    return std::ranges::any_of(batch.requests, [&](const Request& request) {
      const KeySpan keys = KeySpanOf(request, batch.header);
      return SpanRef(keys.start, keys.end).Overlaps(excluded);
    });
  };
  const MonoTime now = host_.mono_clock().MonoNow();
  return std::ranges::any_of(held_(lock), [&](const Held& held) {
    const ReadLoan& loan = held.loan;
    const auto excludes = [&](const Exclusion& one) { return one.received_at >= held.asked_at && is_read(one.span); };
    return now < held.until && LaterBy(ts, kStandingMargin) <= loan.read_max && loan.lease == lock->lease.sequence &&
           loan.applied <= applied && loan.generation == lock->descriptor->generation &&
           std::ranges::none_of(loan.excluded, is_read) && std::ranges::none_of(exclusions_(lock), excludes);
  });
}

// The clock passes the timestamp before the lease is checked, so the reading that an exclusion returns is above it. No
// latch orders the read against commands that are being applied, so it uses an engine snapshot.
bool StandingLeases::Read(const BatchRequest& batch, BatchResponse& response) {
  const BatchHeader& header = batch.header;
  const Timestamp named = header.txn ? header.txn->read_ts : header.ts;
  if (!IsUnlockedRead(batch) || !host_.clock().Update(std::max(header.now, named)).ok()) return false;
  const Timestamp ts = named.IsZero() ? host_.clock().Now() : named;
  eval::RangeView view{.scan_bytes_max = host_.limits().scan_bytes_max};
  RaftIndex applied;  // the snapshot has at least this
  {
    const StateLock lock(state_);
    applied = lock->applied.index;
    if (!MayRead(lock, batch, ts, applied)) return false;
    view.range = lock->descriptor;
    view.gc_threshold = lock->applied.gc_threshold;
  }
  const auto snapshot = host_.engine().NewSnapshot();
  storage::OverlayBatch overlay(*snapshot);
  eval::Evaluation evaluation{view, header, overlay, *snapshot, ts};
  TxnMeta txn = header.txn ? header.txn->meta : TxnMeta();
  if (header.txn) evaluation.txn = &txn;
  if (named.IsZero()) evaluation.uncertainty_limit = host_.clock().UncertaintyLimit(ts);
  size_t failed = 0;
  Status status = CheckMayRefer(*snapshot, batch, evaluation.txn);
  if (status.ok()) status = eval::EvaluateBatch(evaluation, batch, failed);
  if (!status.ok()) {
    IgnoreError(status, "the leaseholder handles intents and uncertain values, and reports errors");
    return false;
  }
  {
    const StateLock lock(state_);
    if (!MayRead(lock, batch, ts, applied)) return false;
  }
  response.responses = std::move(evaluation.responses);
  response.ts = ts;
  response.now = host_.clock().Peek();
  if (header.generation < view.range->generation) response.descriptors.push_back(*view.range);
  return true;
}

}  // namespace orrery::kv
