#include "kv/replica/driver/log_writer.h"

#include <utility>

#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/probe.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/storage/store_records.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

// A simulated sync takes no time, so cycles and crashes would rarely meet one.
void MaybeStall(const runtime::Context& context) {
  constexpr uint64_t kStallMaxNs = 10'000'000;
  runtime::Runtime& runtime = context.runtime();
  if (!runtime.probes().enabled() || !runtime.probes().Buggify("store: a sync of the log takes long", 100)) return;
  IgnoreError(runtime.scheduler().SleepFor(context, Duration(int64_t(runtime.random().Below(kStallMaxNs)))),
              "the store is stopping");
}

}  // namespace

Status LogWriter::WriteSynced(const storage::WriteBatch& batch) {
  const uint64_t count = sync_count_;
  const bool syncs = planted_ != PlantedBug::kNoSync;
  RETURN_IF_ERROR(engine_.Write(batch, syncs ? storage::SyncMode::kSync : storage::SyncMode::kNoSync));
  CountSync(count);
  return OkStatus();
}

Status LogWriter::WriteAndAwaitSync(const runtime::Context& context, const storage::WriteBatch& batch) {
  if (planted_ == PlantedBug::kNoSync) return WriteSynced(batch);
  if (planted_ == PlantedBug::kAcksBeforeSync) {  // it relies on a sync that began before its write
    RETURN_IF_ERROR(engine_.SyncAll());
    return engine_.Write(batch, storage::SyncMode::kNoSync);
  }
  RETURN_IF_ERROR(engine_.Write(batch, storage::SyncMode::kNoSync));
  uint64_t sync = 0;
  {
    const MutexLock lock(mutex_);
    sync = wanted_ = begun_ + 1;
  }
  sync_wanted_.NotifyOne();
  const MutexLock lock(mutex_);
  RETURN_IF_ERROR(WaitUntil(context, mutex_, synced_[sync % 2],
                            [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return ended_ >= sync; }));
  return failure_;
}

void LogWriter::Run(const runtime::Context& context) {
  while (true) {
    uint64_t sync = 0;
    {
      const MutexLock lock(mutex_);
      const auto is_wanted = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return wanted_ > begun_; };
      if (!WaitUntil(context, mutex_, sync_wanted_, is_wanted).ok()) return;
      ORRERY_ASSERT(begun_ == ended_, "one task syncs the log");
      sync = ++begun_;
    }
    MaybeStall(context);
    const uint64_t count = sync_count_;
    const Status status = engine_.SyncAll();
    if (status.ok()) CountSync(count);
    {
      const MutexLock lock(mutex_);
      ended_ = sync;
      if (failure_.ok()) failure_ = status;
    }
    synced_[sync % 2].NotifyAll();
  }
}

StatusOr<bool> LogWriter::RaiseBound(const runtime::Context& context, Timestamp promise, storage::WriteBatch& log) {
  const auto is_covered = [&] { return promise <= Timestamp{durable_bound_ns_.load(), 0}; };
  if (is_covered()) return false;
  const MutexLock lock(mutex_);
  RETURN_IF_ERROR(WaitUntil(context, mutex_, bound_raised_,
                            [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return staged_bound_ns_ == 0; }));
  if (is_covered()) return false;
  staged_bound_ns_ = promise.wall_ns + KnobTime("replica.read_bound_ahead").count();
  storage::PutBound(log, storage::kReadPromiseName, {staged_bound_ns_, 0});
  return true;
}

void LogWriter::EndRaisingBound(const Status& written) {
  const MutexLock lock(mutex_);
  const int64_t bound_ns = std::exchange(staged_bound_ns_, 0);
  ORRERY_ASSERT(bound_ns > durable_bound_ns_, "B29: the bound on read promises only rises");
  if (written.ok()) durable_bound_ns_ = bound_ns;
  bound_raised_.NotifyAll();
}

}  // namespace orrery::kv
