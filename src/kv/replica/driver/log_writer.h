// LogWriter makes the log batches of a store's cycles durable (B2), and maintains the bound on its read promises (B29).
//
// Concurrent cycles write their batches unsynced and then share the syncs of one task, which do not hold up other
// writes. Invariant: a cycle continues only after a sync that began when its write had returned.
//
// Thread safety: all methods, by many tasks.
#pragma once

#include <atomic>
#include <cstdint>

#include "orrery/base/timestamp.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

class LogWriter {
 public:
  // `promise_bound` is the one on disk.
  LogWriter(storage::Engine& engine, Timestamp promise_bound, PlantedBug planted)
      : engine_(engine), planted_(planted), durable_bound_ns_(promise_bound.wall_ns) {}

  // The batch is durable before it is visible. All other writes of the engine wait meanwhile.
  Status WriteSynced(const storage::WriteBatch& batch);
  // The batch is visible before it is durable. Requires the task in Run.
  Status WriteAndAwaitSync(const runtime::Context& context, const storage::WriteBatch& batch);
  void Run(const runtime::Context& context);

  // False: the bound on disk covers the promise. True: a higher bound was added to `log`, and the caller must report
  // the outcome of its synced write with EndRaisingBound. One cycle at a time raises the bound, and others wait here.
  StatusOr<bool> RaiseBound(const runtime::Context& context, Timestamp promise, storage::WriteBatch& log);
  void EndRaisingBound(const Status& written);

  // Syncs that overlap count once, so that of two counted syncs the second began after the first (KeepWitness).
  uint64_t sync_count() const { return sync_count_.load(); }

 private:
  void CountSync(uint64_t count_before) { sync_count_.compare_exchange_strong(count_before, count_before + 1); }

  storage::Engine& engine_;
  const PlantedBug planted_;
  std::atomic<uint64_t> sync_count_{0};
  std::atomic<int64_t> durable_bound_ns_;  // written under the mutex

  runtime::Mutex mutex_{"log_writer"};
  runtime::CondVar sync_wanted_;
  runtime::CondVar synced_[2];  // by the parity of the sync's number, so that it wakes only its own waiters
  runtime::CondVar bound_raised_;
  // Numbers of the syncs of Run: ended_ <= begun_ <= wanted_ <= begun_ + 1.
  uint64_t ended_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t begun_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t wanted_ ABSL_GUARDED_BY(mutex_) = 0;
  Status failure_ ABSL_GUARDED_BY(mutex_);               // the first one; no later sync counts (B53)
  int64_t staged_bound_ns_ ABSL_GUARDED_BY(mutex_) = 0;  // 0: no cycle is raising the bound
};

}  // namespace orrery::kv
