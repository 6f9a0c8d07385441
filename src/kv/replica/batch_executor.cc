#include "kv/replica/batch_executor.h"

#include <algorithm>

#include "kv/replica/command_effects.h"
#include "kv/replica/eval/batch_traits.h"
#include "kv/replica/eval/late_requests.h"
#include "kv/replica/eval/overlapped_reads.h"
#include "kv/replica/eval/written_keys.h"
#include "kv/replica/local_keys.h"
#include "kv/replica/prepared_load.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/kv/api/recovery.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

namespace {

// In the timestamp cache: up to where the transaction's staging has been given up on this range. What it still has on
// the way, locks too, comes above that (T14). Below all keys of users.
std::string StagingMark(std::string_view txn_id) { return std::string("\x01").append(txn_id); }

// Recovery is right at any moment: a simulation lets pushers recover transactions whose coordinators live (N23).
void MaybeLosePatience(const runtime::Context& context, eval::Evaluation& e) {
  auto& probes = context.runtime().probes();
  const TxnRecord& pushee = std::get<PushTxnResponse>(e.responses.back()).pushee;
  if (pushee.status != TxnStatus::kStaging || !probes.enabled()) return;
  if (probes.Buggify("replica: a push recovers a living transaction", 250)) e.left_staged = pushee;
}

// A statement's first scan that has stood behind commits: others were made durable with these, and it would meet their
// versions as too new, look below them in the store, and give out rows that have changed (T24).
bool WantsToReadLater(const BatchRequest& batch, const PendingRequest& request) {
  return request.waited == PendingRequest::Waited::kForLatches && batch.header.can_forward_read == kAnyLaterSnapshot &&
         std::all_of(batch.requests.begin(), batch.requests.end(), [](const Request& one) {
           const auto* scan = std::get_if<ScanRequest>(&one);
           return scan && scan->lock == LockStrength::kNone;
         });
}

// T23. Unlike on a single range, a part's timestamp is chosen before it has its latches, so a row that it confirms may
// be newer. A part that writes has then left its versions below the timestamp that it reports.
StatusOr<bool> ConfirmsRowsAt(const storage::Reader& reader, const CommitPart& part, Timestamp write_ts) {
  const bool may_move = IsolationLevel(part.batch.header.txn->meta.isolation) != IsolationLevel::kSerializable;
  for (size_t i = 0; i < part.response.responses.size(); ++i) {
    const auto* found = std::get_if<GetResponse>(&part.response.responses[i]);
    if (found == nullptr || found->newer < write_ts) continue;
    if (part.writes && may_move) return false;
    const std::string& key = std::get<GetRequest>(part.batch.requests[i]).key;
    ASSIGN_OR_RETURN(const auto value,
                     storage::MvccGet(reader, key, write_ts, {.lock_policy = storage::LockPolicy::kInconsistent}));
    ASSIGN_OR_RETURN(const storage::RowFate fate, storage::MvccTraceRow(reader, key, {.ts = write_ts}));
    if (!value || fate.left) return false;
  }
  return true;
}

// Storage's typed errors become kv's.
Status TranslateError(const Status& status, const BatchRequest& batch) {
  const std::string txn_id = batch.header.txn ? batch.header.txn->meta.id : "";
  auto retry = [&](RetryReason reason, Timestamp ts, std::string detail) {
    return ToStatus(KvError{TxnRetryError{reason, txn_id, ts, std::move(detail)}, std::nullopt});
  };
  if (const auto* e = status.payload<storage::WriteTooOldError>()) {
    return retry(RetryReason::kWriteTooOld, e->actual_ts, "Key " + Printable(e->key) + " has a newer value.");
  }
  if (const auto* e = status.payload<storage::UncertaintyError>()) {
    return retry(RetryReason::kUncertainty, e->value_ts,
                 "Key " + Printable(e->key) + " has a value that may be older than the transaction.");
  }
  return status;
}

}  // namespace

struct BatchExecutor::Attempt {
  std::shared_ptr<PendingRequest> request;
  std::shared_ptr<const RangeDescriptor> descriptor;
  Timestamp base_ts;     // chosen for a batch without transaction
  Timestamp read_ts;
  Timestamp write_ts;
  TxnMeta txn;
  RecordMark record_mark;  // of a one-phase commit: its latch on the record keeps it as it is
  LeaseSequence lease_sequence;
  bool has_looked = false;  // T11: nothing was uncertain when the request looked at its row, so nothing will be
  LeaseSequence recovered;  // LockRecovery::Await
  Timestamp gc_threshold;
  Timestamp write_ts_max;
  bool writes = false;
  bool one_phase = false;
  Timestamp lease_start;
  Timestamp read_floor;   // the transaction's reads were moved here
  EndTxnLatches end_latches = EndTxnLatches::kOwn;
  Timestamp arrived;      // our clock's reading when the batch came (B35)
  Timestamp local_limit;  // what it proves of the uncertainty interval
  std::vector<std::string> seen_pending;  // see PendingRequest; for the next evaluation
  std::optional<TxnRecord> left_staged;   // out: to be recovered first
  std::vector<storage::LockConflict> ask_about;  // out: locks that say nothing before their holders' records are asked
  Timestamp retry_above;  // out: evaluate again at least there
  bool retry_without_one_phase = false;
  bool push_waited = false;       // out: the pushee's record may have changed, look again
  bool push_outranks = false;     // out: see RequestSequencer::WaitForPushee
  MonoTime push_deadline;         // then the pusher learns how things stand, and asks again
  CommitPart* part = nullptr;     // not to be proposed by itself
  bool must_repeat() const {
    return push_waited || !ask_about.empty() || retry_without_one_phase || !retry_above.IsZero();
  }
};

BatchResponse BatchExecutor::Send(const runtime::Context& context, const BatchRequest& batch) {
  if (batch.requests.size() == 1 && IsOfKind(batch.requests[0], CommandKind::kLoan)) return ServeLoan(context, batch);
  const ActiveRequest active(activity_, batch);
  BatchResponse response;
  if (ReadAtOnce(context, batch, response)) return response;
  if (WantsSomeOf(batch)) return TakeFirstFree(context, batch);
  Status status = Execute(context, batch, response);
  if (status.code() == Code::kDataLoss) status = care_.FailOver(context, status);
  if (status.ok()) return response;
  BatchResponse failed = Fail(status, batch);
  failed.ts = response.ts;
  if (response.txn && WantsSeenRow(batch) &&
      (GetError<NotLeaseholderError>(status) || GetError<RangeKeyMismatchError>(status) ||
       GetError<RangeNotFoundError>(status))) {
    failed.txn = batch.header.txn;
    failed.txn->uncertainty_limit = failed.txn->read_ts;
  }
  return failed;
}

// Neither request is load that the lease should follow.
BatchResponse BatchExecutor::ServeLoan(const runtime::Context& context, const BatchRequest& batch) {
  if (const auto* recall = std::get_if<RecallLoanRequest>(&batch.requests[0]))
    return follower_reads_.GiveBackLoan(*recall);
  const ActiveRequest active(activity_);
  activity_.PreventQuiescence();
  BatchResponse response;
  const Status status = follower_reads_.RenewStanding(context, batch, response);
  return status.ok() ? response : Fail(status, batch);
}

BatchResponse BatchExecutor::Fail(const Status& status, const BatchRequest&) const {
  BatchResponse response;
  response.error = FromStatus(status);
  response.now = host_.clock().Peek();
  if (const auto here = state_.descriptor()) {
    if (std::holds_alternative<RangeKeyMismatchError>(response.error->detail)) response.descriptors.push_back(*here);
  }
  return response;
}

// B43: the conditions under which Execute admits a timestamp, without waiting.
bool BatchExecutor::MayServeAt(Timestamp ts) { return gate_.IsPromised(ts.wall_ns) && host_.clock().Update(ts).ok(); }

Status BatchExecutor::Execute(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response) {
  Attempt attempt;
  attempt.writes = HasWrites(batch);
  std::vector<std::string_view> beside;
  attempt.one_phase = eval::IsOnePhase(batch, &beside) && AreInMemoryHere(beside);
  if (attempt.one_phase) attempt.end_latches = EndTxnLatches::kAsWritten;
  attempt.arrived = host_.clock().Peek();
  attempt.push_deadline = host_.mono_clock().MonoNow() + KnobTime("locks.push_wait_max");
  Timestamp floor = LatestStaging(batch);
  for (int i = 0; i < Knob<int>("replica.evaluations_max"); ++i) {
    RETURN_IF_ERROR(context.Check());
    if (gate_.IsLeaving()) RETURN_IF_ERROR(gate_.WaitForAdmission(context));
    RETURN_IF_ERROR(gate_.AwaitLease(context));
    ASSIGN_OR_RETURN(attempt.recovered, recovery_.Await(context, batch));
    if (attempt.recovered) recovery_.ConfirmPushees(context, batch, attempt.recovered);
    const Status may_lock = CheckMayLock(batch);
    if (!recovery_.StillHolds(attempt.recovered)) continue;
    RETURN_IF_ERROR(may_lock);
    // T3: our clock is at or above the request's.
    const auto& header = batch.header;
    RETURN_IF_ERROR(host_.clock().Update(header.now));
    RETURN_IF_ERROR(host_.clock().Update(header.txn ? header.txn->read_ts : header.ts));
    attempt.base_ts = header.ts.IsZero() && !header.txn ? host_.clock().Now() : header.ts;
    attempt.base_ts.Forward(floor);
    RETURN_IF_ERROR(gate_.WaitForPromise(context, header.txn ? header.txn->read_ts : attempt.base_ts));
    attempt.retry_above = {};
    attempt.push_waited = false;
    attempt.ask_about.clear();
    const Status status = ExecuteOnce(context, batch, attempt, response);
    if (attempt.request && attempt.request->nothing_seen) {
      response = std::move(*attempt.request->nothing_seen);
      return OkStatus();
    }
    if (!status.ok() && attempt.request && attempt.request->to_look_at == nullptr && WantsSeenRow(batch)) {
      attempt.has_looked = true;
      response.txn = header.txn;  // tells the next leaseholder, through the gateway
    }
    // R15: tells the sender that the range had a leaseholder meanwhile.
    if (!status.ok() && attempt.request && attempt.request->waited == PendingRequest::Waited::kForLocks)
      response.ts = attempt.arrived;
    if (attempt.push_waited && status.ok()) continue;
    // Turned away, certainly without effect: it learns where to go once that is known.
    if (gate_.IsLeaving() && GetError<NotLeaseholderError>(status)) continue;
    if (attempt.left_staged) {
      ORRERY_PROBE(context.runtime(), "replica: a staged transaction is recovered");
      RETURN_IF_ERROR(RecoverStaged(context, host_.sender(), *attempt.left_staged, host_.limits().planted).status());
      attempt.left_staged.reset();
      continue;
    }
    if (!attempt.ask_about.empty()) {
      RETURN_IF_ERROR(sequencer_.AskHolders(context, attempt.ask_about, attempt.seen_pending));
      continue;
    }
    if (!attempt.retry_above.IsZero()) {
      floor = attempt.retry_above;
      continue;
    }
    if (attempt.retry_without_one_phase) {
      attempt.retry_without_one_phase = false;
      attempt.one_phase = false;
      continue;
    }
    return status;
  }
  return UnavailableError("the request was disturbed too often");
}

Status BatchExecutor::HoldPart(const runtime::Context& context, CommitPart& part) {
  part.active = std::make_shared<ActiveRequest>(activity_, part.batch);
  if (gate_.IsLeaving()) return NotTogether();
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  ASSIGN_OR_RETURN(const LeaseSequence recovered, recovery_.Await(context, part.batch));
  if (!CheckMayLock(part.batch).ok()) return NotTogether();
  const Timestamp read_ts = part.batch.header.txn->read_ts;
  RETURN_IF_ERROR(host_.clock().Update(part.batch.header.now));  // T3
  RETURN_IF_ERROR(host_.clock().Update(read_ts));
  RETURN_IF_ERROR(gate_.WaitForPromise(context, read_ts));
  Attempt attempt;
  attempt.writes = attempt.one_phase = part.writes;
  attempt.end_latches = EndTxnLatches::kAsWritten;
  attempt.arrived = host_.clock().Peek();
  attempt.part = &part;
  attempt.recovered = recovered;
  const Status status = ExecuteOnce(context, part.batch, attempt, part.response);
  if (attempt.must_repeat()) return NotTogether();
  part.lease = attempt.lease_sequence;
  RETURN_IF_ERROR(status);
  if (part.writes && !part.proposal) return NotTogether();  // its writes change nothing here
  ASSIGN_OR_RETURN(const bool confirms, ConfirmsRowsAt(host_.engine(), part, attempt.write_ts));
  return confirms ? OkStatus() : NotTogether();
}

// T16. A transaction from before our lease, whose record can no longer be, would take or wait for locks in vain:
// whoever meets them takes them for a dead one's. It goes on under another id, better now than at its commit.
Status BatchExecutor::CheckMayLock(const BatchRequest& batch) {
  if (!batch.header.txn) return OkStatus();
  const TxnMeta& txn = batch.header.txn->meta;
  if (txn.min_ts.wall_ns > gate_.lease().start_ns()) return OkStatus();  // nearly always
  if (std::ranges::none_of(batch.requests, LocksRows)) return OkStatus();
  {
    const StateLock lock(state_);
    if (!lock->descriptor || !lock->descriptor->ContainsKey(txn.anchor_key)) return OkStatus();
    const RecordMark mark = sequencer_.reads(lock).GetRecordMark(txn.id);
    if (mark.outcome != TxnStatus::kPending || CanCreateRecord(txn, mark)) return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto record, eval::ReadTxnRecord(host_.engine(), txn.anchor_key, txn.id));
  if (record) return OkStatus();
  return ToStatus(KvError{TxnRetryError{RetryReason::kAbortedRecordGone, txn.id, txn.write_ts,
                                        "The range of its first lock has changed hands since it began."},
                          std::nullopt});
}

// Whether a commit in one phase takes the time at which it is evaluated.
bool BatchExecutor::CommitsLater(const BatchRequest& batch, const Attempt& attempt) {
  return attempt.one_phase && !attempt.part && batch.header.txn &&
         IsolationLevel(batch.header.txn->meta.isolation) != IsolationLevel::kSerializable;
}

void BatchExecutor::ChooseTimestamps(const StateLock& lock, const BatchRequest& batch, Attempt& attempt) {
  attempt.lease_sequence = lock->lease.sequence;
  attempt.lease_start = lock->lease.start;
  attempt.gc_threshold = lock->applied.gc_threshold;
  attempt.write_ts_max = lock->applied.write_ts_max;
  attempt.descriptor = lock->descriptor;
  const auto& txn = batch.header.txn;
  Timestamp write_ts = attempt.base_ts;
  if (txn) {
    attempt.txn = txn->meta;
    write_ts = txn->meta.write_ts;
    write_ts.Forward(attempt.read_floor);
    // Not for correctness: a snapshot that was taken on a node whose clock is ahead, and has read here, does not see
    // what commits here afterwards. Who commits where he reads (SERIALIZABLE) would have to refresh for it, and intents
    // at several timestamps would be written again by their resolution. For parts, CommitTogether has done it.
    if (CommitsLater(batch, attempt)) write_ts.Forward(host_.clock().Now());
  }
  if (attempt.writes && !Planted(host_, PlantedBug::kWritesUnderReads)) {  // T7
    for (const auto& request : batch.requests) {
      if (WritesRows(request)) write_ts = WritableAt(sequencer_.reads(lock), request, write_ts, attempt.txn.id);
    }
  }
  if (txn && txn->status == TxnStatus::kStaging)
    write_ts = sequencer_.reads(lock).WritableAt(StagingMark(txn->meta.id), write_ts, {});
  if (txn) {
    if (attempt.one_phase) {
      attempt.record_mark = sequencer_.reads(lock).GetRecordMark(txn->meta.id);
      write_ts.Forward(attempt.record_mark.pushed_to);
    }
    attempt.txn.write_ts = write_ts;
    if (WantsToReadLater(batch, *attempt.request)) {
      const Timestamp now = host_.clock().Now();
      if (gate_.IsPromised(now.wall_ns)) sequencer_.concurrency(lock).RaiseReads(*attempt.request, now);  // B29
    }
    attempt.read_ts = std::max(attempt.request->spec().read_ts, attempt.read_floor);
    // B35: an earlier leaseholder's clock may have been ahead of ours until our lease began.
    attempt.local_limit = ObservedAt(*txn, host_.node()).value_or(attempt.arrived);
    if (!Planted(host_, PlantedBug::kObservesAcrossLeases)) attempt.local_limit.Forward(lock->lease.start);
  } else {
    attempt.read_ts = attempt.local_limit = write_ts;
  }
  attempt.write_ts = write_ts;
}

// tidy: long function: the order of its steps (latch, route, choose timestamps, evaluate, finish) is the protocol.
Status BatchExecutor::ExecuteOnce(const runtime::Context& context, const BatchRequest& batch, Attempt& attempt,
                                  BatchResponse& response) {
  const auto before = state_.descriptor();
  if (!before) return ToStatus(KvError{RangeNotFoundError{state_.range()}, std::nullopt});
  const Timestamp writes_from = CommitsLater(batch, attempt) ? host_.clock().Now() : Timestamp();
  attempt.request =
      NewPendingRequest(batch, attempt.base_ts, *before, attempt.end_latches, writes_from, host_.limits().planted);
  attempt.request->seen_pending = attempt.seen_pending;
  if (batch.header.txn) attempt.request->sent = &batch;
  attempt.request->waits_for_latches_only = attempt.part != nullptr;
  // T47. A request that queues is judged by the horizon at its arrival, or a long wait would cost it its turn.
  Timestamp first_horizon;
  const bool is_planted =
      Planted(host_, PlantedBug::kAcceptsLateWrites) || Planted(host_, PlantedBug::kCommitsLateWrites);
  if (batch.header.gateway != host_.node()) {
    if (batch.header.txn && !is_planted) attempt.request->maybe_late = &batch;
    const StateLock lock(state_);
    first_horizon = sequencer_.concurrency(lock).fence().horizon();
  }
  const auto read = [this, &context](const BatchRequest& look) { return Send(context, look); };
  Status status = sequencer_.Admit(context, *attempt.request, nullptr, read);
  bool has_excluded = false;  // its keys from the standing leases, since it acquired its latches
  while (status.ok()) {
    bool lent = false;
    bool must_exclude = false;
    {
      const StateLock lock(state_);
      status = state_.CheckRouting(lock, batch);  // R1: under latches
      // Latches that were chosen before a merge do not cover the absorbed keys.
      if (lock->descriptor != before && lock->descriptor->end > before->end) {
        status = ToStatus(KvError{RangeKeyMismatchError{{*lock->descriptor}}, std::nullopt});
      }
      if (status.ok() && !attempt.part && !is_planted) {
        const RequestFence& fence = sequencer_.concurrency(lock).fence();
        const bool has_queued = attempt.request->waited == PendingRequest::Waited::kForLocks;
        status = CheckNotLate(fence, has_queued ? first_horizon : fence.horizon(), lock->lease, batch);
        if (GetError<TxnRetryError>(status)) ORRERY_PROBE(context.runtime(), "replica: a late request is refused");
      }
      lent = status.ok() && attempt.writes &&
             follower_reads_.MustRecall(lock, *attempt.request, host_.mono_clock().MonoNow());
      must_exclude = status.ok() && attempt.writes && !has_excluded && follower_reads_.standing().HasHolders(lock);
      if (status.ok() && !lent && !must_exclude) ChooseTimestamps(lock, batch, attempt);
    }
    if (lent) status = follower_reads_.RecallLoans(context);
    if (status.ok() && must_exclude) status = follower_reads_.standing().Exclude(context, *attempt.request);
    if (!status.ok()) break;
    has_excluded = has_excluded || must_exclude;
    if (lent || must_exclude) continue;
    if (attempt.read_ts <= attempt.gc_threshold && ReadsVersions(batch)) {
      status = Status(Code::kOutOfRange, "72000", "snapshot too old: its versions were collected");
      break;
    }
    eval::RangeView view;
    view.range = attempt.descriptor;
    view.now = host_.clock().Peek();
    view.gc_threshold = attempt.gc_threshold;
    view.write_ts_max = attempt.write_ts_max;
    view.recent_writes = &host_.recent_writes();
    view.scan_bytes_max = host_.limits().scan_bytes_max;
    view.planted = host_.limits().planted;
    view.versions_counted_max = host_.limits().versions_counted_max;
    view.is_damaged = MustBeReplaced(fitness_.own());
    view.stats = [this] { return state_.applied().stats; };
    view.record_mark = [this, &attempt](std::string_view id) {
      if (attempt.one_phase && id == attempt.txn.id) return attempt.record_mark;
      const StateLock lock(state_);
      return sequencer_.reads(lock).GetRecordMark(id);
    };
    view.remember = [this, &context](const Transaction& txn, RecordMark& mark) {
      if (Planted(host_, PlantedBug::kUnknownAsAborted)) return;
      const StateLock lock(state_);
      sequencer_.commits(lock).Complete(txn.meta.id, txn.read_ts, mark);
      if (mark.outcome == TxnStatus::kCommitted) ORRERY_PROBE(context.runtime(), "replica: a commit is remembered");
      if (mark.outcome == TxnStatus::kAborted) ORRERY_PROBE(context.runtime(), "replica: no commit is remembered");
    };
    PendingRequest* request = attempt.request.get();
    view.would_wait_at = [this, request](std::string_view key, LockStrength strength) {
      const StateLock lock(state_);
      return sequencer_.concurrency(lock).WouldWaitAt(*request, key, strength);
    };
    view.tracks_locks_in = [this](const Span& span) {
      const StateLock lock(state_);
      return sequencer_.concurrency(lock).TracksLocksIn(SpanRef(span));
    };
    view.has_older_coordinators = !host_.HasFeature(Feature::kZones);
    view.records_departures = attempt.writes && host_.HasFeature(Feature::kDepartures);
    view.abbreviates_locks = attempt.writes && host_.HasFeature(kCompressedEffects);
    view.lease_start = attempt.lease_start;
    view.fate_of_lock = [this, &attempt](std::string_view key, LockStrength strength, Timestamp locked_at) {
      const StateLock lock(state_);
      return sequencer_.concurrency(lock).FateOfLock(attempt.txn, key, strength, locked_at);
    };
    const auto sorted = eval::ReaderInKeyOrder(host_.engine(), batch);
    if (!sorted && !attempt.part) eval::ExpectRows(host_.engine(), batch);
    storage::OverlayBatch overlay(sorted ? static_cast<const storage::Reader&>(*sorted) : host_.engine());
    const storage::Reader& reader =
        attempt.writes ? static_cast<const storage::Reader&>(overlay) : host_.engine();
    eval::Evaluation e{view, batch.header, overlay, reader, attempt.read_ts};
    if (batch.header.txn) e.txn = &attempt.txn;
    e.write_ts = attempt.write_ts;
    e.one_phase = attempt.one_phase;
    e.push_outranks = attempt.push_outranks;
    e.seen_pending = &request->seen_pending;
    e.pushed = request->pushed();
    eval::OverlappedReads overlapped_reads(context, host_.engine(), batch);
    if (!attempt.part) e.overlapped_reads = &overlapped_reads;
    const bool has_looked = attempt.has_looked || (request->to_look_at == nullptr && WantsSeenRow(batch));
    e.local_limit = has_looked ? Timestamp() : attempt.local_limit;
    // T11: where the timestamp was chosen here, what is committed above it here is not uncertain, except for intents
    // of before that other clocks have moved up.
    if (!batch.header.txn && batch.header.ts.IsZero()) {
      e.uncertainty_limit = host_.clock().UncertaintyLimit(attempt.read_ts);
    }
    size_t failed = 0;
    if (attempt.part || !(attempt.one_phase && eval::AnswerReplay(e, batch))) status = eval::EvaluateBatch(e, batch, failed);
    // T40: it has seen an empty lock table if the lease has ended meanwhile, so even its errors are void.
    if (attempt.recovered && (!gate_.lease().is_serving() || !recovery_.StillHolds(attempt.recovered))) {
      status = state_.NotLeaseholder();
      break;
    }
    if (status.ok() && e.push_must_wait) MaybeLosePatience(context, e);
    if (status.ok() && e.left_staged) {
      attempt.left_staged = std::move(e.left_staged);
      break;
    }
    if (status.ok() && !e.to_ask.empty()) {
      attempt.ask_about = std::move(e.to_ask);
      attempt.seen_pending = request->seen_pending;
      break;
    }
    if (status.ok()) {
      if (e.push_must_wait && host_.mono_clock().MonoNow() < attempt.push_deadline) {
        attempt.push_waited = true;
        return sequencer_.WaitForPushee(context, std::get<PushTxnRequest>(batch.requests.back()), *attempt.request,
                                        attempt.push_deadline, attempt.push_outranks);
      }
      return attempt.writes ? FinishWrite(context, batch, attempt, e, response)
                            : FinishRead(batch, attempt, e, response);
    }
    if (const auto* conflict = status.payload<storage::LockConflictError>()) {
      status = sequencer_.Admit(context, *attempt.request, &conflict->locks, read);
      has_excluded = false;
      // A commit that was waited for may lie above the timestamp chosen here: choose anew, or an acknowledged
      // write would be missed (there is no uncertainty interval for such a batch).
      if (status.ok() && !batch.header.txn && batch.header.ts.IsZero() &&
          request->committed_in_the_way > attempt.read_ts) {
        attempt.retry_above = request->committed_in_the_way;
        break;
      }
      continue;
    }
    if (e.one_phase_failed) {
      attempt.retry_without_one_phase = true;
      break;
    }
    if (const auto* old = status.payload<storage::WriteTooOldError>()) {
      if (!batch.header.txn) {
        attempt.retry_above = old->actual_ts;
        break;
      }
      // Whoever waited for a lock meets its holder's commit: it reads that now, in its place in the queue.
      if (MayReadLater(batch) && MayServeAt(old->actual_ts)) {
        attempt.read_floor.Forward(old->actual_ts);
        status = OkStatus();
        continue;
      }
    }
    if (const auto* uncertain = status.payload<storage::UncertaintyError>()) {
      if (uncertain->intent) {
        attempt.ask_about = {*uncertain->intent};
        attempt.seen_pending = request->seen_pending;
        break;
      }
      if (!batch.header.txn) {
        attempt.retry_above = uncertain->value_ts;
        break;
      }
    }
    if (GetError<ConditionFailedError>(status)) {  // it tells what was read (B46)
      KvError error = FromStatus(status);
      error.request_index = uint32_t(failed);
      status = ToStatus(error);
      const StateLock lock(state_);
      RememberReads(lock, batch, attempt, {});
    }
    status = TranslateError(status, batch);
    break;
  }
  sequencer_.Abandon(*attempt.request);
  return status;
}

// T6: what was read, at which timestamp, before the latches go. A scan that hit a limit read only so far.
void BatchExecutor::RememberReads(const StateLock& lock, const BatchRequest& batch, const Attempt& attempt,
                                  const std::vector<Response>& responses) {
  // It promises nothing about what is locked.
  if (batch.header.wait == WaitPolicy::kReadCommitted && !batch.header.txn) return;
  if (Planted(host_, PlantedBug::kForgetsExports) && IsExport(batch)) return;
  if (batch.requests.size() > 2) {
    for (const Request& request : batch.requests) {
      if (const auto* get = std::get_if<GetRequest>(&request)) sequencer_.reads(lock).Expect(get->key);
    }
  }
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    const Request& request = batch.requests[i];
    const Response* response = i < responses.size() ? &responses[i] : nullptr;
    if (const auto* query = std::get_if<QueryIntentRequest>(&request)) {
      const auto* answer = std::get_if<QueryIntentResponse>(response);
      if (Planted(host_, PlantedBug::kRecoversUnprevented) || (answer && answer->found != 0)) continue;
      sequencer_.reads(lock).AddRead(SpanRef(StagingMark(query->txn.id)), query->txn.write_ts, {});
    }
    // A condition that is committed left its own version where it read: no other write gets below that. (An intent may
    // yet be rolled back to a savepoint, and what was read is known all the same.)
    const Reads reads = TraitsOf(request).reads;
    if (reads == Reads::kNothing || (reads == Reads::kCondition && attempt.one_phase && response)) continue;
    if (const auto keys = KeysRead(request, response))
      sequencer_.reads(lock).AddRead(SpanRef(keys->start, keys->end), attempt.read_ts, attempt.txn.id);
  }
}

void BatchExecutor::FillResponse(const BatchRequest& batch, const Attempt& attempt, eval::Evaluation& e,
                                 BatchResponse& response) {
  response.responses = std::move(e.responses);
  if (batch.header.txn) {
    if (e.txn_out) {
      response.txn = std::move(*e.txn_out);
    } else {
      response.txn = *batch.header.txn;
    }
    response.txn->read_ts.Forward(attempt.read_ts);
    response.txn->meta.write_ts.Forward(attempt.txn.write_ts);
    response.txn->meta.sequence = batch.header.txn->meta.sequence;
    if (!ObservedAt(*response.txn, host_.node())) response.txn->observed.push_back({host_.node(), attempt.arrived});
  } else {
    response.ts = attempt.writes ? e.write_ts : attempt.read_ts;
  }
  response.now = host_.clock().Peek();
  if (batch.header.generation < attempt.descriptor->generation) response.descriptors.push_back(*attempt.descriptor);
}

namespace {

Status TooLarge(size_t bytes, uint64_t bytes_max) {
  return Status(
      Code::kResourceExhausted, "54000",
      "a write of " + std::to_string(bytes) + " bytes exceeds the limit of " + std::to_string(bytes_max) + " bytes");
}

std::shared_ptr<Proposal> NewProposal(eval::Evaluation& e) {
  auto proposal = std::make_shared<Proposal>();
  proposal->local = std::move(e.local);
  if (e.txn) proposal->txn = *e.txn;
  return proposal;
}

}  // namespace

Status BatchExecutor::FinishRead(const BatchRequest& batch, Attempt& attempt, eval::Evaluation& e,
                                 BatchResponse& response) {
  const auto* push = batch.requests.empty() ? nullptr : std::get_if<PushTxnRequest>(&batch.requests.back());
  {
    ToWake to_wake;
    const StateLock lock(state_);
    RememberReads(lock, batch, attempt, e.responses);
    if (push) {
      std::get<PushTxnResponse>(e.responses.back()).waiters = sequencer_.pushes(lock).Edges(push->pushee.id);
    }
    sequencer_.ApplyLocalEffects(lock, e.local, attempt.txn, attempt.request.get(), to_wake);
  }
  gate_.NudgeHandOver();
  // A locking read has seen a version above our clock: what the transaction reads next must not lie below it.
  if (e.txn && e.txn->write_ts > batch.header.txn->meta.write_ts) host_.clock().Forward(e.txn->write_ts);
  // T27, B52: only an answer that leaves within the lease is one.
  RETURN_IF_ERROR(gate_.CheckLease());
  FillResponse(batch, attempt, e, response);
  return OkStatus();
}

Status BatchExecutor::FinishWrite(const runtime::Context& context, const BatchRequest& batch, Attempt& attempt,
                                  eval::Evaluation& e, BatchResponse& response) {
  const bool effective = !e.overlay.batch().empty() || e.split || e.change_replicas || !e.gc_threshold.IsZero();
  if (!effective) return FinishRead(batch, attempt, e, response);
  auto proposal = NewProposal(e);
  proposal->request = attempt.request;
  Command& command = proposal->command;
  command.lease_sequence = attempt.lease_sequence;
  storage::WriteBatch effects = e.overlay.TakeBatch();
  command.stats_delta = e.stats;
  command.write_ts = std::max(e.txn ? e.txn->write_ts : e.write_ts, e.resolved_ts);
  command.gc_threshold = e.gc_threshold;
  command.erases = std::holds_alternative<ClearRangeRequest>(batch.requests[0]) && host_.HasFeature(Feature::kZones);
  command.split = std::move(e.split);
  if (e.merge) command.merge = *e.merge;
  command.right_stats = e.right_stats;
  command.estimated = e.estimated ? 1 : 0;
  command.change_replicas = std::move(e.change_replicas);
  // The split holds a latch that no read passes, so what was read lies at or below our clock (T3).
  if (command.split || command.merge) command.right_read_bound = host_.clock().Now();
  if (attempt.part && attempt.part->record == CommitPart::Record::kElsewhere) {
    // Here, too, its locks in memory go with the commit.
    proposal->local.record = TxnRecord{*e.txn, TxnStatus::kCommitted, e.view.now, attempt.part->lock_spans,
                                 batch.header.txn->ignored};
  }
  const uint64_t bytes_max = host_.limits().command_bytes_max;
  Status possible = effects.expanded_bytes() > bytes_max ? TooLarge(effects.expanded_bytes(), bytes_max)
                                                         : proposer_.CheckSpaceFor(batch);
  if (possible.ok()) possible = PrepareLoad(host_, effects, e.new_rows, *proposal);
  if (!possible.ok()) {
    sequencer_.Abandon(*attempt.request);
    return possible;
  }
  SetEffects(host_, std::move(effects), *proposal);
  {
    const StateLock lock(state_);
    RememberReads(lock, batch, attempt, e.responses);
  }
  // Causality: what we acknowledge lies below everything our clock says from now on.
  host_.clock().Forward(command.write_ts);
  if (attempt.part) {
    attempt.part->proposal = std::move(proposal);
    attempt.part->write_ts = e.txn->write_ts;
  } else {
    RETURN_IF_ERROR(proposer_.ProposeAndWait(context, proposal));
  }
  FillResponse(batch, attempt, e, response);
  return OkStatus();
}

Status BatchExecutor::EraseTxnRecord(const runtime::Context& context, const TxnRecord& record) {
  const ActiveRequest active(activity_);
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  PushTxnRequest query;  // takes the latch on the record
  query.pushee = record.meta;
  BatchRequest batch;
  batch.requests.push_back(std::move(query));
  const auto before = state_.descriptor();
  auto request = NewPendingRequest(batch, host_.clock().Now(), *before);
  Status status = sequencer_.AcquireLatches(context, *request);
  auto proposal = std::make_shared<Proposal>();
  if (status.ok()) {
    const StateLock lock(state_);
    status = state_.CheckRouting(lock, batch);
    proposal->command.lease_sequence = lock->lease.sequence;
  }
  storage::OverlayBatch overlay(host_.engine());  // a record is no row: nobody was lent it
  if (status.ok()) {
    auto now = eval::ReadTxnRecord(overlay, record.meta.anchor_key, record.meta.id);
    if (!now.ok()) {
      status = now.status();
    } else if (*now && (*now)->status == record.status) {
      const EraseResult erased = EraseRecord(**now);
      eval::StageRecordChange(overlay, record.meta, erased.change);
      if (erased.mark.kind != RecordMarkChange::Kind::kNone) {
        proposal->local.marks.push_back({record.meta.id, record.meta.min_ts, erased.mark});
      }
    }
  }
  if (!status.ok() || overlay.batch().empty()) {
    sequencer_.Abandon(*request);
    return status;
  }
  proposal->request = std::move(request);
  proposal->command.effects = std::move(overlay.TakeBatch()).TakeBytes();
  return proposer_.ProposeAndWait(context, proposal);
}

void BatchExecutor::DropPart(CommitPart& part) {
  if (part.proposal) sequencer_.Abandon(*part.proposal->request);
  part.proposal.reset();
  part.active.reset();
}

// While the lease lasts, the locks do. Whoever comes under a later one writes above what this one has promised to its
// readers (B29), and then looks for what refers to the row: above the commit, whose latch he meets until it is applied.
bool BatchExecutor::KeepsLocks(LeaseSequence sequence, Timestamp commit_ts) const {
  {
    const StateLock lock(state_);
    if (lock->lease.sequence != sequence || lock->applied.freeze) return false;
  }
  return gate_.IsPromised(commit_ts.wall_ns) && gate_.IsLeaseholder();
}

void BatchExecutor::DropLocks(const Transaction& committed, const std::vector<Span>& spans) {
  eval::LocalEffects effects;
  effects.record = TxnRecord{committed.meta, TxnStatus::kCommitted, host_.clock().Peek(), spans, committed.ignored};
  ToWake to_wake;
  const StateLock lock(state_);
  sequencer_.ApplyLocalEffects(lock, effects, committed.meta, nullptr, to_wake);
}

}  // namespace orrery::kv
