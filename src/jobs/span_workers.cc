#include "orrery/jobs/span_workers.h"

#include <utility>

#include "jobs/span_attempt.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/runtime.h"

namespace orrery::jobs {

StatusOr<std::string> SpanWorkers::Serve(const runtime::Context& context, NodeId from, std::string_view request) {
  if (!from) return Status(Code::kPermissionDenied, "42501", "only nodes may run parts of jobs");
  SpanRequest decoded;
  RETURN_IF_ERROR(wire::Decode(request, decoded));
  std::shared_ptr<SpanLease> lease;
  {
    const runtime::MutexLock lock(mutex_);
    if (decoded.kind.empty()) {
      const auto found = leases_.find(decoded.attempt);
      if (found == leases_.end()) return AttemptGivenUp();
      lease = found->second;
    } else {
      if (is_stopped_) return UnavailableError("this node is stopping");
      ++running_;
    }
  }
  if (lease) {
    ASSIGN_OR_RETURN(const SpanGrant grant, lease->Accept(decoded.note));
    return wire::Encode(grant);
  }
  StatusOr<std::string> result = RunAttempt(context, from, decoded);
  const runtime::MutexLock lock(mutex_);
  --running_;
  ended_.NotifyAll();
  return result;
}

StatusOr<std::string> SpanWorkers::RunAttempt(const runtime::Context& context, NodeId coordinator,
                                              const SpanRequest& request) {
  const auto handler = handlers_.find(request.kind);
  if (handler == handlers_.end()) return UnsupportedError("span work of kind " + Printable(request.kind));
  if (request.spans.empty()) return InvalidArgumentError("span work without spans");
  runtime::Runtime& runtime = context.runtime();
  const LeasedAttempt::Send send = [&](const runtime::Context& c, SpanNote note) -> StatusOr<SpanGrant> {
    SpanGrant grant;
    const SpanRequest message{.attempt = request.attempt, .note = std::move(note)};
    RETURN_IF_ERROR(
        runtime::CallMessage(runtime.transport(), c, coordinator, runtime::Method::kSpanWork, message, grant));
    return grant;
  };
  LeasedAttempt attempt(database_, this, request, send);
  StatusOr<std::string> result = AttemptGivenUp();
  const runtime::Context::Cancellable scope = context.WithCancel();
  const auto task = runtime.scheduler().Spawn(scope.context, {.name = "span work", .stack_bytes = kAttemptStackBytes},
                                              [&](const runtime::Context& c) {
                                                result = handler->second(c, request.payload, attempt);
                                                scope.Cancel();
                                              });
  const auto is_stopped = [this] {
    const runtime::MutexLock lock(mutex_);
    return is_stopped_;
  };
  MonoTime heard = runtime.clock().MonoNow();
  while (runtime.scheduler().SleepFor(scope.context, kAttemptHeartbeat).ok() && !is_stopped()) {
    const Status status = send(scope.context.WithTimeout(kAttemptLease / 4), {}).status();
    if (status.ok()) heard = runtime.clock().MonoNow();
    if (status.code() == Code::kAborted || runtime.clock().MonoNow() - heard > kAttemptLease) break;
  }
  scope.Cancel();
  task->Join();
  return result;
}

void SpanWorkers::Stop(const runtime::Context& context) {
  const runtime::MutexLock lock(mutex_);
  is_stopped_ = true;
  while (running_ > 0)
    IgnoreError(ended_.Wait(runtime::Context(context.runtime()), mutex_),
                "the wait has no deadline and cannot be cancelled");
}

std::map<std::string, SpanWorkers::Counts> SpanWorkers::counts() const {
  const runtime::MutexLock lock(mutex_);
  std::map<std::string, Counts> all = counts_;
  for (const auto& [kind, handler] : handlers_) all.try_emplace(kind);
  return all;
}

void SpanWorkers::Count(const std::string& kind, Counts added) {
  const runtime::MutexLock lock(mutex_);
  counts_[kind].bytes += added.bytes;
  counts_[kind].failures += added.failures;
}

void SpanWorkers::AddLease(uint64_t attempt, std::shared_ptr<SpanLease> lease) {
  const runtime::MutexLock lock(mutex_);
  leases_[attempt] = std::move(lease);
}

void SpanWorkers::RemoveLease(uint64_t attempt) {
  const runtime::MutexLock lock(mutex_);
  leases_.erase(attempt);
}

}  // namespace orrery::jobs
