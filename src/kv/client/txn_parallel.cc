// Commits over several ranges in one round (docs/design/commits.md, "Parallel commit"): all writes leave at once, and
// with them the STAGING record that names them. T14, T15.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "kv/client/routing.h"
#include "kv/client/txn_coordinator.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/recovery.h"
#include "orrery/kv/api/residence.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {
namespace {

// T14. Readers wait for a STAGING record and cannot move it, so its writes must not wait long for a lock: the holder
// may be one of these readers. They are withdrawn instead, and wait as ordinary intents.
constexpr Duration kStagedLockWait = 100ms;

// The node dies at this moment, as far as the transaction is concerned (N23): its locks are left to others.
bool Dies(const runtime::Context& context, std::string_view when) {
  auto& probes = context.runtime().probes();
  return probes.enabled() && probes.Buggify(when, 40);
}

// Simulations make some staged commits miss their deadline, because their faults rarely do. kInFailover also acts as
// if the withdrawal had failed.
enum class Lateness : uint8_t { kNone, kLate, kInFailover };

Lateness SimulatedLateness(const runtime::Context& context) {
  auto& probes = context.runtime().probes();
  if (!probes.enabled()) return Lateness::kNone;
  if (probes.Buggify("client: a staged commit is late in a failover", 300)) return Lateness::kInFailover;
  return probes.Buggify("client: a staged commit is late", 300) ? Lateness::kLate : Lateness::kNone;
}

// Whether staged writes that failed with this error may succeed when they are sent again.
bool MayPassAsIntents(const Status& error) {
  const auto* retry = GetError<TxnRetryError>(error);
  return retry ? !retry->aborted() && retry->reason != RetryReason::kDeadlineExceeded : !ProvesNoCommit(error);
}

// Names all that is written or locked: the record's range knows which of that it has itself.
EndTxnRequest StagingOf(EndTxnRequest end, const BatchRequest& writes, uint32_t sequence) {
  end.outcome = TxnStatus::kStaging;
  for (const Request& request : writes.requests) {
    if (IsWrite(request)) end.staged.push_back({std::string(KeySpanOf(request, writes.header).start), sequence});
  }
  return end;
}

}  // namespace

bool CoordinatorEnv::MayStage(const BatchHeader& header, const std::vector<Request>& requests) const {
  if (!options.parallel_commits || !Has(Feature::kParallelCommits)) return false;
  if (options.is_overloaded != nullptr && *options.is_overloaded) return false;
  if (requests.size() > Knob("client.staged_writes_max") || std::ranges::any_of(requests, BlockOf)) return false;
  // R17: the record lists the keys. A transaction without an anchor gets that of its first lock.
  std::string_view anchor = header.txn->meta.anchor_key;
  return std::ranges::all_of(requests, [&](const Request& request) {
    const std::string_view key = KeySpanOf(request, header).start;
    if (anchor.empty() && LocksRows(request)) anchor = key;
    return !ResidenceOfData(key) || ResidenceOfData(key) == ResidenceAround(anchor);
  });
}

// Each part is sent once, and not again if it may have arrived.
void TxnCoordinator::SendStaged(const runtime::Context& context, BatchResponse& response) {
  // Any reader since the statement began would else push one write above the others.
  const Timestamp now = env_.clock.Now();
  if (MayMoveReads()) MoveTo(now);
  if (isolation_ != IsolationLevel::kSerializable) txn().meta.write_ts.Forward(now);
  ORRERY_PROBE(context.runtime(), "client: a commit is staged");
  env_.sender.NoteStaged();
  BeginCommit();
  txn().status = TxnStatus::kStaging;
  const uint64_t lock_timeout_ns = request_.header.lock_timeout_ns;
  if (env_.Has(Feature::kLockRecovery) && (lock_timeout_ns == 0 || lock_timeout_ns > uint64_t(kStagedLockWait.count())))
    request_.header.lock_timeout_ns = kStagedLockWait.count();
  response = env_.sender.Route(context, request_, DistSender::Pieces::kMany);
  request_.header.lock_timeout_ns = lock_timeout_ns;
  txn().status = TxnStatus::kPending;
  TakeTxn(response);
}

// request_ has the writes. Unless they came from the buffer, it has them afterwards, and a LockConflictError that
// leaves the transaction open means that they have to be sent again.
Status TxnCoordinator::CommitInParallel(const runtime::Context& context, BatchResponse& response) {
  for (Request& request : request_.requests) {  // what was locked in memory is to last as long as the intents beside it
    auto* get = std::get_if<GetRequest>(&request);
    if (get && get->mode != GetMode::kPlain) get->durability = LockDurability::kReplicated;
  }
  const bool nothing_left = !left_locks_;
  left_locks_ = true;
  left_only_row_locks_ = false;
  write_sequences_.push_back(last_sequence_ + 1);
  EndTxnRequest staging = StagingOf(EndRequest(), request_, last_sequence_ + 1);
  const Lateness lateness = buffer_.has_unsent() ? SimulatedLateness(context) : Lateness::kNone;
  if (lateness != Lateness::kNone) staging.deadline = txn().meta.write_ts;
  request_.requests.emplace_back(std::move(staging));
  request_.header.wait = WaitPolicy::kBlock;
  request_.header.max_keys = 0;
  request_.header.max_bytes = 0;
  request_.header.can_forward_read = 0;
  NumberRequests();
  SendStaged(context, response);
  // The record or a write was refused. Neither is sent twice, so the old ID can never commit.
  for (int attempt = 0;
       nothing_left && response.error && IsRecordGone(ToStatus(*response.error)) && attempt < kRenamesMax; ++attempt) {
    if (buffer_.HoldsUnwritten()) {
      state_ = State::kAborted;
      return ToStatus(*response.error);
    }
    Rename();
    SendStaged(context, response);
  }
  if (Dies(context, "coordinator: dies before it answers a staged commit")) {
    env_.background.Unregister(heartbeat_);
    state_ = State::kFinished;
    return AmbiguousError("the coordinator has died");
  }
  Status failure = response.error ? ToStatus(*response.error) : OkStatus();
  const bool is_blocked = GetError<LockConflictError>(failure) != nullptr && env_.Has(Feature::kLockRecovery);
  const bool was_late = buffer_.has_unsent() && deadline_.AllowsRefused(failure);
  const bool may_pass = was_late || (!failure.ok() && buffer_.has_unsent() && MayPassAsIntents(failure));
  // T41. The record was refused, so the old ID can never commit, even if a new leaseholder cannot record a withdrawal.
  const bool is_refused = was_late || (env_.Planted(PlantedBug::kRenamesUnrefused) && buffer_.has_unsent() &&
                                       failure.code() == Code::kAmbiguous);
  const bool may_rename = is_refused && nothing_left && !buffer_.HoldsUnwritten();
  const bool skips_withdrawal = may_rename && lateness == Lateness::kInFailover;
  if ((is_blocked || may_pass) && !skips_withdrawal && WithdrawCommit(context)) {
    VoidRequests();
    return buffer_.has_unsent() ? CommitInTwoPhases(context) : failure;
  }
  if (may_rename) {
    ORRERY_PROBE(context.runtime(), "client: a late commit is repeated under another ID");
    VoidRequests();
    Rename();
    left_locks_ = false;
    return CommitInTwoPhases(context);
  }
  if (was_late) failure = AmbiguousError("a late commit could not be repeated");
  if (is_blocked) failure = AmbiguousError("a staged commit has met a lock");
  return FinishStaged(context, response, failure);
}

// Ends a staged commit that is not repeated. `failure` is what the response's error, if it has one, stands for.
Status TxnCoordinator::FinishStaged(const runtime::Context& context, const BatchResponse& response,
                                    const Status& failure) {
  std::vector<Request> sent;
  sent.swap(request_.requests);
  sent.pop_back();
  Status status;
  const EndTxnResponse* end = response.error ? nullptr : EndOf(response);
  const bool is_staged = end && end->is_staged != 0;
  if (!end) {
    status = response.error ? failure : AmbiguousError("malformed answer to a commit");
  } else if (is_staged && txn().meta.write_ts <= end->commit_ts) {
    commit_ts_ = end->commit_ts;
    txn().meta.write_ts = end->commit_ts;
    txn().status = TxnStatus::kCommitted;
    Release(context, TxnStatus::kCommitted, Record::kStaging);
    state_ = State::kFinished;
  } else {
    ORRERY_PROBE(context.runtime(), "client: a staged commit is made explicit at a later timestamp");
    // All writes stand, but not all at or below the staged timestamp: it is committed at a later one, by its record.
    // Local checks may then have to wait for locks.
    const bool may_go_on = !is_staged || checks_.empty() || WithdrawCommit(context);
    status = may_go_on ? CommitWrites(context) : AmbiguousError("a staged commit could not be withdrawn");
  }
  const bool is_known = status.ok() || state_ == State::kFinished || (end && !is_staged);
  if (!is_known) status = ResolveAmbiguity(context, status);
  request_.requests.swap(sent);
  return status;
}

// A batch that is a whole transaction, but for locks that the commit confirms.
Status TxnCoordinator::CommitInParallel(const runtime::Context& context, Batch& batch) {
  TrackLocks(batch);
  write_sequences_.clear();
  left_locks_ = false;
  const size_t request_count = batch.requests.size();
  request_.requests.swap(batch.requests);
  buffer_.AppendConfirmed(request_.requests);
  request_.header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
  BatchResponse response;
  const Status status = CommitInParallel(context, response);
  request_.requests.resize(request_count);
  request_.requests.swap(batch.requests);
  if (state_ == State::kOpen && GetError<LockConflictError>(status) != nullptr) {
    ORRERY_PROBE(context.runtime(), "client: a staged commit gives way to a lock");
    RETURN_IF_ERROR(Run(context, batch));
    return Commit(context);
  }
  const auto* failed = GetError<ConditionFailedError>(status);
  if (failed && !failed->actual && buffer_.Confirms(failed->key)) return LostLock(status, txn().meta);
  if (!status.ok()) return status;
  // Committed for certain, but what it read on the way may be lost with an answer.
  response.responses.resize(request_count, EmptyResponse{});
  batch.responses = std::move(response.responses);
  return status;
}

// A STAGING record is recovered. Otherwise an attempt to abort either proves that the transaction never commits, or
// finds that it has.
StatusOr<Timestamp> CoordinatorEnv::FindOutcome(const runtime::Context& context, const Transaction& txn,
                                                const std::vector<Span>& locks) const {
  Status why;
  for (int look = 0; look < Knob<int>("client.outcome_attempts_max"); ++look) {
    BatchRequest query;
    query.requests.emplace_back(PushTxnRequest{.pushee = txn.meta, .type = PushType::kQuery});
    const BatchResponse seen = sender.Route(context, query, DistSender::Pieces::kOne);
    const auto* push =
        seen.error || seen.responses.empty() ? nullptr : std::get_if<PushTxnResponse>(&seen.responses[0]);
    if (push && push->pushee.status == TxnStatus::kCommitted) return push->pushee.meta.write_ts;
    if (push && push->pushee.status == TxnStatus::kStaging) {
      if (Planted(PlantedBug::kAnswersBeforeAll)) return push->pushee.meta.write_ts;
      ASSIGN_OR_RETURN(const TxnRecord record, RecoverStaged(context, sender, push->pushee, options.routing.planted));
      if (record.status == TxnStatus::kCommitted) return record.meta.write_ts;
      if (record.status == TxnStatus::kAborted) return Timestamp();
      continue;
    }
    BatchRequest abort;
    abort.header.txn = txn;
    abort.requests.emplace_back(EndTxnRequest{.outcome = TxnStatus::kAborted, .lock_spans = locks});
    const BatchResponse ended = sender.Route(context, abort, DistSender::Pieces::kOne);
    if (!ended.error && EndOf(ended)) return EndOf(ended)->commit_ts;
    if (Planted(PlantedBug::kUnknownAsAborted)) return Timestamp();
    why = ended.error ? ToStatus(*ended.error) : DataLossError("malformed answer to the end of a transaction");
    if (why.code() != Code::kFailedPrecondition) return why;  // else it has been staged meanwhile
  }
  return why;
}

}  // namespace orrery::kv
