// Savepoints (T30) and the views of cursors: what of its own past a transaction still sees.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "kv/client/txn_coordinator.h"
#include "orrery/kv/client/shared_view.h"

namespace orrery::kv {
namespace {

// As in PostgreSQL, a locking cursor omits a row that its own transaction has changed since the cursor was opened.
// Such a row has no newer committed version, and yet differs from the one in the cursor's view.
Status OmitRewrittenRows(const runtime::Context& context, Txn& in_view, Batch& locks) {
  Batch earlier;
  std::vector<GetResponse*> locked;
  for (size_t i = 0; i < locks.responses.size(); ++i) {
    const auto* const get = std::get_if<GetRequest>(&locks.requests[i]);
    auto* const row = std::get_if<GetResponse>(&locks.responses[i]);
    if (get == nullptr || row == nullptr || !row->value || !row->newer.IsZero()) continue;
    if (in_view.isolation() == IsolationLevel::kReadCommitted && !MayLeaveUnlocked(*get)) continue;
    earlier.requests.emplace_back(GetRequest{.key = get->key});
    locked.push_back(row);
  }
  RETURN_IF_ERROR(in_view.Run(context, earlier));
  for (size_t i = 0; i < locked.size(); ++i) {
    const std::optional<std::string>& seen = std::get<GetResponse>(earlier.responses[i]).value;
    if (seen && seen != locked[i]->value) locked[i]->value.reset();
  }
  return OkStatus();
}

// Marks the current view as read, which fixes its timestamp, and returns a copy.
ReadView PinView(Txn& txn) {
  ReadView current;
  txn.ExchangeView(current);
  current.has_read = true;
  ReadView copy = current;
  txn.ExchangeView(current);
  return copy;
}

}  // namespace

ResolveIntentRequest GiveBackRequest(TxnMeta txn, Span span, SequenceRange sequences) {
  txn.write_ts = {};
  return {.span = std::move(span), .txn = std::move(txn), .ignored = {sequences}};
}

Status SendGivenBack(const runtime::Context& context, DistSender& sender, BatchRequest release) {
  if (release.requests.empty()) return OkStatus();
  const BatchResponse response = sender.Route(context, release, DistSender::Pieces::kMany);
  if (!response.error) return OkStatus();
  const Status error = ToStatus(*response.error);
  // It may be repeated: nothing is unknown but whether it has to be.
  if (error.code() != Code::kAmbiguous) return error;
  return UnavailableError("locks could not be given back: " + std::string(error.message()));
}

uint32_t TxnCoordinator::CreateSavepoint(SavepointUse use) {
  if (use == SavepointUse::kClient && !savepoints_.has_client()) reads_.NoteLocksFinal();
  savepoints_.Create(last_sequence_, use);
  return last_sequence_;
}

void TxnCoordinator::SuspendStatement() {
  Suspended& outer = suspended_.emplace_back();
  outer.view = {.has_read = statement_has_read_,
                .read_ts = txn().read_ts,
                .uncertainty_limit = txn().uncertainty_limit,
                .started = txn().started};
  ExchangeView(outer.view);
  newer_.Exchange(outer.newer);
}

void TxnCoordinator::ResumeStatement() {
  Suspended& outer = suspended_.back();
  if (isolation_ == IsolationLevel::kReadCommitted) newer_.NoteSnapshot(txn().read_ts);
  // A statement that has not read anything has no snapshot to return to.
  if (outer.view.has_read || outer.view.sequence != 0) ExchangeView(outer.view);
  else statement_has_read_ = false;
  newer_.Exchange(outer.newer);
  suspended_.pop_back();
}

Status TxnCoordinator::RollbackTo(const runtime::Context& context, uint32_t savepoint, SavepointUse use) {
  const bool is_client = use == SavepointUse::kClient;
  if (is_client) blocks_.AbandonAfter(savepoint);
  if (is_client && (state_ == State::kFailed || state_ == State::kGaveUp)) state_ = State::kOpen;
  RETURN_IF_ERROR(CheckUsable());
  if (savepoint >= last_sequence_) return OkStatus();
  if (rewritten_ && savepoint < rewritten_->first) rewritten_.reset();
  if (rewritten_ && savepoint <= rewritten_->last) {
    state_ = State::kFailed;
    return failed_with_ = InternalError("T46: a rollback would lose a block that was in flight at its savepoint");
  }
  buffer_.RollbackTo(savepoint);
  lock_times_.RollBackTo(savepoint);
  checks_.RollBackTo(savepoint);
  auto& ignored = txn().ignored;
  std::erase_if(ignored, [&](const SequenceRange& range) { return range.first > savepoint; });
  // The list travels with every request, so a loop that catches errors must not lengthen it without need.
  const bool is_in_memory = buffer_.is_reused() && replicated_sequence_ <= savepoint;
  if (!is_in_memory && !env_.Planted(PlantedBug::kRollbackKeepsWrites))
    ignored.push_back({savepoint + 1, last_sequence_});
  savepoints_.DropAfter(savepoint);
  while (!write_sequences_.empty() && write_sequences_.back() > savepoint) write_sequences_.pop_back();
  if (!is_client || env_.Planted(PlantedBug::kRollbackKeepsWrites)) return OkStatus();
  buffer_.ForgetHeldSince(savepoint);
  reads_.NoteLocksReleased();
  if (heartbeat_) {
    runtime::MutexLock lock(heartbeat_->mutex);
    heartbeat_->ledger.RollBackTo(savepoint);
  }
  Status given_back = GiveBackLocks(context, savepoint);
  // Until that has happened nothing new may be locked: a late request would take the new lock for the old one.
  if (!given_back.ok()) state_ = State::kFailed;
  return given_back;
}

// Frees what was locked after the savepoint alone, as the ranges know it by sequence number. A request of before that
// is still on its way there, its answer lost or not waited for, is refused once this is answered (T47).
Status TxnCoordinator::GiveBackLocks(const runtime::Context& context, uint32_t savepoint) {
  SpanSet spans = savepoints_.LockedAfter(savepoint, locks_);
  BatchRequest release;
  for (const Span& span : spans.Normalised())
    release.requests.emplace_back(GiveBackRequest(txn().meta, span, {savepoint + 1, last_sequence_}));
  RETURN_IF_ERROR(SendGivenBack(context, env_.sender, std::move(release)));
  savepoints_.ForgetLockedAfter(savepoint);
  return OkStatus();
}

Status TxnCoordinator::GiveBack(const runtime::Context& context, const std::vector<TakenLock>& locks) {
  RETURN_IF_ERROR(CheckUsable());
  BatchRequest release;
  for (const TakenLock& lock : locks)
    release.requests.emplace_back(GiveBackRequest(txn().meta, {lock.key, ""}, {lock.after + 1, last_sequence_}));
  return SendGivenBack(context, env_.sender, std::move(release));
}

// What waits in the buffer goes out first: the ranges keep the values of each sequence number apart, the buffer's
// last one would be all that they hear of.
StatusOr<uint32_t> TxnCoordinator::OwnWritesSoFar(const runtime::Context& context) {
  RETURN_IF_ERROR(CheckUsable());
  if (buffer_.has_unsent()) RETURN_IF_ERROR(Flush(context));
  if (last_sequence_ == 0) last_sequence_ = 1;  // zero is no view
  return last_sequence_;
}

StatusOr<ReadView> TxnCoordinator::OpenView(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const uint32_t sequence, OwnWritesSoFar(context));
  BeginStatement();
  ReadView view{.sequence = sequence};
  if (isolation_ != IsolationLevel::kReadCommitted) return view;
  view.read_ts = txn().read_ts;
  view.uncertainty_limit = txn().uncertainty_limit;
  view.started = txn().started;
  return view;
}

// Its reads are a statement's of READ COMMITTED. So nothing is kept of them for a refresh, which would find what they
// were there to find.
StatusOr<ReadView> TxnCoordinator::OpenLatestView(const runtime::Context& context) {
  ASSIGN_OR_RETURN(ReadView view, OpenView(context));
  if (isolation_ == IsolationLevel::kReadCommitted) return view;
  view.is_latest = true;
  view.read_ts = std::max(env_.clock.Now(), txn().read_ts);
  view.uncertainty_limit = env_.clock.UncertaintyLimit(view.read_ts);
  view.started = view.refreshed_to = view.read_ts;
  return view;
}

void TxnCoordinator::ExchangeView(ReadView& view) {
  std::swap(view.sequence, view_sequence_);
  if (view.is_latest) {
    std::swap(view.isolation, isolation_);
    std::swap(view.refreshed_to, refreshed_to_);
    txn().meta.write_ts.Forward(view.read_ts);
  } else if (isolation_ != IsolationLevel::kReadCommitted) {
    return;
  }
  std::swap(view.has_read, statement_has_read_);
  std::swap(view.read_ts, txn().read_ts);
  std::swap(view.uncertainty_limit, txn().uncertainty_limit);
  std::swap(view.started, txn().started);
  std::swap(view.observed, txn().observed);
}

StatusOr<ReadView> ShareView(const runtime::Context& context, Txn& txn, uint32_t own_writes_up_to) {
  ReadView view = PinView(txn);
  if (view.sequence == 0) view.sequence = own_writes_up_to;
  if (view.sequence == 0) {
    ASSIGN_OR_RETURN(view.sequence, txn.OwnWritesSoFar(context));
  }
  return view;
}

// Rows that a cursor locks are read as they are now: what has changed since it found them is for its owner to judge.
Status TxnCoordinator::RunAsOfNow(const runtime::Context& context, Batch& batch) {
  ReadView view{.read_ts = txn().read_ts, .uncertainty_limit = txn().uncertainty_limit, .started = txn().started};
  const bool may_have_written = last_sequence_ > view_sequence_ || buffer_.has_unsent();
  ExchangeView(view);
  BeginStatement();
  const Status status = Run(context, batch);
  ExchangeView(view);
  return status.ok() && may_have_written ? OmitRewrittenRows(context, *this, batch) : status;
}

}  // namespace orrery::kv
