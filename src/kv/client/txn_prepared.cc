// Two-phase commit: a transaction that waits for its end without a client, a session or a node of its own
// (docs/design/transactions.md, "Two-phase commit").
#include <algorithm>

#include "kv/client/txn_coordinator.h"
#include "orrery/base/knobs.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/prepared.h"
#include "orrery/kv/api/residence.h"

namespace orrery::kv {
namespace {

// The record as it is; nothing if its range cannot be reached.
std::optional<TxnRecord> FindRecord(const runtime::Context& context, DistSender& sender, TxnMeta txn) {
  txn.priority = 0;  // what is told of a record that is not there is made of this
  BatchRequest query;
  query.requests.emplace_back(PushTxnRequest{.pushee = std::move(txn), .type = PushType::kQuery});
  const BatchResponse seen = sender.Route(context, query, DistSender::Pieces::kOne);
  const auto* const push =
      seen.error || seen.responses.empty() ? nullptr : std::get_if<PushTxnResponse>(&seen.responses[0]);
  return push == nullptr ? std::nullopt : std::optional(push->pushee);
}

bool IsPrepared(const TxnRecord& record) {
  return record.status == TxnStatus::kPending && record.meta.priority == kPreparedPriority;
}

// Requests that replicate the row locks held in memory. A row may have been locked and then not written, for example
// because a trigger skipped it. The locks of foreign key checks are replicated when the write buffer confirms them.
Batch ReplicateRowLocks(Heartbeat& heartbeat) {
  Batch batch;
  const runtime::MutexLock guard(heartbeat.mutex);
  for (const ClaimedLock& lock : heartbeat.ledger.locks()) {
    if (lock.strength == LockStrength::kKeyShared || lock.key < UserDataStart()) continue;
    batch.Get(lock.key, lock.strength, LockDurability::kReplicated);
    std::get<GetRequest>(batch.requests.back()).mode = GetMode::kNewest;  // it is no read of the snapshot
  }
  return batch;
}

}  // namespace

Status TxnCoordinator::Prepare(const runtime::Context& context, const NotePrepared& note) {
  RETURN_IF_ERROR(CheckUsable());
  if (env_.version != nullptr && !env_.version->IsActive(Feature::kPreparedTransactions)) {
    return Status(Code::kFailedPrecondition, "55000", "transactions are prepared once every node runs this release");
  }
  if (isolation_ == IsolationLevel::kReadCommitted) statement_has_read_ = false;  // as for a commit
  // T23: no gateway will claim or confirm a lock that stays in memory.
  const bool has_unconfirmed = buffer_.has_unconfirmed() && !env_.Planted(PlantedBug::kPreparesUnconfirmed);
  if (buffer_.has_unsent() || has_unconfirmed) RETURN_IF_ERROR(Flush(context));
  RETURN_IF_ERROR(KeepChecks(context, Checks::kLock));
  if (heartbeat_) {
    Batch locks = ReplicateRowLocks(*heartbeat_);
    RETURN_IF_ERROR(Run(context, locks));
  }
  RETURN_IF_ERROR(CheckUnwrittenLocks(buffer_, txn().meta));
  if (!left_locks_) return FailedPreconditionError("a transaction without locks cannot be prepared");
  // What the commit relied on is held by locks now, but may have changed before.
  if (env_.clock.Now() >= deadline_.Current())
    return RetryError(RetryReason::kDeadlineExceeded, txn().meta, txn().meta.write_ts);
  if (heartbeat_) {
    const runtime::MutexLock lock(heartbeat_->mutex);
    heartbeat_->is_ending = true;
  }
  for (int attempt = 0;; ++attempt) {
    RETURN_IF_ERROR(ReadWhereWritten(context));
    PreparedState state{.txn = txn(), .locks = locks_.Normalised()};
    state.txn.observed.clear();
    WidenForeignSpans(ResidenceId(), state.locks);  // R17: a system table stores them
    RETURN_IF_ERROR(note(wire::Encode(state)));
    Status status = MakePrepared(context.Detached().WithTimeout(env_.options.routing.give_up_after));
    const auto* const retry = GetError<TxnRetryError>(status);
    const bool was_moved =
        retry && retry->reason == RetryReason::kSerializable && attempt < Knob<int>("client.prepare_attempts_max");
    if (!was_moved) return status;
    txn().meta.write_ts.Forward(retry->retry_ts);
  }
}

// From the moment that its record says so, nobody but FindPrepared's caller ends it.
Status TxnCoordinator::MakePrepared(const runtime::Context& context) {
  BatchRequest mark;
  mark.header.txn = txn();
  mark.header.txn->meta.priority = kPreparedPriority;
  mark.requests.emplace_back(HeartbeatTxnRequest{});
  Status why;
  for (int look = 0; look < Knob<int>("client.prepare_checks_max") && context.Check().ok(); ++look) {
    const BatchResponse response = env_.sender.Route(context, mark, DistSender::Pieces::kOne);
    if (response.error) why = ToStatus(*response.error);
    const std::optional<TxnRecord> record = FindRecord(context, env_.sender, txn().meta);
    if (!record) continue;
    if (record->status == TxnStatus::kAborted) {
      state_ = State::kAborted;
      return RetryError(RetryReason::kAbortedByPusher, txn().meta, txn().meta.write_ts);
    }
    if (!IsPrepared(*record)) {
      // Somebody has pushed it (T12): so long as nothing moves its reads, no such request can succeed.
      const auto* const retry = GetError<TxnRetryError>(why);
      if (retry && retry->reason == RetryReason::kSerializable) return why;
      continue;
    }
    env_.background.Unregister(heartbeat_);
    heartbeat_.reset();
    locks_.Clear();
    state_ = State::kFinished;
    return OkStatus();
  }
  // Without heartbeats it is abandoned, unless it is prepared after all.
  env_.background.Unregister(heartbeat_);
  heartbeat_.reset();
  locks_.Clear();
  state_ = State::kFinished;
  return AmbiguousError("it is not known whether the transaction is prepared: " + std::string(why.message()));
}

StatusOr<std::unique_ptr<Txn>> TxnCoordinator::FindPrepared(const runtime::Context& context, CoordinatorEnv env,
                                                            std::string_view bytes) {
  PreparedState state;
  RETURN_IF_ERROR(wire::Decode(bytes, state));
  const std::optional<TxnRecord> record = FindRecord(context, env.sender, state.txn.meta);
  if (!record) return UnavailableError("the prepared transaction's record cannot be reached");
  if (!IsPrepared(*record)) return std::unique_ptr<Txn>();
  auto found = std::make_unique<TxnCoordinator>(
      env, TxnOptions{.isolation = IsolationLevel(state.txn.meta.isolation), .name = "prepared"});
  found->is_prepared_ = true;
  found->left_locks_ = true;
  found->txn() = std::move(state.txn);
  // It commits now, not when it was prepared; a SERIALIZABLE one where it has read, as that still holds (T7).
  const bool moves =
      found->isolation_ != IsolationLevel::kSerializable || found->env_.Planted(PlantedBug::kPreparedMoves);
  if (moves) found->MoveTo(env.clock.Now());
  found->txn().meta.write_ts.Forward(record->meta.write_ts);
  for (const Span& span : state.locks) found->locks_.Add(span.start, span.end);
  found->last_sequence_ = found->txn().meta.sequence + 1;
  found->write_sequences_.push_back(found->last_sequence_);
  return std::unique_ptr<Txn>(std::move(found));
}

// Unlike any other rollback it has to arrive: nobody finds the transaction abandoned.
Status TxnCoordinator::RollBackPrepared(const runtime::Context& context) {
  BatchRequest end;
  end.header.txn = txn();
  // T18: a range takes read_ts for a lower bound of the commit, but another session may have committed earlier.
  end.header.txn->read_ts = std::min(txn().read_ts, txn().meta.min_ts);
  end.requests.emplace_back(EndTxnRequest{.outcome = TxnStatus::kAborted, .lock_spans = locks_.Normalised()});
  const BatchResponse response = env_.sender.Route(context, end, DistSender::Pieces::kOne);
  if (response.error) return ToStatus(*response.error);
  const EndTxnResponse* const ended = EndOf(response);
  if (ended == nullptr) return DataLossError("malformed result of a rollback");
  CleanUp work{txn(), TxnStatus::kAborted, locks_.Normalised()};
  work.is_ended = true;
  locks_.Clear();
  state_ = State::kFinished;
  commit_ts_ = ended->commit_ts;
  // T13: any session may end it, and the intents of one that another session has committed must stay.
  if (!ended->commit_ts.IsZero() && !env_.Planted(PlantedBug::kUnknownAsAborted))
    return NotFoundError("the prepared transaction has been committed");
  env_.background.Enqueue(std::move(work));
  return OkStatus();
}

}  // namespace orrery::kv
