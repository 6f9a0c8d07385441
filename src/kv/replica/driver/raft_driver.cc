#include "kv/replica/driver/raft_driver.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {

using runtime::MutexLock;

size_t RaftWorkersFor(uint64_t cpus) { return std::clamp<size_t>((cpus + 2) / 3, 1, 16); }

RaftDriver::RaftDriver(storage::Engine& engine, runtime::Clock& clock, Options options)
    : engine_(engine),
      hooks_(std::move(options.hooks)),
      log_(engine, options.promise_bound, hooks_.planted),
      queue_(options.workers) {
  for (size_t i = 0; i < options.workers; ++i) watches_.emplace_back(clock);
}

void RaftDriver::Start(runtime::TaskGroup& tasks) {
  {
    MutexLock lock(mutex_);
    ORRERY_ASSERT(!std::exchange(has_started_, true), "the driver starts once");
  }
  for (WriteWatch& watch : watches_) {
    tasks.Spawn({.name = "raft driver"}, [this, &watch](const runtime::Context& context) {
      RunWorker(context, watch);
      return OkStatus();
    });
  }
  if (watches_.size() == 1) return;  // all its cycles are exclusive, and sync for themselves
  tasks.Spawn({.name = "log syncs"}, [this](const runtime::Context& context) {
    log_.Run(context);
    return OkStatus();
  });
}

void RaftDriver::Stop() {
  MutexLock lock(mutex_);
  is_stopped_ = true;
  ready_.NotifyAll();
}

void RaftDriver::Enqueue(std::shared_ptr<DrivenRange> range) {
  MutexLock lock(mutex_);
  queue_.Add(std::move(range));
}

void RaftDriver::EnqueueExclusive(std::shared_ptr<DrivenRange> range) {
  MutexLock lock(mutex_);
  queue_.AddExclusive(std::move(range));
}

void RaftDriver::SubmitTogether(std::vector<JointPart> parts) {
  MutexLock lock(mutex_);
  queue_.AddCommit(std::move(parts));
}

bool RaftDriver::MustWakeLocked() { return idle_ > 0 && queue_.MayBegin() && !std::exchange(is_waking_, true); }

void RaftDriver::Nudge() {
  {
    MutexLock lock(mutex_);
    if (!MustWakeLocked()) return;
  }
  ready_.NotifyOne();
}

Status RaftDriver::Wait(const runtime::Context& context, Waiter& waiter) {
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kReplication);
  Nudge();
  return waiter.Wait(context);
}

CycleWork RaftDriver::AwaitWork(const runtime::Context& context) {
  CycleWork work;
  {
    MutexLock lock(mutex_);
    while (true) {
      if (is_stopped_ || !context.Check().ok()) return {};
      work = queue_.Take(idle_);
      if (!work.ranges.empty()) break;
      ++idle_;
      (void)ready_.Wait(context, mutex_).ok();
      --idle_;
      is_waking_ = false;
    }
    ++cycles_;
    if (queue_.running() > 1) ++cycles_concurrent_;
    if (!MustWakeLocked()) return work;
  }
  ready_.NotifyOne();
  return work;
}

void RaftDriver::RunWorker(const runtime::Context& context, WriteWatch& watch) {
  const RaftCycle::Deps deps{context, engine_, log_, watch, hooks_};
  watch.BeginWorker();
  while (true) {
    const CycleWork work = AwaitWork(context);
    if (work.ranges.empty()) return;
    RaftCycle cycle(deps, work);
    const std::vector<DrivenRange::Next> next = cycle.Run();
    entries_synced_.fetch_add(cycle.entries_synced(), std::memory_order_relaxed);
    cycle.NotifyFinished();
    MutexLock lock(mutex_);
    for (size_t i = 0; i < next.size(); ++i) {
      if (next[i] == DrivenRange::Next::kShared) queue_.Add(work.ranges[i]);
      if (next[i] == DrivenRange::Next::kExclusive) queue_.AddExclusive(work.ranges[i]);
    }
    queue_.End(work);
  }
}

DriverMetrics RaftDriver::metrics() const {
  MutexLock lock(mutex_);
  return {log_.sync_count(), entries_synced_.load(), cycles_, cycles_concurrent_};
}

Duration RaftDriver::TakeLongestSync() {
  Duration longest{};
  for (WriteWatch& watch : watches_) longest = std::max(longest, watch.TakeLongestSync());
  return longest;
}

Duration RaftDriver::TakeLongestLargeWrite() {
  Duration longest{};
  for (WriteWatch& watch : watches_) longest = std::max(longest, watch.TakeLongestLargeWrite());
  return longest;
}

}  // namespace orrery::kv
