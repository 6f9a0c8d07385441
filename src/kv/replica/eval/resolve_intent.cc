#include "kv/replica/eval/commands.h"
#include "orrery/base/knobs.h"

namespace orrery::kv::eval {
namespace {

uint64_t ResolvedSoFar(const Evaluation& e) {
  return std::max<int64_t>(-e.stats.lock_count, int64_t(e.overlay.batch().op_count()) / 2);
}

// With the planted bug, the intent of a late copy cannot be resolved.
Status RefuseLateCopies(const Evaluation& e, const ResolveIntentRequest& request) {
  ASSIGN_OR_RETURN(const auto locks, storage::MvccScanLocks(e.overlay, request.span.start, request.span.end));
  for (const storage::LockConflict& lock : locks) {
    const bool counts = lock.txn.id == request.txn.id && lock.txn.epoch == request.txn.epoch && request.ignored.empty();
    if (counts && storage::IsIntent(lock.strength) && lock.txn.write_ts > request.txn.write_ts)
      return InternalError("T17: an intent is above its commit timestamp");
  }
  return OkStatus();
}

}  // namespace

void DeclareLatches(LatchSet& latches, const ResolveIntentRequest& request) {
  latches.ResolveLocks(request.Keys(), request.txn.min_ts);
}

StatusOr<Response> Evaluate(Evaluation& e, const ResolveIntentRequest& request) {
  // The limit applies to the whole command. Its sender continues with the other spans one at a time.
  if (!request.span.is_point() && ResolvedSoFar(e) >= Knob("eval.resolved_by_command_max"))
    return Response(ResolveIntentResponse{.resume = request.span});
  if (e.view.planted == PlantedBug::kAcceptsLateWrites && request.status == TxnStatus::kCommitted)
    RETURN_IF_ERROR(RefuseLateCopies(e, request));
  storage::LockUpdate update{request.span.start, request.span.end,      request.txn.id, request.txn.epoch,
                             request.status,     request.txn.write_ts, request.ignored};
  ASSIGN_OR_RETURN(auto result,
                   storage::MvccResolveLocks(e.overlay, update, Knob("eval.resolved_by_command_max"), &e.stats));
  if (request.status != TxnStatus::kAborted) e.resolved_ts.Forward(request.txn.write_ts);
  ResolveIntentResponse response;
  response.resolved_count = result.resolved_count;
  Span done = request.span;
  if (result.resume) {
    response.resume = Span{result.resume->first, result.resume->second};
    if (result.resume->first == request.span.start) return Response(std::move(response));
    done.end = result.resume->first;
  }
  ResolvedSpan& resolved =
      e.local.resolved.emplace_back(ResolvedSpan{request.txn, request.status, std::move(done), request.ignored});
  if (request.status == TxnStatus::kPending && request.txn.write_ts.IsZero()) resolved.given_back = request.ignored;
  return Response(std::move(response));
}

}  // namespace orrery::kv::eval
