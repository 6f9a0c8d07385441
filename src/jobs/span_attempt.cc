#include "jobs/span_attempt.h"

#include "orrery/kv/api/errors.h"
#include "orrery/runtime/runtime.h"

namespace orrery::jobs {

Status LeasedAttempt::Report(const runtime::Context& context, SpanProgress added) {
  if (workers_ != nullptr) workers_->Count(request_.kind, {.bytes = added.bytes});
  return send_(context, {.added = added, .is_report = true}).status();
}

Status LeasedAttempt::Checkpoint(const runtime::Context& context, std::string end, std::string result) {
  ORRERY_ASSERT(!end.empty(), "SpanAttempt: a checkpoint has a key");
  return send_(context, {.end = std::move(end), .result = std::move(result)}).status();
}

StatusOr<Timestamp> LeasedAttempt::Grant(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const SpanGrant grant, send_(context, {.wants_grant = true}));
  return grant.limit;
}

// A late renewal of the job's lease, or the loss of a leaseholder, only delays the write.
Status LeasedAttempt::Write(const runtime::Context& context, kv::Batch& batch) {
  constexpr int kGrantsMax = 30;
  for (int grants = 0; grants < kGrantsMax; ++grants) {
    ASSIGN_OR_RETURN(const Timestamp limit, Grant(context));
    const runtime::Context::Cancellable scope = context.WithCancel();
    const auto until_expired = [&] {
      if (database_.Now() >= limit) scope.Cancel();  // another try under this grant could not commit
      return limit;
    };
    const Status status = kv::RunAloneBefore(scope.context, database_, request_.kind, batch, until_expired);
    if (status.code() == Code::kAmbiguous) {
      has_resent_ = true;
      RETURN_IF_ERROR(send_(context, {.is_in_doubt = true}).status());
    } else if (status.ok() || (!scope.context.cancelled() && kv::GetError<kv::TxnRetryError>(status) == nullptr)) {
      return status;
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
  }
  return UnavailableError("the job could not commit a write within its lease");
}

}  // namespace orrery::jobs
