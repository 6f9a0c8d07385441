// RaftDriver runs the Raft groups of one store on a pool of workers (docs/design/replica.md, "The Raft driver"). A
// worker takes ranges that have work from the CycleQueue and runs one RaftCycle over them. Work that arrives meanwhile
// is the next group of that range, so the cycles of one range are sequential and those of different ranges concurrent.
//
// Thread safety: all public methods, by many tasks.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <vector>

#include "kv/replica/driver/cycle_queue.h"
#include "kv/replica/driver/driven_range.h"
#include "kv/replica/driver/log_writer.h"
#include "kv/replica/driver/raft_cycle.h"
#include "kv/replica/driver/write_watch.h"
#include "orrery/runtime/clock.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

struct DriverMetrics {
  uint64_t groups_synced = 0;
  uint64_t entries_synced = 0;
  uint64_t cycles = 0;
  uint64_t cycles_concurrent = 0;  // began while another was running
};

// Cycles take about a third of a node's CPU time under small writes.
size_t RaftWorkersFor(uint64_t cpus);

class RaftDriver {
 public:
  struct Options {
    size_t workers = 1;
    Timestamp promise_bound;  // on disk (B29)
    CycleHooks hooks;
  };
  RaftDriver(storage::Engine& engine, runtime::Clock& clock, Options options);

  // Spawns the workers. Precondition: it has not been called before.
  void Start(runtime::TaskGroup& tasks);
  // Lets no other cycle begin; later waiters time out.
  void Stop();

  // The range has work. A Nudge or a Wait must follow, unless the caller is inside a cycle.
  void Enqueue(std::shared_ptr<DrivenRange> range);
  // The same, for work that uses the Raft state of other ranges.
  void EnqueueExclusive(std::shared_ptr<DrivenRange> range);
  // Proposals that enter the logs of their ranges with one synced batch, or none of them does. As Enqueue.
  void SubmitTogether(std::vector<JointPart> parts);
  // Sees to it that what was enqueued is driven. Never blocks.
  void Nudge();
  // Nudges, and waits until the waiter is done. Cancelled / DeadlineExceeded.
  Status Wait(const runtime::Context& context, Waiter& waiter);

  DriverMetrics metrics() const;
  // As in WriteWatch, of all workers.
  Duration TakeLongestSync();
  Duration TakeLongestLargeWrite();

 private:
  void RunWorker(const runtime::Context& context, WriteWatch& watch);
  // No ranges: the driver stops.
  CycleWork AwaitWork(const runtime::Context& context);
  // True: the caller must notify an idle worker, after it has released the mutex.
  bool MustWakeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  storage::Engine& engine_;
  const CycleHooks hooks_;
  LogWriter log_;
  std::deque<WriteWatch> watches_;  // one for each worker
  std::atomic<uint64_t> entries_synced_{0};

  mutable runtime::Mutex mutex_{"raft_driver"};
  runtime::CondVar ready_;
  CycleQueue queue_ ABSL_GUARDED_BY(mutex_);
  size_t idle_ ABSL_GUARDED_BY(mutex_) = 0;         // workers that wait for `ready_`
  bool is_waking_ ABSL_GUARDED_BY(mutex_) = false;  // one of them is notified, and will see all that is enqueued
  bool has_started_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t cycles_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t cycles_concurrent_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::kv
