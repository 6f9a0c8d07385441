// Runs the pieces of span work, and moves those of failed nodes elsewhere.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "jobs/span_attempt.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/jobs/span_work.h"
#include "orrery/runtime/probe.h"
#include "orrery/runtime/runtime.h"

namespace orrery::jobs {
namespace {

using runtime::Context;
using runtime::MutexLock;

constexpr Duration kRunTick = 250ms;
// After a failure, other nodes get this long to stop by themselves, so that nothing arrives after the job's cleanup.
constexpr Duration kStopGrace = 2s;

// Removes the part before `end` from `spans`, and returns it.
std::vector<kv::Span> TakeBefore(std::vector<kv::Span>& spans, const std::string& end) {
  std::vector<kv::Span> taken;
  for (kv::Span& span : spans) {
    if (span.start >= end) break;
    taken.push_back({span.start, std::min(span.end, end)});
    span.start = taken.back().end;
  }
  std::erase_if(spans, [](const kv::Span& span) { return span.start == span.end; });
  return taken;
}

// Whether the fault is the node's or the network's. Any other would probably recur on each node but the coordinator.
bool IsOfNode(const Status& status) {
  const Code code = status.code();
  return code == Code::kUnavailable || code == Code::kAmbiguous || code == Code::kCancelled ||
         code == Code::kDeadlineExceeded || code == Code::kAborted;
}

// Shared, because a note may arrive while its attempt is ending. Such a note is refused before `work_` is used.
class SpanRun : public std::enable_shared_from_this<SpanRun> {
 public:
  SpanRun(const Context& context, kv::Database& database, SpanWorkers* workers, const SpanWork& work)
      : scope_(context.WithCancel()),
        database_(database),
        workers_(workers),
        self_(workers != nullptr ? workers->node() : NodeId()),
        work_(work) {}

  Status Run();

 private:
  struct Rest {
    SpanPiece piece;
    bool is_repeated = false;
  };
  struct Node {
    std::deque<Rest> waiting;
    size_t running = 0;
    uint64_t bytes = 0;  // assigned so far
    bool has_failed = false;
  };
  // `mutex_` guards the fields after `scope`.
  struct Attempt {
    const NodeId node;
    const Context::Cancellable scope;
    Rest rest;
    MonoTime heard;
    Timestamp granted;
    SpanProgress unsaved;  // since the last checkpoint
    size_t notes = 0;      // that are being handled
    bool is_closed = false;
    bool has_ended = false;
  };
  struct Running {
    std::shared_ptr<Attempt> attempt;
    std::unique_ptr<runtime::Task> task;
  };
  class Lease;

  MonoTime Now() const { return scope_.context.runtime().clock().MonoNow(); }
  void EnqueueLocked(NodeId node, Rest rest) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ReassignLocked(Rest rest) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FailLocked(const Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits for a tick or an event. Returns the attempts to start, and adds those to cancel to `expired`.
  std::vector<std::shared_ptr<Attempt>> Review(std::vector<Running>& running, std::vector<Running>& ended,
                                               std::vector<Context::Cancellable>& expired);
  void RunAttempt(const std::shared_ptr<Attempt>& attempt);
  StatusOr<std::string> Call(const std::shared_ptr<Attempt>& attempt, SpanRequest& request);
  void End(Attempt& attempt, const StatusOr<std::string>& result);
  StatusOr<SpanGrant> Accept(Attempt& attempt, const SpanNote& note);

  const Context::Cancellable scope_;  // of what runs on this node
  kv::Database& database_;
  SpanWorkers* const workers_;
  const NodeId self_;
  const SpanWork& work_;

  runtime::Mutex mutex_{"span_run"};
  runtime::CondVar changed_;
  std::map<NodeId, Node> nodes_ ABSL_GUARDED_BY(mutex_);
  SpanProgress progress_ ABSL_GUARDED_BY(mutex_);
  Timestamp fence_ ABSL_GUARDED_BY(mutex_);  // failed attempts and writes in doubt may commit below it
  Status failure_ ABSL_GUARDED_BY(mutex_);
  MonoTime failed_at_ ABSL_GUARDED_BY(mutex_);
  bool has_news_ ABSL_GUARDED_BY(mutex_) = true;
};

class SpanRun::Lease final : public SpanLease {
 public:
  Lease(std::shared_ptr<SpanRun> run, std::shared_ptr<Attempt> attempt)
      : run_(std::move(run)), attempt_(std::move(attempt)) {}
  StatusOr<SpanGrant> Accept(const SpanNote& note) override { return run_->Accept(*attempt_, note); }

 private:
  const std::shared_ptr<SpanRun> run_;
  const std::shared_ptr<Attempt> attempt_;
};

void SpanRun::EnqueueLocked(NodeId node, Rest rest) {
  nodes_[node].bytes += rest.piece.bytes;
  nodes_[node].waiting.push_back(std::move(rest));
}

void SpanRun::ReassignLocked(Rest rest) {
  NodeId chosen;
  for (const NodeId node : rest.piece.nodes)
    if (!nodes_[node].has_failed && (!chosen || nodes_[node].bytes < nodes_[chosen].bytes)) chosen = node;
  EnqueueLocked(chosen ? chosen : self_, std::move(rest));
}

void SpanRun::FailLocked(const Status& status) {
  if (status.ok() || !failure_.ok()) return;
  failure_ = status;
  failed_at_ = Now();
  has_news_ = true;
  changed_.NotifyAll();
}

StatusOr<SpanGrant> SpanRun::Accept(Attempt& attempt, const SpanNote& note) {
  std::vector<kv::Span> finished;
  SpanProgress total;
  {
    const MutexLock lock(mutex_);
    if (attempt.is_closed || !failure_.ok()) return AttemptGivenUp();
    ++attempt.notes;
    attempt.heard = Now();
    for (SpanProgress* const sum : {&progress_, &attempt.unsaved}) {
      sum->bytes += note.added.bytes;
      sum->rows += note.added.rows;
    }
    total = progress_;
    if (!note.end.empty()) {
      finished = TakeBefore(attempt.rest.piece.spans, note.end);
      attempt.unsaved = {};
    }
  }
  Status status;
  if (!note.end.empty() && work_.finish) status = work_.finish(scope_.context, finished, note.result);
  if (note.is_report && work_.observe) work_.observe(total);
  SpanGrant grant;
  if (note.wants_grant) {
    grant.limit = {database_.Now().wall_ns + kAttemptLease.count(), 0};
    if (work_.limit) grant.limit = std::min(grant.limit, work_.limit());
  }
  const MutexLock lock(mutex_);
  attempt.granted = std::max(attempt.granted, grant.limit);
  if (note.is_in_doubt) fence_ = std::max(fence_, attempt.granted);
  FailLocked(status);
  if (--attempt.notes == 0 && attempt.is_closed) changed_.NotifyAll();
  RETURN_IF_ERROR(status);
  return grant;
}

StatusOr<std::string> SpanRun::Call(const std::shared_ptr<Attempt>& attempt, SpanRequest& request) {
  const Context& context = attempt->scope.context;
  StatusOr<std::string> payload = work_.describe(scope_.context, request.spans);
  {
    const MutexLock lock(mutex_);
    FailLocked(payload.status());
    RETURN_IF_ERROR(failure_);
    attempt->heard = Now();
  }
  ORRERY_PROBE(context.runtime(), "span work: a piece runs on another node");
  request.payload = *std::move(payload);
  request.attempt = context.runtime().random().Next();
  workers_->AddLease(request.attempt, std::make_shared<Lease>(shared_from_this(), attempt));
  StatusOr<std::string> result =
      context.runtime().transport().Call(context, attempt->node, runtime::Method::kSpanWork, wire::Encode(request));
  workers_->RemoveLease(request.attempt);
  return result;
}

void SpanRun::RunAttempt(const std::shared_ptr<Attempt>& attempt) {
  SpanRequest request{.kind = work_.kind, .spans = attempt->rest.piece.spans, .is_repeated = attempt->rest.is_repeated};
  if (attempt->node != self_) return End(*attempt, Call(attempt, request));
  LeasedAttempt here(database_, workers_, request,
                     [&](const Context&, const SpanNote& note) { return Accept(*attempt, note); });
  End(*attempt, work_.run_here(attempt->scope.context, here));
}

void SpanRun::End(Attempt& attempt, const StatusOr<std::string>& result) {
  bool is_of_helper = false;
  {
    const MutexLock lock(mutex_);
    attempt.is_closed = true;
    while (attempt.notes > 0)
      IgnoreError(changed_.Wait(Context(scope_.context.runtime()), mutex_),
                  "the wait has no deadline and cannot be cancelled");
    FailLocked(scope_.context.Check());
    is_of_helper = !result.ok() && attempt.node != self_ && failure_.ok();
  }
  Status status = result.status();
  if (result.ok() && work_.finish) status = work_.finish(scope_.context, attempt.rest.piece.spans, *result);
  if (is_of_helper) {
    ORRERY_PROBE(scope_.context.runtime(), "span work: a piece moves to another node");
    workers_->Count(work_.kind, {.failures = 1});
    if (workers_->options().on_failed_node) workers_->options().on_failed_node(attempt.node, status);
  }
  const MutexLock lock(mutex_);
  Node& node = nodes_[attempt.node];
  if (is_of_helper) {
    node.has_failed = true;
    if (workers_->options().planted != PlantedSpanBug::kSkipsFence) fence_ = std::max(fence_, attempt.granted);
    progress_.bytes -= attempt.unsaved.bytes;
    progress_.rows -= attempt.unsaved.rows;
    attempt.rest.is_repeated = true;
    if (!IsOfNode(status)) attempt.rest.piece.nodes.clear();
    if (!attempt.rest.piece.spans.empty()) ReassignLocked(std::move(attempt.rest));
    for (Rest& rest : std::exchange(node.waiting, {})) ReassignLocked(std::move(rest));
  } else {
    FailLocked(status);
  }
  --node.running;
  attempt.has_ended = has_news_ = true;
  changed_.NotifyAll();
}

std::vector<std::shared_ptr<SpanRun::Attempt>> SpanRun::Review(std::vector<Running>& running,
                                                               std::vector<Running>& ended,
                                                               std::vector<Context::Cancellable>& expired) {
  const Context detached = scope_.context.Detached();
  const MutexLock lock(mutex_);
  if (!has_news_)
    IgnoreError(changed_.Wait(Context(detached.runtime()).WithTimeout(kRunTick), mutex_),
                "the timeout begins the next round");
  has_news_ = false;
  FailLocked(scope_.context.Check());
  if (!failure_.ok()) expired.push_back(scope_);
  for (Running& one : std::exchange(running, {})) {
    const Attempt& attempt = *one.attempt;
    const bool is_silent = attempt.heard != MonoTime::Infinite() && Now() - attempt.heard > kAttemptLease;
    if (attempt.node != self_ && (is_silent || (!failure_.ok() && Now() - failed_at_ > kStopGrace)))
      expired.push_back(attempt.scope);
    (attempt.has_ended ? ended : running).push_back(std::move(one));
  }
  std::vector<std::shared_ptr<Attempt>> started;
  for (auto& [id, node] : nodes_) {
    for (; failure_.ok() && node.running < work_.tasks_per_node && !node.waiting.empty(); ++node.running) {
      started.push_back(
          std::make_shared<Attempt>(Attempt{.node = id,
                                            .scope = (id == self_ ? scope_.context : detached).WithCancel(),
                                            .rest = std::move(node.waiting.front()),
                                            .heard = MonoTime::Infinite()}));
      node.waiting.pop_front();
    }
  }
  return started;
}

Status SpanRun::Run() {
  runtime::Scheduler& scheduler = scope_.context.runtime().scheduler();
  const std::vector<NodeId> assigned = AssignPieces(work_.pieces);
  {
    const MutexLock lock(mutex_);
    for (size_t i = 0; i < assigned.size(); ++i) EnqueueLocked(assigned[i] ? assigned[i] : self_, {work_.pieces[i]});
  }
  std::vector<Running> running;
  do {
    std::vector<Running> ended;
    std::vector<Context::Cancellable> expired;
    for (const std::shared_ptr<Attempt>& attempt : Review(running, ended, expired)) {
      running.push_back(
          {attempt, scheduler.Spawn(attempt->scope.context, {.name = "span work", .stack_bytes = kAttemptStackBytes},
                                    [this, attempt](const Context&) { RunAttempt(attempt); })});
    }
    for (const Context::Cancellable& scope : expired) scope.Cancel();
    for (const Running& one : ended) one.task->Join();
  } while (!running.empty());
  Timestamp fence;
  {
    const MutexLock lock(mutex_);
    RETURN_IF_ERROR(failure_);
    fence = fence_;
  }
  // W36. A node that was given up may only be slow, and must not write once the job has published its data.
  while (!fence.IsZero() && database_.Now() <= fence) RETURN_IF_ERROR(scheduler.SleepFor(scope_.context, kRunTick));
  return OkStatus();
}

}  // namespace

Status SpanCoordinator::Run(const Context& context, const SpanWork& work) const {
  ORRERY_ASSERT(workers_ != nullptr || !IsShared(work.pieces), "SpanWork: nodes need workers");
  return std::make_shared<SpanRun>(context, database_, workers_, work)->Run();
}

}  // namespace orrery::jobs
