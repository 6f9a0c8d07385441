#include "kv/replica/raft_driver.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

// The answer to more would not come much sooner, and who has written much plans by the statistics that come with it.
constexpr size_t kAnsweredAheadBytesMax = 64 * 1024;
// If a smaller write is slow, writing less would not help.
constexpr size_t kLargeWriteBytes = 16 * 1024;
// The CPU time of a bulk command is no sign of a saturated disk.
constexpr int64_t kAllowanceNsPerByte = 40, kAllowanceNsMax = 250'000'000;
constexpr Duration kLatencyPeriod = 1500ms;

// Who waits for a split or the like is told when all that follows from it is there.
bool MayAnswerAhead(const CycleOutput& out) {
  const size_t bytes = out.effects.bytes().size();
  return bytes > 0 && bytes <= kAnsweredAheadBytesMax && out.loads.empty() && out.after.empty();
}

}  // namespace

void RaftDriver::Enqueue(std::shared_ptr<DrivenRange> range) {
  MutexLock lock(mutex_);
  EnqueueLocked(std::move(range));
}

void RaftDriver::EnqueueLocked(std::shared_ptr<DrivenRange> range) {
  if (std::exchange(range->enqueued_, true)) return;
  ready_.push_back(std::move(range));
}

void RaftDriver::SubmitTogether(std::vector<Part> parts) {
  MutexLock lock(mutex_);
  for (const Part& part : parts) EnqueueLocked(part.range);
  together_.push_back(std::move(parts));
}

void RaftDriver::DriveOnce() {
  ORRERY_ASSERT(!driving_, "one task drives: it owns the raft state of all ranges");
  driving_ = true;
  auto ranges = std::move(ready_);
  ready_.clear();
  const Together together = std::exchange(together_, {});
  for (const auto& range : ranges) range->enqueued_ = false;
  mutex_.Unlock();
  Tell(Cycle(std::move(ranges), together));
  mutex_.Lock();
  driving_ = false;
}

void RaftDriver::Nudge() {
  {
    MutexLock lock(mutex_);
    if (driving_ || ready_.empty()) return;
  }
  ready_cv_.NotifyOne();  // not under the mutex, which it wants at once
}

Status RaftDriver::Wait(const runtime::Context& context, Waiter& waiter) {
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kReplication);
  Nudge();
  MutexLock lock(mutex_);
  const Status status = WaitUntil(context, mutex_, waiter.cv, [&] { return waiter.done; });
  return waiter.done ? OkStatus() : status;
}

void RaftDriver::Run(const runtime::Context& context) {
  MutexLock lock(mutex_);
  while (!stopped_ && context.Check().ok()) {
    if (!ready_.empty()) {
      DriveOnce();
    } else if (!ready_cv_.Wait(context, mutex_).ok()) {
      break;
    }
  }
}

void RaftDriver::Stop() {
  MutexLock lock(mutex_);
  stopped_ = true;
  ready_cv_.NotifyAll();
}

Status RaftDriver::WriteTimed(const storage::WriteBatch& batch, storage::SyncMode sync) {
  if (batch.bytes().size() < kLargeWriteBytes) return engine_.Write(batch, sync);
  // Writing less would not reduce the latency that every sync has.
  const int64_t latency = sync == storage::SyncMode::kSync ? std::ranges::min(shortest_syncs_ns_) : 0;
  const int64_t allowance = latency + std::min(std::ssize(batch.bytes()) * kAllowanceNsPerByte, kAllowanceNsMax);
  const int64_t began = metrics_.large_began_ns = clock_.MonoNow().ns + allowance - cycle_write_ns_;
  Status status = engine_.Write(batch, sync);
  cycle_write_ns_ = clock_.MonoNow().ns - began;
  if (cycle_write_ns_ > metrics_.large_longest_ns) metrics_.large_longest_ns = cycle_write_ns_;
  metrics_.large_began_ns = 0;
  return status;
}

Status RaftDriver::WriteSynced(const storage::WriteBatch& log) {
  const int64_t began = clock_.MonoNow().ns;
  metrics_.sync_began_ns.store(began, std::memory_order_relaxed);
  const Status status = WriteTimed(log, hooks_.log_sync);
  const int64_t took = clock_.MonoNow().ns - began;
  if (took > metrics_.sync_longest_ns.load(std::memory_order_relaxed)) metrics_.sync_longest_ns.store(took);
  metrics_.sync_began_ns.store(0, std::memory_order_relaxed);
  if (const int64_t period = began / kLatencyPeriod.count(); std::exchange(latency_period_, period) != period)
    shortest_syncs_ns_ = {took, shortest_syncs_ns_[0]};
  shortest_syncs_ns_[0] = std::min(shortest_syncs_ns_[0], took);
  return status;
}

void RaftDriver::AnswerAhead(const Ranges& ranges) {
  Finished answered;
  for (const auto& range : ranges) range->AnswerAhead(answered);
  if (answered.empty()) return;
  {
    MutexLock lock(mutex_);
    for (const auto& proposal : answered) proposal->waiter.done = true;
  }
  Tell(answered);
  if (hooks_.after_answers) hooks_.after_answers();
}

Status RaftDriver::Persist(const Ranges& ranges, CycleOutput& out) {
  if (out.sync) {
    const std::function<void()> answer = [&] { AnswerAhead(ranges); };
    if (!out.effects.empty() && !hooks_.effects_later) {
      ORRERY_ASSERT(out.loads.empty(), "A3: a load is written behind its entry");
      if (MayAnswerAhead(out)) out.log.CallWhenDurable(&answer);
      out.log.Append(out.effects);
      out.log.PromiseNewestVersions();
      out.effects.Clear();
    }
    const Status status = WriteSynced(out.log);
    out.log.CallWhenDurable(nullptr);
    RETURN_IF_ERROR(status);
    metrics_.groups_synced.fetch_add(1, std::memory_order_relaxed);
    metrics_.entries_synced.fetch_add(out.entry_count, std::memory_order_relaxed);
  } else if (!out.log.empty()) {
    RETURN_IF_ERROR(engine_.Write(out.log, storage::SyncMode::kNoSync));
  }
  return OkStatus();
}

// A3: a command's effects and the applied index reach the store together. A load's rows go first: if the index does not
// follow for a crash, the command is applied again, to the same rows.
Status RaftDriver::WriteEffects(const Ranges& ranges, CycleOutput& out) {
  if (MayAnswerAhead(out)) AnswerAhead(ranges);
  for (auto& load : out.loads) {
    load.before.PromiseNewestVersions();
    if (!load.before.empty()) RETURN_IF_ERROR(engine_.Write(load.before, storage::SyncMode::kNoSync));
    if (!load.rows.empty()) RETURN_IF_ERROR(engine_.Ingest(load.rows, std::move(load.prepared)));
    if (load.then) load.then();
  }
  out.loads.clear();
  if (out.effects.empty()) return OkStatus();
  out.effects.PromiseNewestVersions();
  RETURN_IF_ERROR(WriteTimed(out.effects, storage::SyncMode::kNoSync));
  out.effects.Clear();
  return OkStatus();
}

RaftDriver::Finished RaftDriver::TakeFinished(CycleOutput& out) {
  for (auto& proposal : out.finished) proposal->waiter.done = true;
  return std::exchange(out.finished, {});
}

void RaftDriver::Tell(const Finished& finished) {
  for (const auto& proposal : finished) proposal->waiter.cv.NotifyOne();
}

Status RaftDriver::ApplyAwaited(const Ranges& ranges, CycleOutput& out) {
  if (!out.sync) return OkStatus();
  std::vector<DrivenRange*> applied;
  for (const auto& range : ranges) {
    if (range->ApplyAwaited(out)) applied.push_back(range.get());
  }
  RETURN_IF_ERROR(WriteEffects(ranges, out));
  for (DrivenRange* range : applied) {
    range->PublishApplied(out);
    range->answer_gate_.Open();
  }
  if (!out.after.empty()) return OkStatus();  // who waits for a split is told when its right half is there
  Finished finished;
  {
    MutexLock lock(mutex_);
    finished = TakeFinished(out);
  }
  Tell(finished);
  return OkStatus();
}

// Nobody else appends to these logs: where each part will stand is known before it is proposed.
void RaftDriver::ProposeTogether(const std::vector<Part>& parts, CycleOutput& out) {
  const bool all = std::all_of(parts.begin(), parts.end(),
                               [](const Part& part) { return part.range->MayProposeTogether(*part.proposal); });
  if (!all) {
    for (const Part& part : parts) part.range->RefuseTogether(part.proposal, out);
    return;
  }
  std::vector<std::optional<Sibling>> places;
  for (const Part& part : parts) places.push_back(part.range->NextPlace());
  for (size_t i = 0; i < parts.size(); ++i) {
    for (size_t j = 0; j < parts.size(); ++j) {
      if (j != i && places[j]) parts[i].proposal->command.siblings.push_back(*places[j]);
    }
    parts[i].range->ProposeTogether(parts[i].proposal, out);
    const bool as_named = !places[i] || places[i]->entry() == parts[i].proposal->entry;
    ORRERY_ASSERT(as_named, "T31: a part stands where its siblings say");
  }
}

RaftDriver::Finished RaftDriver::Cycle(Ranges ranges, const Together& together) {
  CycleOutput out;
  cycle_write_ns_ = 0;
  out.now = clock_.MonoNow();
  for (const auto& parts : together) ProposeTogether(parts, out);
  for (auto& range : ranges) range->Collect(out);
  const bool hold = hooks_.cover_promise(out.read_promise, out);
  if (!hold) {
    for (auto& [node, batch] : out.messages) hooks_.send(node, std::move(batch));
    out.messages.clear();
  }
  Status status = ApplyAwaited(ranges, out);
  if (status.ok()) {
    for (auto& range : ranges) range->ApplyAlone(out);
    status = Persist(ranges, out);
  }
  if (status.ok()) {
    for (auto& [node, batch] : out.messages_after_persist) {
      auto& all = out.messages[node].messages;
      std::move(batch.messages.begin(), batch.messages.end(), std::back_inserter(all));
    }
    for (auto& [node, batch] : out.messages) hooks_.send(node, std::move(batch));
    out.messages.clear();
    out.now = clock_.MonoNow();
    for (auto& range : ranges) range->Persisted(out);
    for (auto& range : ranges) range->Apply(out);
    status = WriteEffects(ranges, out);
  }
  std::vector<std::shared_ptr<DrivenRange>> again;
  for (auto& range : ranges) {
    if (!status.ok()) {
      range->OnStoreFailure(status, out);
    } else if (range->Finish(out)) {
      again.push_back(range);
    }
    range->answer_gate_.Open();
  }
  out.failed = !status.ok();
  for (auto& action : out.after) action();
  for (auto& offer : out.snapshot_offers) offer();
  MutexLock lock(mutex_);
  for (auto& range : again) EnqueueLocked(std::move(range));
  return TakeFinished(out);
}

}  // namespace orrery::kv
