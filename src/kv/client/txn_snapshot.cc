// How a TxnCoordinator moves its snapshot on request.
#include "kv/client/txn_coordinator.h"

namespace orrery::kv {

Status TxnCoordinator::MakeCertain(const runtime::Context& context) {
  if (!MayBecomeCertain() || state_ != State::kOpen) return OkStatus();
  ASSIGN_OR_RETURN(const Timestamp snapshot, env_.clocks.Advance(context, survey_scope_));
  is_certain_ = true;
  if (!MayMoveReads() || view_sequence_ != 0) return OkStatus();
  MoveTo(snapshot);
  txn().uncertainty_limit = txn().read_ts;
  return OkStatus();
}

void TxnCoordinator::RenewSnapshot() {
  if (state_ != State::kOpen) return;
  if (isolation_ != IsolationLevel::kReadCommitted) {  // that level renews it for each statement
    reads_.Clear();
    txn_has_read_ = is_certain_ = false;
  }
  statement_has_read_ = false;
  MoveTo(std::max({env_.clock.Now(), newer_.newest(), latest_response_}));  // a statement sees what earlier ones have
  newer_.EndStatement();
  txn().uncertainty_limit = UncertaintyLimit();
  txn().started = txn().read_ts;
  txn().observed.clear();
}

StatusOr<bool> TxnCoordinator::CatchUp(const runtime::Context& context, const std::optional<Span>& span) {
  RETURN_IF_ERROR(CheckUsable());
  if (!env_.clocks.is_available()) return false;
  RETURN_IF_ERROR(env_.clocks.Advance(context, ClockSurvey::Scope::kCluster).status());
  const Timestamp now = std::max(env_.clock.Now(), txn().meta.write_ts);
  if (span) {
    Transaction later = txn();
    later.read_ts = later.meta.write_ts = now;
    BatchRequest check;
    check.header.txn = std::move(later);
    check.requests.emplace_back(RefreshRequest{.span = *span, .from = txn().read_ts});
    if (!env_.sender.Route(context, check, DistSender::Pieces::kMany).error) return true;
  }
  const Status moved = Refresh(context, now);
  if (!moved.ok() && !GetError<TxnRetryError>(moved)) return moved;
  return moved.ok();
}

}  // namespace orrery::kv
