#include "kv/store/write_admission.h"

#include <algorithm>

#include "kv/store/store_impl.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/kv/api/overload.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {
namespace {

// Renewing a lease takes three iterations of Raft loops, within the 600 ms that remain of it.
constexpr Duration kLogWriteTarget = 100ms;
constexpr Duration kAdmissionWaitMax = 8s;  // less than the timeout of a remote call
constexpr double kPauseSecondsMax = 0.05;
constexpr double kVersionOverheadBytes = 64;
constexpr double kSmallWriteBytes = 4 << 10;
constexpr double kBulkWriteBytes = 256 << 10;
constexpr double kBulkWindowBytesMin = 3 << 20;  // a small block may have a second one in flight
constexpr double kSaturatedBelow = 4 << 20;      // bytes a second
constexpr double kBulkShareMin = 0.125;

Status OverloadError(const runtime::Context& context, NodeId node, bool is_bulk) {
  RETURN_IF_ERROR(context.Check());
  return {Code::kResourceExhausted, is_bulk ? kStillQueuedState : "53000",
          "the cluster is overloaded: a write waited " + std::to_string(kAdmissionWaitMax / 1s) +
              " s for admission on node " + ToString(node)};
}

}  // namespace

WriteAdmission::Write WriteAdmission::Weigh(const BatchRequest& batch) const {
  Write write{.since = batch.header.txn ? batch.header.txn->meta.min_ts : batch.header.now};
  for (const Request& request : batch.requests) {
    const WriteSize size = WriteSizeOf(request);
    const double overhead = double(size.rows) * kVersionOverheadBytes;
    if (size.rows > 0 && KeySpanOf(request, batch.header).start >= user_data_)
      write.bytes += overhead + double(size.bytes);
    if (BlockOf(request) != nullptr) write.row_overhead += overhead;
  }
  // A small block is still part of a load or job, which a refusal would end.
  write.of = write.bytes < kBulkWriteBytes && write.row_overhead == 0 ? kClient : kBulk;
  return write;
}

WriteAdmission::Ticket::Ticket(WriteAdmission& admission, const runtime::Context& context, const BatchRequest& batch)
    : admission_(admission) {
  const Write write = admission.Weigh(batch);
  if (write.bytes == 0) return;
  if (write.bytes < kSmallWriteBytes && !admission.is_limited_.load(std::memory_order_relaxed)) {
    admission.admitted_bytes_.fetch_add(uint64_t(write.bytes), std::memory_order_relaxed);
    return;
  }
  // The ranges of a joint commit have the same voters.
  const ReplicaPtr replica = admission.store().replicas().FindByStart(SpanOf(batch.requests[0], batch.header).start);
  const NodeId node = admission.options().node;
  if (!replica || replica->lease().holder.node != node) return;  // the batch will be redirected
  if (admission.Admit(context.WithTimeout(kAdmissionWaitMax), write, *replica->descriptor(), Limits::kBurstsToo).ok()) {
    bytes_ = write.bytes;
    was_limited_ = admission.is_limited_;
    return;
  }
  if (write.of == kClient) ++admission.refused_;
  status_ = OverloadError(context, node, write.of == kBulk);
}

// A store that keeps up limits only the bytes in flight.
WriteAdmission::Ticket::~Ticket() {
  if (bytes_ == 0) return;
  const runtime::MutexLock lock(admission_.mutex_);
  Target& own = admission_.targets_[admission_.options().node];
  if (own.rate.is_limited() && was_limited_) return;
  AddTokens(own, bytes_);
  for (const Queue& queue : own.queues) {
    if (!queue.waiting.empty()) queue.waiting.begin()->second->NotifyOne();
  }
}

Status WriteAdmission::AdmitBackground(const runtime::Context& context, const RangeDescriptor& range, size_t bytes) {
  if (is_limited_) return Admit(context, {kBulk, double(bytes), deps().clock.Peek()}, range, Limits::kRatesOnly);
  admitted_bytes_ += bytes;
  return OkStatus();
}

Status WriteAdmission::Admit(const runtime::Context& context, const Write& write, const RangeDescriptor& range,
                             Limits limits) {
  const runtime::MutexLock lock(mutex_);
  absl::InlinedVector<Target*, 5> paid;
  for (auto& [node, target] : targets_) {
    const bool applies = node == options().node ? target.rate.is_limited() || limits == Limits::kBurstsToo
                                                : target.rate.is_limited() && range.FindNode(node) != nullptr;
    if (!applies) continue;
    if (Status waited = WaitLocked(context, write, target); !waited.ok()) {
      for (Target* const earlier : paid) earlier->queues.at(write.of).tokens += write.bytes;
      return waited;
    }
    paid.push_back(&target);
  }
  admitted_bytes_ += uint64_t(write.bytes);
  return OkStatus();
}

void WriteAdmission::AddTokens(Target& target, double bytes) {
  for (Queue& queue : target.queues) queue.tokens = std::min(queue.tokens + bytes, target.rate.burst_bytes());
}

Status WriteAdmission::WaitLocked(const runtime::Context& context, const Write& write, Target& target) {
  Queue& queue = target.queues.at(write.of);
  runtime::CondVar turn;
  const auto place = queue.waiting.emplace(write.since, &turn);
  Status status;
  while (status.ok()) {
    const MonoTime now = Now();
    const double rate = target.rate.bytes_per_second();
    AddTokens(target, rate * double((now - std::exchange(target.filled, now)) / 1.0s));
    const bool is_first = place == queue.waiting.begin();
    const bool has_credit = write.of == kBulk && !target.rate.is_limited();
    const double credit = has_credit ? kBulkWindowBytesMin + write.row_overhead : 0;
    if (is_first && queue.tokens + credit >= 0) break;
    target.has_queued = true;
    const runtime::ScopedWait waiting(context, runtime::WaitEvent::kReplication);
    const Duration pause(int64_t(1e9 * std::clamp(-queue.tokens / rate, 0.001, kPauseSecondsMax)));
    ++queued_;
    IgnoreError(turn.Wait(is_first ? context.WithTimeout(pause) : context, mutex_), "the loop checks for cancellation");
    --queued_;
    waited_us_ += uint64_t((Now() - now) / 1us);
    status = context.Check();
  }
  queue.waiting.erase(place);
  if (!queue.waiting.empty()) queue.waiting.begin()->second->NotifyOne();
  RETURN_IF_ERROR(status);
  queue.tokens -= write.bytes;
  // Bulk work gets what clients leave.
  if (write.of == kClient) target.queues[kBulk].tokens -= write.bytes * (1 - kBulkShareMin);
  return OkStatus();
}

void WriteAdmission::Hear(NodeId from, StorePressure pressure) {
  const bool is_high = std::max(pressure.log, pressure.backlog) >= StorePressure::kLimit;
  if (!is_high && !is_limited_.load(std::memory_order_relaxed)) return;
  const runtime::MutexLock lock(mutex_);
  Target& target = targets_[from];
  target.pressure = {std::max(target.pressure.log, pressure.log), pressure.backlog};
  target.heard = Now();
}

void WriteAdmission::Tick() {
  StorePressure own{uint32_t(store().driver().TakeLongestLargeWrite() * StorePressure::kLimit / kLogWriteTarget),
                    uint32_t(std::min(deps().engine.Backlog(), 20.0) * StorePressure::kLimit)};
  if (store().runtime().probes().Buggify("store: compaction falls behind", 100))
    own.backlog = 5 * StorePressure::kLimit;
  // A full disk receives no entries and cannot compact, so there is no point in waiting for it.
  if (store().disk_space() != storage::SpaceLevel::kEnough) own = {};
  own_pressure_ = own;
  const MonoTime now = Now();
  const runtime::MutexLock lock(mutex_);
  const Duration elapsed = std::max<Duration>(1ms, now - std::exchange(ticked_, now));
  used_ += (double(admitted_bytes_.exchange(0)) / double(elapsed / 1.0s) - used_) / 4;
  Target& self = targets_[options().node];
  self.pressure = own;
  self.heard = now;
  bool is_limited = false;
  double rate_limit = 0;
  for (auto& [node, target] : targets_) {
    if (now - target.heard > KnobTime("store.backlog_lifetime")) target.pressure = {};
    target.rate.Update({now, target.pressure, used_, std::exchange(target.has_queued, false)});
    target.pressure.log = 0;
    if (!target.rate.is_limited()) continue;
    const double rate = target.rate.bytes_per_second();
    rate_limit = std::exchange(is_limited, true) ? std::min(rate_limit, rate) : rate;
  }
  rate_limit_ = uint64_t(rate_limit);
  // A limit outlasts the slow write that caused it, and so must the figure that explains it.
  log_pressure_ = self.rate.is_limited() ? std::max(log_pressure_.load(), own.log) : own.log;
  is_limited_ = is_limited;
  store().counters().is_disk_saturated = self.rate.is_limited() && self.rate.bytes_per_second() < kSaturatedBelow;
  if (deps().on_overload) deps().on_overload(is_limited);
}

void WriteAdmission::AddMetrics(StoreMetrics& metrics) const {
  metrics.writes_queued = queued_;
  metrics.writes_refused = refused_;
  metrics.admission_wait_us = waited_us_;
  metrics.backlog_percent = own_pressure().backlog;
  metrics.log_pressure_percent = log_pressure_;
  metrics.write_rate_limit = rate_limit_;
}

}  // namespace orrery::kv
