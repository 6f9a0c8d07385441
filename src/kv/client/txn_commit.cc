// How a TxnCoordinator ends: one phase, two phases, rollback, and finding out what became of a commit.
#include <algorithm>

#include "kv/client/cold_reads.h"
#include "kv/client/large_batch.h"
#include "kv/client/routing.h"
#include "kv/client/txn_coordinator.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/lost_lock.h"

namespace orrery::kv {
namespace {

// Intents that commit above their own timestamp are written a second time, which a bulk change cannot afford.
constexpr uint64_t kRedatedRowsMax = 500;

// The keys that the batch writes, sorted: all of them, however many (an InsertMany's as its span), so that the range
// can see that the batch is the whole transaction.
std::vector<Span> WrittenKeys(const std::vector<Request>& requests, const BatchHeader& header) {
  std::vector<Span> keys;
  for (const Request& request : requests) {
    if (ReadsRows(request)) continue;
    const KeySpan span = KeySpanOf(request, header);
    keys.push_back({std::string(span.start), std::string(span.end)});
  }
  const auto by_start = [](const Span& a, const Span& b) { return a.start < b.start; };
  if (!std::is_sorted(keys.begin(), keys.end(), by_start)) std::sort(keys.begin(), keys.end(), by_start);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace

bool ProvesNoCommit(const Status& error) {
  // A commit is never sent again once it may have been executed, so what an answer says is said of this one.
  return GetError<TxnRetryError>(error) || GetError<ConditionFailedError>(error) ||
         GetError<LockConflictError>(error) || GetError<RangeKeyMismatchError>(error) ||
         error.code() == Code::kUnavailable || error.sqlstate() == "53000" ||  // not admitted
         error.sqlstate() == "53100" || error.sqlstate() == "54000" ||         // refused before it was proposed (N10)
         error.code() == Code::kInvalidArgument || error.code() == Code::kUnimplemented;
}

const EndTxnResponse* EndOf(const BatchResponse& response) {
  return response.responses.empty() ? nullptr : std::get_if<EndTxnResponse>(&response.responses.back());
}

Status RetryError(RetryReason reason, const TxnMeta& txn, Timestamp ts, std::string detail) {
  KvError error;
  error.detail = TxnRetryError{reason, txn.id, ts, std::move(detail)};
  return ToStatus(error);
}

Status CheckUnwrittenLocks(const WriteBuffer& buffer, const TxnMeta& txn) {
  return buffer.HasLostUnwritten() ? LostLockError(txn) : OkStatus();
}

// Others abort a record only kAbandonedAfter its last heartbeat, by a clock that is past our time of sending.
StatusOr<Timestamp> TxnCoordinator::ConfirmLocks(const runtime::Context& context) {
  if (env_.Planted(PlantedBug::kIgnoresLostLocks) || !left_locks_) return Timestamp::Max();
  const Timestamp now = env_.clock.Now();
  confirmed_at_.Forward(txn().meta.min_ts);
  if (now.wall_ns - confirmed_at_.wall_ns > env_.options.heartbeat_interval.count()) {
    BatchRequest beat;
    beat.header.txn = txn();
    beat.requests.emplace_back(HeartbeatTxnRequest{});
    const BatchResponse response = env_.sender.Route(context, beat, DistSender::Pieces::kOne);
    if (response.error) {
      const auto* retry = std::get_if<TxnRetryError>(&response.error->detail);
      if (retry && retry->aborted()) state_ = State::kAborted;
      RETURN_IF_ERROR(context.Check());
      return RetryError(RetryReason::kDeadlineExceeded, txn().meta, now, "Advisory locks could not be confirmed.");
    }
    confirmed_at_ = now;
  }
  return Timestamp{confirmed_at_.wall_ns + kAbandonedAfter.count(), 0};
}

EndTxnRequest TxnCoordinator::EndRequest() {
  return {.outcome = TxnStatus::kCommitted,
          .lock_spans = locks_.Normalised(),
          .deadline = std::min(deadline_.Current(), checks_.confirmed_until())};
}

bool FitsOnePhase(const Batch& batch) {
  if (batch.max_keys != 0 || batch.max_bytes != 0 || IsTooLargeToSend(batch)) return false;
  return std::ranges::any_of(batch.requests, WritesRows) &&
         std::ranges::all_of(batch.requests, [](const Request& r) { return WritesRows(r) || ReadsOnly(r); });
}

Status TxnCoordinator::RunAndCommit(const runtime::Context& context, Batch& batch) {
  RETURN_IF_ERROR(blocks_.Drain(context));
  env_.CheckPriority(priority_, batch);
  RETURN_IF_ERROR(CheckUsable());
  // Beside locks that the commit confirms nothing may be held: such writes have conditions of their own.
  const bool in_one_phase = checks_.empty() && (locks_.empty() || (!left_locks_ && !buffer_.HoldsAny()));
  if (in_one_phase && FitsOnePhase(batch) && !HasColdRequests(batch)) return CommitInOnePhase(context, batch);
  RETURN_IF_ERROR(Run(context, batch));
  return Commit(context);
}

// All of it and the commit in one batch, if one range holds it. Nothing was locked before but what the commit confirms, so
// an error that proves the batch had no effect leaves nothing behind.
Status TxnCoordinator::CommitInOnePhase(const runtime::Context& context, Batch& batch) {
  const bool had_locks = !locks_.empty();
  std::vector<Span> lock_spans = locks_.Normalised();
  TrackLocks(batch, had_locks ? LockScope::kAnyRanges : LockScope::kOnePhase);
  batch.responses.clear();
  EndTxnRequest end{.outcome = TxnStatus::kCommitted,
                    .lock_spans = WrittenKeys(batch.requests, request_.header),
                    .deadline = deadline_.Current()};
  end.lock_spans.insert(end.lock_spans.end(), lock_spans.begin(), lock_spans.end());
  const size_t request_count = batch.requests.size();
  request_.requests.swap(batch.requests);
  buffer_.AppendConfirmed(request_.requests);
  request_.requests.emplace_back(std::move(end));
  SetLimits(batch, request_.header);
  NumberRequests();
  BatchResponse response;
  Status status = SendAndRecover(context, DistSender::Pieces::kOne, response);
  request_.requests.resize(request_count);
  request_.requests.swap(batch.requests);
  if (status.ok()) {
    status = FinishCommit(context, response);
    if (status.ok()) {
      response.responses.resize(request_count);
      batch.responses = std::move(response.responses);
    }
    return status;
  }
  if (!ProvesNoCommit(status)) {
    const bool loads = std::ranges::any_of(batch.requests, BlockOf);
    status = ResolveAmbiguity(context, status, loads ? Patience::kOfLoad : Patience::kOfClient);
    // Committed, but what it read on the way is lost with the answer.
    if (status.ok()) batch.responses.assign(batch.requests.size(), EmptyResponse{});
    return status;
  }
  const auto* failed = GetError<ConditionFailedError>(status);
  // What is there already is in the way of an insertion, which may refer to that very key.
  if (failed && !failed->actual && buffer_.Confirms(failed->key)) status = LostLock(status, txn().meta);
  if (had_locks) {
    left_locks_ = false;
    write_sequences_.clear();
  } else {
    ForgetLocks();
  }
  if (NeedsIntents(status)) {
    std::vector<Request> confirmed;
    buffer_.AppendConfirmed(confirmed);
    if (env_.MayStage(request_.header, batch.requests) && env_.MayStage(request_.header, confirmed))
      return CommitInParallel(context, batch);
    RETURN_IF_ERROR(Run(context, batch));
    return Commit(context);
  }
  return Failed(batch.requests, txn().meta.sequence, status);
}

Status TxnCoordinator::Commit(const runtime::Context& context) {
  RETURN_IF_ERROR(blocks_.Drain(context));
  RETURN_IF_ERROR(CheckUsable());
  RETURN_IF_ERROR(CheckUnwrittenLocks(buffer_, txn().meta));
  if (buffer_.has_unsent()) RETURN_IF_ERROR(KeepChecks(context, Checks::kConfirm));
  if (buffer_.has_unsent()) return CommitBuffered(context);
  // T23: the writes have left as intents, and without what was locked in memory before them.
  if (has_writes() && buffer_.has_unconfirmed()) RETURN_IF_ERROR(Flush(context));
  if (has_writes()) return CommitWrites(context);
  // The client may have relied on its row locks for work outside the database.
  if (left_locks_ && heartbeat_ && HasMissedHeartbeats(*heartbeat_, env_.clock.Now()) && !ConfirmLocks(context).ok()) {
    RETURN_IF_ERROR(context.Check());
    return RetryError(RetryReason::kDeadlineExceeded, txn().meta, txn().meta.write_ts,
                      "Row locks could not be confirmed.");
  }
  // Nothing to make durable: all reads are of one timestamp, and the locks have served.
  commit_ts_ = txn().read_ts;
  Release(context, TxnStatus::kAborted);
  state_ = State::kFinished;
  return OkStatus();
}

// The buffered writes and the commit in one batch, if one range holds them all.
Status TxnCoordinator::CommitBuffered(const runtime::Context& context) {
  // No read will follow, and what waits is conditional on values: its timestamp may move.
  if (isolation_ == IsolationLevel::kReadCommitted) statement_has_read_ = false;
  request_.requests.clear();
  AppendBuffered(request_.requests);
  newer_.MarkWrites(request_.requests);
  BatchResponse response;
  const auto commit_on_many_ranges = [&] {
    // A lock that is held already is not taken again: it proves nothing about what the commit has to confirm.
    const auto confirms = [](const Request& r) { return std::holds_alternative<GetRequest>(r); };
    if (!env_.MayStage(request_.header, request_.requests) ||
        (left_locks_ && std::ranges::any_of(request_.requests, confirms)))
      return CommitInTwoPhases(context);
    const Status status = CommitInParallel(context, response);
    return LostLock(status, txn().meta);
  };
  if (left_locks_ && !left_only_row_locks_) return commit_on_many_ranges();  // earlier writes may be anywhere
  // Each attempt to write a global table lands in the future, where no earlier refresh can have reached.
  if (request_.header.writes_global_tables && isolation_ == IsolationLevel::kSerializable && !MayMoveReads())
    return commit_on_many_ranges();
  std::get<EndTxnRequest>(request_.requests.emplace_back(EndRequest())).resolves = left_locks_;
  if (isolation_ != IsolationLevel::kSerializable) txn().meta.write_ts.Forward(env_.clock.Now());
  request_.header.wait = WaitPolicy::kBlock;
  request_.header.max_keys = 0;
  request_.header.max_bytes = 0;
  write_sequences_.push_back(last_sequence_ + 1);
  NumberRequests();
  const uint32_t first_sequence = txn().meta.sequence;
  Status status = SendAndRecover(context, DistSender::Pieces::kOne, response);
  // A commit that may have arrived is never sent again, so this says that it had no effect.
  for (int attempt = 0; !left_locks_ && IsRecordGone(status) && attempt < kRenamesMax; ++attempt) {
    if (buffer_.HoldsUnwritten()) break;
    Rename();
    status = SendAndRecover(context, DistSender::Pieces::kOne, response);
  }
  if (status.ok()) return FinishCommit(context, response);
  if (!ProvesNoCommit(status)) {
    if (!WithdrawCommit(context)) return ResolveAmbiguity(context, status);
    VoidRequests();
    return CommitInTwoPhases(context);
  }
  if (NeedsIntents(status)) {
    write_sequences_.pop_back();
    request_.requests.pop_back();
    return commit_on_many_ranges();
  }
  if (deadline_.AllowsRefused(status)) {
    VoidRequests();
    return CommitInTwoPhases(context);
  }
  return Failed(request_.requests, first_sequence, LostLock(status, txn().meta));
}

Status TxnCoordinator::CommitInTwoPhases(const runtime::Context& context) {
  RETURN_IF_ERROR(Flush(context));
  return CommitWrites(context);
}

// T40: from now on a new leaseholder must check whether the transaction has committed.
void TxnCoordinator::BeginCommit() {
  if (!heartbeat_) return;
  runtime::MutexLock lock(heartbeat_->mutex);
  heartbeat_->commit_from = txn().meta.write_ts;
  heartbeat_->is_ending = true;
}

// T41. Returns true if the commits sent so far will never take effect, and the transaction is open with its locks.
bool TxnCoordinator::WithdrawCommit(const runtime::Context& context) {
  if (is_prepared_ || !env_.Has(Feature::kLockRecovery) || !context.Check().ok()) return false;
  BatchRequest request;
  request.header.txn = txn();
  request.requests.emplace_back(HeartbeatTxnRequest{.withdraws = last_sequence_});
  const BatchResponse response =
      env_.sender.Route(context.WithTimeout(KnobTime("client.outcome_timeout")), request, DistSender::Pieces::kOne);
  if (response.error || !response.txn || response.txn->status != TxnStatus::kPending) return false;
  ORRERY_PROBE(context.runtime(), "client: a commit is withdrawn and repeated");
  TakeTxn(response);
  left_locks_ = true;
  return true;
}

// T12: SERIALIZABLE commits at one timestamp, at which all its reads have to hold.
Status TxnCoordinator::ReadWhereWritten(const runtime::Context& context) {
  const bool moved = isolation_ == IsolationLevel::kSerializable && txn().meta.write_ts > txn().read_ts;
  if (!moved || env_.Planted(PlantedBug::kCommitsAboveReads)) return OkStatus();
  Status status = Refresh(context, txn().meta.write_ts);
  if (status.ok()) return OkStatus();
  const auto* retry = GetError<TxnRetryError>(status);
  if (!retry) state_ = State::kFailed;
  if (retry && retry->aborted()) state_ = State::kAborted;
  if (!retry || retry->aborted()) return status;
  return RetryError(RetryReason::kSerializable, txn().meta, txn().meta.write_ts, retry->detail);
}

Status TxnCoordinator::CommitWrites(const runtime::Context& context) {
  RETURN_IF_ERROR(CheckUnwrittenLocks(buffer_, txn().meta));
  // As on the other paths, the commit must not appear in a snapshot that was taken before it.
  if (isolation_ != IsolationLevel::kSerializable && rows_sent_ <= kRedatedRowsMax) {
    if (const Timestamp now = env_.clock.Now(); now < deadline_.Current()) txn().meta.write_ts.Forward(now);
  }
  RETURN_IF_ERROR(KeepChecks(context, Checks::kConfirm));
  request_.requests.clear();
  request_.requests.emplace_back(EndRequest());
  request_.header.wait = WaitPolicy::kBlock;
  request_.header.max_keys = 0;
  request_.header.max_bytes = 0;
  request_.header.can_forward_read = 0;
  NumberRequests();
  bool may_have_committed = false;
  for (int attempt = 0;; ++attempt) {
    RETURN_IF_ERROR(ReadWhereWritten(context));
    if (txn().meta.write_ts >= deadline_.Current())
      return RetryError(RetryReason::kDeadlineExceeded, txn().meta, txn().meta.write_ts);
    BeginCommit();
    const BatchResponse response = env_.sender.Route(context, request_, DistSender::Pieces::kOne);
    if (!response.error) return FinishCommit(context, response);
    const Status error = ToStatus(*response.error);
    // The commit of a prepared transaction is never withdrawn. Its repetition gets the first result (T19).
    if (is_prepared_ && error.code() == Code::kAmbiguous && attempt < Knob<int>("client.commit_attempts_max") &&
        context.Check().ok()) {
      may_have_committed = true;
      continue;
    }
    const auto* retry = GetError<TxnRetryError>(error);
    // T13: unlike a missing record, a recorded abort proves that no earlier attempt has committed.
    if (retry && retry->reason == RetryReason::kAbortedByPusher) may_have_committed = false;
    if (may_have_committed || !ProvesNoCommit(error)) {
      if (attempt >= Knob<int>("client.commit_attempts_max") || !WithdrawCommit(context))
        return ResolveAmbiguity(context, error);
      NumberRequests();
      continue;
    }
    if (deadline_.AllowsRefused(error)) {
      // Locked checks cannot expire, so each further repetition needs an attempt that outlasts a renewal of the lease.
      RETURN_IF_ERROR(KeepChecks(context, Checks::kLock));
      return CommitWrites(context);
    }
    if (retry && retry->aborted()) state_ = State::kAborted;
    if (!retry) state_ = State::kFailed;
    const bool refreshable =
        retry && retry->reason == RetryReason::kSerializable && attempt < Knob<int>("client.commit_attempts_max");
    if (!refreshable) return error;
    txn().meta.write_ts.Forward(retry->retry_ts);
  }
}

// T15: the commit is applied. Locks elsewhere are resolved later, whoever meets them finds the record.
Status TxnCoordinator::FinishCommit(const runtime::Context& context, const BatchResponse& response) {
  const EndTxnResponse* end = EndOf(response);
  if (!end) {
    state_ = State::kFailed;
    return AmbiguousError("malformed answer to a commit");
  }
  commit_ts_ = end->commit_ts;
  txn().meta.write_ts = end->commit_ts;
  txn().status = TxnStatus::kCommitted;
  if (end->one_phase || end->all_resolved) locks_.Clear();
  Release(context, TxnStatus::kCommitted);
  state_ = State::kFinished;
  return OkStatus();
}

// T18: a commit was sent and its answer is lost, or that of a part of it. 40003 if its outcome cannot be found out.
Status TxnCoordinator::ResolveAmbiguity(const runtime::Context& context, const Status& error, Patience patience) {
  if (is_prepared_) {  // it is not to be called off: who asks for it again learns what became of it
    if (IsRecordGone(error)) {  // then a rollback only reports what the range remembers
      const Status ended = RollBackPrepared(context);
      if (!commit_ts_.IsZero()) return OkStatus();
      if (ended.ok()) return RetryError(RetryReason::kAbortedByPusher, txn().meta, txn().meta.write_ts);
    }
    state_ = State::kFinished;
    return AmbiguousError("the outcome of the commit is not known: " + std::string(error.message()));
  }
  env_.background.Unregister(heartbeat_);  // T40: no recovery may revive what FindOutcome aborts
  if (env_.Planted(PlantedBug::kUnknownAsCommitted)) {
    commit_ts_ = txn().meta.write_ts;
    state_ = State::kFinished;
    return OkStatus();
  }
  // A client hears how it ended even if he has given up; who loads rows has no use for them then.
  const bool is_patient = patience == Patience::kOfLoad && context.Check().ok();
  const runtime::Context limited = is_patient ? context.WithTimeout(KnobTime("client.load_outcome_timeout"))
                                              : context.Detached().WithTimeout(KnobTime("client.outcome_timeout"));
  const auto outcome = env_.FindOutcome(limited, txn(), locks_.Normalised());
  if (!outcome.ok()) {
    state_ = State::kFinished;
    return AmbiguousError("the outcome of the commit is not known: " + std::string(error.message()));
  }
  const Timestamp committed_at = *outcome;
  if (committed_at.IsZero()) {
    state_ = State::kAborted;
    if (ProvesNoCommit(error)) return error;  // of a part: the others had to be called off
    return RetryError(RetryReason::kAbortedByPusher, txn().meta, txn().meta.write_ts,
                      "the commit did not arrive and was withdrawn: " + std::string(error.message()));
  }
  commit_ts_ = committed_at;
  txn().meta.write_ts = committed_at;
  Release(context, TxnStatus::kCommitted);
  state_ = State::kFinished;
  return OkStatus();
}

// Hands the locks to the background: the transaction is over.
void TxnCoordinator::Release(const runtime::Context& context, TxnStatus status, Record record) {
  env_.background.Unregister(heartbeat_);
  heartbeat_.reset();
  if (!locks_.empty() && !txn().meta.anchor_key.empty()) {  // without an anchor nothing was sent
    CleanUp work{txn(), status, locks_.Normalised()};
    work.is_staged = record == Record::kStaging;
    env_.background.Enqueue(context, std::move(work));
  }
  locks_.Clear();
  // T49. A hybrid clock can be ahead of the physical one, as after a failover, and other regions would not know.
  const bool has_regional_readers =
      survey_scope_ == ClockSurvey::Scope::kRegion || (is_prepared_ && env_.options.routing.is_distant);
  if (status != TxnStatus::kCommitted || !has_regional_readers || env_.Planted(PlantedBug::kStaleSnapshots)) return;
  const Duration ahead(commit_ts_.wall_ns - env_.clock.PhysicalNowNs());
  if (ahead <= Duration(0)) return;
  IgnoreError(context.runtime().scheduler().SleepFor(context.Detached(), std::min(ahead, env_.clock.max_offset())),
              "only the end of the node interrupts it");
}

Status TxnCoordinator::Rollback(const runtime::Context& context) {
  blocks_.AbandonAfter(0);
  if (state_ == State::kFinished) return OkStatus();
  if (is_prepared_) return RollBackPrepared(context);
  Release(context, TxnStatus::kAborted);
  write_sequences_.clear();
  buffer_.Clear();
  state_ = State::kFinished;
  return OkStatus();
}

}  // namespace orrery::kv
