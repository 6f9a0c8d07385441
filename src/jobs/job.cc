#include "orrery/jobs/job.h"

#include <algorithm>

#include "orrery/jobs/records.h"

namespace orrery::jobs {
namespace {

constexpr Duration kJobTick = 100ms;  // new progress is stored this often
constexpr int kTicksPerHeartbeat = 8;
constexpr Duration kSlowCommit = 100ms;
constexpr Duration kRestMax = 2s;
constexpr int kStrainedRest = 4;  // times the work

}  // namespace

Job::Job(const runtime::Context& context, Registry& registry, Record record)
    : registry_(registry),
      record_(std::move(record)),
      id_(record_.id),
      epoch_(record_.epoch),
      work_(context.WithCancel()),
      heartbeats_(context.Detached().WithCancel()),
      request_(record_.request),
      lease_wall_ns_(record_.lease_wall_ns),
      paced_ns_(context.runtime().clock().MonoNow().ns),
      progress_(record_.progress) {
  if (is_cancelled()) work_.Cancel();
  const auto has_news = [this] {
    runtime::MutexLock lock(mutex_);
    return std::exchange(has_news_, false);
  };
  heartbeat_ = context.runtime().scheduler().Spawn(
      heartbeats_.context, {.name = "job heartbeat"}, [this, has_news](const runtime::Context& c) {
        for (uint64_t tick = 1; !is_lost_ && c.runtime().scheduler().SleepFor(c, kJobTick).ok(); ++tick)
          if (has_news() || tick % kTicksPerHeartbeat == 0) Beat(c.WithTimeout(Registry::kLease / 2));
      });
}

Job::~Job() {
  heartbeats_.Cancel();
  heartbeat_->Join();
}

StatusOr<Record> Job::LockOwn(const runtime::Context& context, kv::Txn& txn) {
  ASSIGN_OR_RETURN(std::optional<Record> record, LockRecord(context, txn, id_));
  if (!record || (record->epoch != epoch_ && registry_.options().planted != kv::PlantedBug::kTwoJobOwners)) {
    is_lost_ = true;
    work_.Cancel();
    return AbortedError("another node has adopted job " + std::to_string(id_));
  }
  request_ = record->request;
  if (is_cancelled()) work_.Cancel();
  runtime::MutexLock lock(mutex_);
  record->progress = progress_;
  if (!description_.empty()) record->description = description_;
  return std::move(*record);
}

void Job::Beat(const runtime::Context& context) {
  const MonoTime begin = context.runtime().clock().MonoNow();
  const int64_t until = registry_.database().Now().wall_ns + Registry::kLease.count();
  const Status status = registry_.database().RunTxn(context, "job heartbeat", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(Record record, LockOwn(context, txn));
    record.lease_wall_ns = until;
    return WriteRecord(context, txn, record);
  });
  if (status.ok()) lease_wall_ns_ = until;
  is_slow_ = context.runtime().clock().MonoNow() - begin > kSlowCommit;
}

void Job::SetProgress(Progress progress) {
  runtime::MutexLock lock(mutex_);
  progress_ = std::move(progress);
  has_news_ = true;
}

void Job::SetDescription(std::string description) {
  runtime::MutexLock lock(mutex_);
  description_ = std::move(description);
}

Status Job::AwaitRetry(const Status& error, runtime::Backoff& backoff) {
  RETURN_IF_ERROR(context().Check());
  {
    runtime::MutexLock lock(mutex_);
    progress_.phase = "retrying: " + std::string(error.message());
    has_news_ = true;
  }
  return context().runtime().scheduler().SleepFor(context(), backoff.PauseAfter(error));
}

Status Job::Pace() {
  runtime::Runtime& runtime = context().runtime();
  const auto& is_strained = registry_.options().is_strained;
  const Duration worked(runtime.clock().MonoNow().ns - paced_ns_);
  const int factor = is_strained && is_strained() ? kStrainedRest : int(is_slow_);
  if (factor > 0) RETURN_IF_ERROR(runtime.scheduler().SleepFor(context(), std::min(worked * factor, kRestMax)));
  while (request_ == Request::kPause) RETURN_IF_ERROR(runtime.scheduler().SleepFor(context(), kJobTick));
  paced_ns_ = runtime.clock().MonoNow().ns;
  return context().Check();
}

Status Job::Reload(const runtime::Context& context) {
  return registry_.database().RunTxn(context, "read job", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(record_, LockOwn(context, txn));
    return OkStatus();
  });
}

Status Job::Save(const runtime::Context& context, kv::Txn& txn, std::string checkpoint) {
  ASSIGN_OR_RETURN(Record record, LockOwn(context, txn));
  if (record.checkpoint != record_.checkpoint && registry_.options().planted != kv::PlantedBug::kTwoJobOwners)
    return UnavailableError("an earlier step of the job has been committed meanwhile");
  record.checkpoint = std::move(checkpoint);
  return WriteRecord(context, txn, record);
}

std::optional<Job::Outcome> Job::OutcomeOf(const runtime::Context& node, const Status& status) const {
  if (is_lost_ || (!status.ok() && node.cancelled())) return std::nullopt;
  if (status.ok() || is_cancelled()) return Outcome{status.ok() ? State::kDone : State::kCancelled};
  return Outcome{State::kFailed, std::string(status.message())};
}

// One attempt is made even while the node stops, so that finished work is not repeated.
bool Job::Conclude(const runtime::Context& node, const Outcome& outcome) {
  while (!Finish(node.Detached().WithTimeout(5s), outcome).ok()) {
    if (is_lost_ || !node.runtime().scheduler().SleepFor(node, 1s).ok()) return false;
  }
  return true;
}

Status Job::Finish(const runtime::Context& context, const Outcome& outcome) {
  return registry_.database().RunTxn(context, "finish job", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(Record record, LockOwn(context, txn));
    record.state = outcome.state;
    record.error = outcome.error;
    record.checkpoint = outcome.result;
    record.finished_wall_ns = registry_.database().Now().wall_ns;
    kv::Batch old, write;
    if (id_ > Registry::kHistoryMax) {
      old.Scan({JobKey(kEndedJobs, 0), JobKey(kEndedJobs, id_ - Registry::kHistoryMax)});
      RETURN_IF_ERROR(txn.Run(context, old));
      for (auto row = std::get<kv::ScanResponse>(old.responses[0]).rows.Begin(); row.Next();) write.Delete(row.key());
    }
    write.Delete(JobKey(kRunningJobs, id_));
    write.Put(JobKey(kEndedJobs, id_), wire::Encode(record));
    return txn.Run(context, write);
  });
}

}  // namespace orrery::jobs
