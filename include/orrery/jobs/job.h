// Job is this node's ownership of a running job. While it exists, heartbeats renew the lease, store the progress and
// fetch operators' requests. It belongs to one task, except where a method says otherwise.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "orrery/jobs/registry.h"
#include "orrery/runtime/backoff.h"

namespace orrery::jobs {

class Job {
 public:
  // The registry must outlive it.
  Job(const runtime::Context& context, Registry& registry, Record record);
  ~Job();
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // As of the last Reload.
  const Record& record() const { return record_; }
  // For the work. It is cancelled with the constructor's, on request, and when another node has adopted the job.
  const runtime::Context& context() const { return work_.context; }
  bool is_cancelled() const { return request_ == Request::kCancel; }
  bool is_lost() const { return is_lost_; }
  // Writes that cannot include Save must commit below this. No other node owns the job until then.
  Timestamp lease_end() const { return {lease_wall_ns_, 0}; }

  // Thread-safe. The next heartbeat stores it.
  void SetProgress(Progress progress);
  void SetDescription(std::string description);
  // Thread-safe. Call between pieces of work. Waits while the job is paused, and rests in proportion to the work since
  // the last call if the node is strained or commits are slow.
  Status Pace();
  // Shows the error as the job's phase, and waits for the next attempt. Fails if the work has to end instead.
  Status AwaitRetry(const Status& error, runtime::Backoff& backoff);

  // Reads the record again, which settles the outcome of an earlier Save.
  Status Reload(const runtime::Context& context);
  // T39. Makes the transaction store the checkpoint. Fails if the job has another owner, or another checkpoint than at
  // the last Reload. Call it last, because heartbeats wait for the commit.
  Status Save(const runtime::Context& context, kv::Txn& txn, std::string checkpoint);
  struct Outcome {
    State state = State::kDone;
    std::string error;
    std::string result;
  };
  Status Finish(const runtime::Context& context, const Outcome& outcome);
  // What work that has returned `status` amounts to. Nothing: `node` has ended or the job is lost, so another node
  // continues it.
  std::optional<Outcome> OutcomeOf(const runtime::Context& node, const Status& status) const;
  // Repeats Finish until it succeeds. False if another node has to continue instead.
  bool Conclude(const runtime::Context& node, const Outcome& outcome);

 private:
  StatusOr<Record> LockOwn(const runtime::Context& context, kv::Txn& txn);
  void Beat(const runtime::Context& context);

  Registry& registry_;
  Record record_;
  const uint64_t id_;
  const uint64_t epoch_;
  const runtime::Context::Cancellable work_;
  const runtime::Context::Cancellable heartbeats_;
  std::atomic<Request> request_;
  std::atomic<int64_t> lease_wall_ns_;
  std::atomic<bool> is_lost_{false};
  std::atomic<bool> is_slow_{false};  // the last heartbeat
  std::atomic<int64_t> paced_ns_;     // monotonic
  std::unique_ptr<runtime::Task> heartbeat_;

  runtime::Mutex mutex_{"job"};
  Progress progress_ ABSL_GUARDED_BY(mutex_);
  std::string description_ ABSL_GUARDED_BY(mutex_);  // empty: unchanged
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace orrery::jobs
