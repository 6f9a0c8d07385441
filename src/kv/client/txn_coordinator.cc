#include "kv/client/txn_coordinator.h"

#include <algorithm>

#include "kv/client/cold_reads.h"
#include "kv/client/key_runs.h"
#include "kv/client/large_batch.h"
#include "kv/client/routing.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/change_block.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/kv/api/txn_owner.h"

namespace orrery::kv {
namespace {

constexpr int kResendsMax = 32;  // of one batch at later timestamps, before the caller decides
constexpr std::string_view kOutrunDetail = "Reads by others keep moving its writes to later timestamps.";

bool IsToConfirm(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  return get && get->durability == LockDurability::kConfirmed;
}

// A leaseholder keeps a limited number of locks in memory, and grants the others without holding them. A large change
// would then restart whenever another session writes one of its rows between the lock and the write.
void ReplicateWriteLocks(Batch& batch) {
  for (Request& request : batch.requests) {
    auto* const get = std::get_if<GetRequest>(&request);
    if (get && storage::Conflicts(get->lock, get->lock)) get->durability = LockDurability::kReplicated;
  }
}

bool IsReadOrWrite(const Request& request) { return ReadsRows(request) || WritesRows(request); }

// A range numbers the requests that it receives consecutively. After a split or merge, a write among several would get
// another number and not be recognised as a replay (T19).
bool NeedsNewNumbers(const std::vector<Request>& requests) {
  // A backfill skips the keys that it has written.
  const auto backfills = [](const Request& request) { return std::holds_alternative<BackfillRequest>(request); };
  return requests.size() > 1 && std::ranges::any_of(requests, WritesRows) && std::ranges::none_of(requests, backfills);
}

// Every lock stores the anchor, so it must be short, and must not contain the values of a strict table (R17).
std::string_view AnchorFor(std::string_view first_lock, LockScope scope) {
  constexpr size_t kAnchorBytesMax = 512;
  if (scope != LockScope::kAnyRanges) return first_lock;
  return ResidenceOfData(first_lock) ? IndexOfKey(first_lock) : first_lock.substr(0, kAnchorBytesMax);
}

Timestamp LockedAt(const Transaction& txn, const BatchResponse& response) {
  Timestamp at = txn.read_ts;
  for (const Response& one : response.responses) {
    if (const auto* found = std::get_if<GetResponse>(&one)) at.Forward(found->newer);
  }
  return at;
}

std::string NewTxnId(runtime::Random& random, uint32_t owner) {
  std::string id(storage::kTxnIdBytes, '\0');
  for (size_t i = 0; i < storage::kTxnIdBytes; i += 8) {
    const uint64_t bits = random.Next();
    std::copy_n(reinterpret_cast<const char*>(&bits), 8, id.data() + i);
  }
  for (size_t i = 0; i < kTxnOwnerBytes; ++i) id[i] = char(owner >> (8 * (kTxnOwnerBytes - 1 - i)));
  return id;
}

}  // namespace

Status LostWriteError(const runtime::Context& context, const Transaction& txn, const Status& error) {
  RETURN_IF_ERROR(context.Check());
  KvError withdrawn;
  withdrawn.detail = TxnRetryError{RetryReason::kAbortedRecordGone, txn.meta.id, txn.meta.write_ts,
                                   "The answer to a write was lost: " + std::string(error.message())};
  return ToStatus(withdrawn);
}

void SetLimits(const Batch& batch, BatchHeader& header) {
  header.wait = batch.wait;
  header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
  header.max_keys = batch.max_keys;
  header.max_bytes = batch.max_bytes;
}

bool IsRecordGone(const Status& status) {
  const auto* retry = GetError<TxnRetryError>(status);
  return retry && retry->reason == RetryReason::kAbortedRecordGone;
}

TxnCoordinator::TxnCoordinator(CoordinatorEnv env, const TxnOptions& options)
    : env_(env),
      isolation_(options.isolation),
      priority_(options.priority),
      owner_(options.owner),
      refreshes_(options.refreshes),
      survey_scope_(options.is_regional ? ClockSurvey::Scope::kRegion : ClockSurvey::Scope::kCluster),
      locks_(env.options.span_bytes_max),
      savepoints_(env.options.span_bytes_max),
      reads_(env.options.span_bytes_max) {
  Reset();
}

TxnCoordinator::~TxnCoordinator() {
  blocks_.AbandonAfter(0);
  if (state_ == State::kFinished || is_prepared_) return;
  env_.background.Unregister(heartbeat_);
  if (!locks_.empty()) env_.background.Enqueue({txn(), TxnStatus::kAborted, locks_.Normalised()});
}

// T11: of a reader that begins now.
Timestamp TxnCoordinator::UncertaintyLimit() const {
  if (is_certain_ || env_.clocks.IsAlone() || env_.Planted(PlantedBug::kNoUncertainty)) return txn().read_ts;
  return env_.clock.UncertaintyLimit(txn().read_ts);
}

// A fresh transaction: new id, nothing read, nothing locked.
void TxnCoordinator::Reset() {
  Transaction fresh;
  fresh.meta.id = NewTxnId(env_.random, owner_);
  fresh.read_ts = env_.clock.Now();
  fresh.meta.write_ts = fresh.read_ts;
  fresh.meta.min_ts = fresh.read_ts;
  fresh.meta.priority = priority_;
  fresh.meta.isolation = uint8_t(isolation_);
  fresh.gateway = env_.options.routing.node;
  fresh.started = fresh.read_ts;
  request_.header.txn = std::move(fresh);
  txn().uncertainty_limit = UncertaintyLimit();
  state_ = State::kOpen;
  last_sequence_ = 0;
  replicated_sequence_ = 0;
  rows_sent_ = 0;
  unreplicated_locks_ = 0;
  rewritten_.reset();
  savepoints_.Restart();
  write_sequences_.clear();
  buffer_.Clear();
  lock_times_ = {};
  checks_.Clear();
  request_.header.writes_global_tables = false;
  left_locks_ = left_only_row_locks_ = false;
  locks_.Clear();
  reads_.Clear();
  refreshed_to_ = txn().read_ts;
  txn_has_read_ = false;
  statement_has_read_ = false;
  newer_ = {};
  latest_response_ = {};
  deadline_ = {};
}

std::string TxnCoordinator::id() const { return HexEncode(txn().meta.id); }

Txn::Anchor TxnCoordinator::anchor() const {
  const std::string& key = txn().meta.anchor_key;
  const std::optional<RangeLocation> location = key.empty() ? std::nullopt : env_.sender.cache().Find(key);
  return {key, location ? location->descriptor->range : RangeId()};
}

Status TxnCoordinator::CheckUsable() {
  if (state_ == State::kOpen && heartbeat_) {
    bool aborted = false;
    {
      runtime::MutexLock lock(heartbeat_->mutex);
      aborted = heartbeat_->aborted;
    }
    if (aborted && left_locks_) state_ = State::kAborted;
    if (aborted && !left_locks_) Rename();
  }
  switch (state_) {
    case State::kOpen: return OkStatus();
    case State::kAborted:
    case State::kGaveUp: return RetryError(RetryReason::kAbortedByPusher, txn().meta, txn().meta.write_ts);
    case State::kFailed: return FailedPreconditionError("the transaction has failed: it can only be rolled back");
    case State::kFinished: break;
  }
  return FailedPreconditionError("the transaction is finished");
}

// A small batch is written soon after it is locked, and a routine would pay a disk sync for each of its rows.
bool ReplicatesWriteLocks(const Batch& batch, uint64_t unreplicated_locks) {
  constexpr size_t kRequestsMin = 32;
  const size_t locks_max = Knob("client.unreplicated_locks_max");
  return unreplicated_locks >= locks_max && batch.requests.size() >= std::min(kRequestsMin, locks_max);
}

// SKIP LOCKED: what others hold is not locked. A worker that has passed by the jobs of many would otherwise name them all
// when it commits, and its commit would not be one of one phase.
bool LocksWhatItFinds(const Batch& batch) {
  return batch.wait == WaitPolicy::kSkip &&
         std::all_of(batch.requests.begin(), batch.requests.end(),
                     [](const Request& request) { return std::holds_alternative<GetRequest>(request); });
}

// With answers: only what was found.
void TxnCoordinator::NoteLocked(const Batch& batch, uint32_t sequence) {
  KeyRuns runs(batch.requests.size(), [&](std::string_view start, std::string_view end) {
    locks_.Add(start, end);
    savepoints_.NoteLocked(start, end, sequence);
  });
  for (size_t i = 0; i < batch.requests.size(); ++i) {
    const auto* answer = i < batch.responses.size() ? std::get_if<GetResponse>(&batch.responses[i]) : nullptr;
    if (LockOf(batch.requests[i]) == LockStrength::kNone || (answer && !answer->value)) continue;
    runs.Note(KeySpanOf(batch.requests[i], request_.header));
  }
  runs.Finish();
}

void TxnCoordinator::TrackLocks(const Batch& batch, LockScope scope) {
  TxnMeta& meta = txn().meta;
  bool writes = false;
  if (env_.Planted(PlantedBug::kAnchorsOnValues)) scope = LockScope::kOnePhase;
  if (!LocksWhatItFinds(batch)) NoteLocked(batch, last_sequence_ + 1);
  for (const Request& request : batch.requests) {
    if (LockOf(request) == LockStrength::kNone) continue;
    writes |= WritesRows(request);
    rows_sent_ += WriteSizeOf(request).rows;
    if (env_.sender.global_spans().any() && LockOf(request) != LockStrength::kKeyShared &&
        env_.sender.global_spans().Contains(KeySpanOf(request, request_.header).start))
      request_.header.writes_global_tables = true;
    // A one-phase commit has nothing to resolve, so what has to be resolved rules it out.
    if (TakesReplicatedLocks(request)) {
      const bool is_of_row = KeySpanOf(request, request_.header).start >= UserDataStart();
      left_only_row_locks_ = is_of_row && (!left_locks_ || left_only_row_locks_) && env_.Has(Feature::kLockRecovery);
      left_locks_ = true;
      replicated_sequence_ = last_sequence_ + 1;
    }
    if (meta.anchor_key.empty()) meta.anchor_key = AnchorFor(KeySpanOf(request, request_.header).start, scope);
  }
  if (writes) {
    write_sequences_.push_back(last_sequence_ + 1);
    replicated_sequence_ = last_sequence_ + 1;
    if (buffer_.is_reused() && !buffer_.has_unsent()) buffer_.Retire(savepoints_.all());  // these writes bypass it
    left_locks_ = true;
    left_only_row_locks_ = false;
  }
  if (meta.anchor_key.empty() || heartbeat_) return;
  // Nobody can have met this transaction yet: it counts as alive from now on (T22), not from its BEGIN.
  const Timestamp now = env_.clock.Now();
  if (now.wall_ns - meta.min_ts.wall_ns > env_.options.heartbeat_interval.count()) meta.min_ts = now;
  heartbeat_ = env_.background.Register(txn());
}

// T16. A new leaseholder cannot tell what became of transactions that had no record yet, so they are over. As long
// as nothing of this one stands on a disk it goes on under another id: only locks in memory are lost, and what was
// written under them is conditional (B44).
void TxnCoordinator::Rename() {
  buffer_.NoteLocksLost();
  SpanSet locks = locks_;
  env_.background.Unregister(heartbeat_);
  env_.background.Enqueue({txn(), TxnStatus::kAborted, locks.Normalised()});
  txn().meta.id = NewTxnId(env_.random, owner_);
  txn().meta.min_ts = env_.clock.Now();
  heartbeat_ = env_.background.Register(txn());
}

// The batch that would have locked them has failed as a whole, and it was the first to lock.
void TxnCoordinator::ForgetLocks() {
  left_locks_ = false;
  env_.background.Unregister(heartbeat_);
  heartbeat_.reset();
  locks_.Clear();
  savepoints_.ForgetLocks();
  write_sequences_.clear();
  txn().meta.anchor_key.clear();
}

void TxnCoordinator::NumberRequests() {
  if (view_sequence_ != 0) {
    txn().meta.sequence = view_sequence_;  // only reads come here then
    return;
  }
  // This check would hide the last two bugs, which remove the guards that apply after LockTimes::GiveUp.
  if (!env_.Planted(PlantedBug::kRetakesLostLocks) && !env_.Planted(PlantedBug::kPlainBufferedPuts) &&
      !env_.Planted(PlantedBug::kOverwritesNewer))
    lock_times_.Mark(request_.requests);
  NumberMoves(request_.requests, last_sequence_);
  txn().meta.sequence = last_sequence_ + 1;
  last_sequence_ += uint32_t(request_.requests.size());
}

// Whatever the requests that were sent last have written does not count, as after a rollback to a savepoint.
void TxnCoordinator::VoidRequests() {
  const uint32_t first = txn().meta.sequence;
  std::erase(write_sequences_, first);
  txn().ignored.push_back({first, first + uint32_t(request_.requests.size()) - 1});
}

// T40. Returns false if a new leaseholder may not know the locks that the response grants.
bool TxnCoordinator::ClaimLocks(const BatchResponse& response) {
  if (!heartbeat_) return true;
  std::vector<ClaimedLock> granted = GrantedLocksOf(request_, response);
  if (granted.empty()) return true;
  runtime::MutexLock lock(heartbeat_->mutex);
  heartbeat_->txn.read_ts = std::min(heartbeat_->txn.read_ts, txn().read_ts);
  LockLedger& ledger = heartbeat_->ledger;
  const size_t count = granted.size();
  unreplicated_locks_ += count;
  const size_t listed = ledger.locks().size() + count;
  if (ledger.Add(granted)) {
    // A new leaseholder lacks the locks that the ledger has dropped.
    if (ledger.locks().size() < listed || !env_.Has(Feature::kLockRecovery)) lock_times_.GiveUp();
    else lock_times_.Add(std::span(ledger.locks()).last(count), LockedAt(txn(), response));
    return true;
  }
  for (const ClaimedLock& one : granted) locks_.Add(one.key, "");  // SKIP LOCKED may take other rows the next time
  return false;
}

// T34. The step of a move is the last sequence number of its batch: a row that arrives at a key comes after the rows
// that the same batch takes from there, in whatever parts the batch is sent.
void NumberMoves(std::vector<Request>& requests, uint32_t last_sequence) {
  for (Request& request : requests) {
    auto* del = std::get_if<DeleteRequest>(&request);
    if (del && del->is_move) del->departures[0].step = last_sequence + uint32_t(requests.size());
  }
}

// Whether the read timestamp may move without looking at what was read before.
bool TxnCoordinator::MayMoveReads() const {
  return isolation_ == IsolationLevel::kReadCommitted ? !statement_has_read_ : !txn_has_read_;
}

void TxnCoordinator::MoveTo(Timestamp ts) {
  txn().read_ts.Forward(ts);
  txn().meta.write_ts.Forward(txn().read_ts);
  refreshed_to_ = txn().read_ts;
}

// A block cannot name the newer versions that the statement has locked.
BlockPipeline* TxnCoordinator::pipeline() {
  return env_.Has(kChangeBlocks) && newer_.empty() && view_sequence_ == 0 ? &blocks_ : nullptr;
}

Status TxnCoordinator::Run(const runtime::Context& context, Batch& batch) {
  env_.CheckPriority(priority_, batch);
  RETURN_IF_ERROR(blocks_.Drain(context, &batch));
  RETURN_IF_ERROR(CheckUsable());
  batch.responses.clear();
  if (batch.requests.empty()) return OkStatus();
  if (!std::all_of(batch.requests.begin(), batch.requests.end(), IsReadOrWrite)) {
    return InvalidArgumentError("a transaction's batch holds reads and writes only");
  }
  if (env_.options.cold && HasColdRequests(batch)) return RunWithColdRows(context, *env_.options.cold, *this, batch);
  if (std::any_of(batch.requests.begin(), batch.requests.end(), IsToConfirm)) return RunChecks(context, batch);
  if (IsTooLargeToSend(batch)) return RunInParts(context, *this, batch);
  if (ReplicatesWriteLocks(batch, unreplicated_locks_)) ReplicateWriteLocks(batch);
  // What waits here was written after the view was opened.
  const bool as_viewed =
      (view_sequence_ != 0 || batch.own_writes_up_to != 0) && std::ranges::all_of(batch.requests, ReadsOnly);
  newer_.NameRows(batch.requests, txn().read_ts, /*is_of_cursor=*/view_sequence_ != 0);
  if (view_sequence_ != 0 && !as_viewed) return RunAsOfNow(context, batch);
  if (view_sequence_ == 0 && as_viewed) {
    view_sequence_ = batch.own_writes_up_to;
    Status status = Send(context, batch);
    view_sequence_ = 0;
    return status;
  }
  if (!as_viewed && (MayBuffer() || buffer_.has_unsent())) {
    ASSIGN_OR_RETURN(const Buffered buffered, RunBuffered(context, batch));
    if (buffered == Buffered::kDone) return OkStatus();
  }
  return Send(context, batch);
}

bool HasMissedHeartbeats(Heartbeat& heartbeat, Timestamp now) {
  const runtime::MutexLock lock(heartbeat.mutex);
  return Duration(now.wall_ns - std::max(heartbeat.confirmed_at, heartbeat.txn.meta.min_ts).wall_ns) >= kAbandonedAfter;
}

Status TxnCoordinator::Send(const runtime::Context& context, Batch& batch) {
  const bool nothing_left = !left_locks_;
  const bool locks_what_it_finds = LocksWhatItFinds(batch);
  TrackLocks(batch);
  // The record is written with the first of what it decides about: a change of lease then takes nothing away (T16).
  const bool makes_record = nothing_left && left_locks_;
  request_.requests.swap(batch.requests);
  newer_.MarkWrites(request_.requests);
  if (makes_record) request_.requests.emplace_back(HeartbeatTxnRequest{});
  SetLimits(batch, request_.header);
  NumberRequests();
  BatchResponse response;
  Status status = SendAndRecover(context, DistSender::Pieces::kMany, response);
  for (int attempt = 0; nothing_left && IsRecordGone(status) && attempt < kRenamesMax; ++attempt) {
    Rename();
    status = SendAndRecover(context, DistSender::Pieces::kMany, response);
  }
  const uint32_t first_sequence = view_sequence_ != 0 ? 0 : txn().meta.sequence;
  if (makes_record) {
    request_.requests.pop_back();
    if (status.ok()) response.responses.pop_back();
  }
  request_.requests.swap(batch.requests);
  status = FinishSend(context, batch, first_sequence, std::move(status), response);
  if (locks_what_it_finds) NoteLocked(batch, first_sequence);
  // Who has found nothing has a record all the same, if the batch has made one: the end of the transaction sees to it.
  if (makes_record && locks_.empty()) locks_.Add(txn().meta.anchor_key, "");
  return status.ok() && !nothing_left ? ConfirmResult(context) : status;
}

// T47. An aborted transaction would have read without its own writes.
Status TxnCoordinator::ConfirmResult(const runtime::Context& context) {
  if (!left_locks_ || !heartbeat_ || !HasMissedHeartbeats(*heartbeat_, env_.clock.Peek())) return OkStatus();
  ORRERY_PROBE(context.runtime(), "client: a result waits for a heartbeat");
  if (ConfirmLocks(context).ok()) return OkStatus();
  if (state_ == State::kOpen) state_ = State::kGaveUp;  // without a response, it may have been aborted as well
  RETURN_IF_ERROR(context.Check());
  return CheckUsable();
}

Status TxnCoordinator::FinishSend(const runtime::Context& context, Batch& batch, uint32_t first_sequence, Status status,
                                  BatchResponse& response) {
  const bool is_lost = status.code() == Code::kAmbiguous;
  if (is_lost) status = LostWriteError(context, txn(), status);
  if (!status.ok()) {
    status = Failed(batch.requests, first_sequence, status);
    if (is_lost && state_ == State::kAborted) state_ = State::kGaveUp;
    return status;
  }
  NoteReads(batch.requests, response.responses);
  if (isolation_ == IsolationLevel::kReadCommitted) newer_.Note(batch.requests, response.responses);
  buffer_.NoteSent(batch.requests);
  checks_.NoteWritten(batch.requests, first_sequence);
  batch.responses = std::move(response.responses);
  if (MayBuffer()) NoteHeld(batch);
  return OkStatus();
}

bool NeedsIntents(const Status& status) {
  const auto* const retry = GetError<TxnRetryError>(status);
  return GetError<RangeKeyMismatchError>(status) != nullptr || (retry != nullptr && retry->detail == kOutrunDetail);
}

// Sends request_ until it is answered, moving the timestamps up where that is sound.
Status TxnCoordinator::SendAndRecover(const runtime::Context& context, DistSender::Pieces pieces,
                                      BatchResponse& response) {
  const Timestamp limit = txn().uncertainty_limit;
  Status status;
  const bool commits = pieces == DistSender::Pieces::kOne;
  std::optional<MonoTime> first_loss;
  for (int resends = 0, losses = 0;; ++resends) {
    if (commits) {
      BeginCommit();
    } else if (resends > 0 && NeedsNewNumbers(request_.requests)) {
      VoidRequests();
      write_sequences_.push_back(last_sequence_ + 1);
      NumberRequests();
    }
    const bool is_statement = isolation_ == IsolationLevel::kReadCommitted && view_sequence_ == 0;
    request_.header.can_forward_read = !MayMoveReads() ? 0 : is_statement ? kAnyLaterSnapshot : 1;
    response = env_.sender.Route(context, request_, pieces);
    TakeTxn(response);
    if (!response.error) {
      if (commits || ClaimLocks(response) || resends - losses >= kResendsMax) break;
      continue;
    }
    status = ToStatus(*response.error);
    const auto* retry = GetError<TxnRetryError>(status);
    if (resends - losses >= kResendsMax) break;
    if (retry && retry->reason == RetryReason::kUncertainty && reads_.WasReadBefore(txn(), request_.requests)) {
      txn().uncertainty_limit = txn().read_ts;
    } else if (!commits && status.code() == Code::kAmbiguous) {
      const DistSenderOptions& routing = env_.options.routing;
      const MonoTime now = context.runtime().clock().MonoNow();
      // A range that splits is available, and the write may have waited for a lock all this time.
      if (!first_loss || status.sqlstate() == kSplitUnderWriteState) first_loss = now;
      if (now - *first_loss >= routing.give_up_after || env_.Planted(PlantedBug::kGivesUpOnLoss)) break;
      const Duration pause = std::min(++losses * routing.backoff_min, routing.backoff_max);
      if (!context.runtime().scheduler().SleepFor(context, pause).ok()) break;
      ORRERY_PROBE(context.runtime(), "client: a write is repeated after a lost response");
    } else if (Status s = Recover(context, status); !s.ok()) {
      status = std::move(s);
      break;
    } else if (commits && retry && retry->reason == RetryReason::kSerializable &&
               (request_.header.writes_global_tables || resends + 1 >= Knob<int>("client.outrun_commits_max"))) {
      ORRERY_PROBE(context.runtime(), "client: a commit is outrun by reads");
      status = RetryError(RetryReason::kSerializable, txn().meta, txn().meta.write_ts, std::string(kOutrunDetail));
      break;
    }
    status = OkStatus();
  }
  txn().uncertainty_limit = limit;
  return status;
}

Status TxnCoordinator::Delegate(const runtime::Context& context, const DelegatedRead& reads) {
  RETURN_IF_ERROR(blocks_.Drain(context));
  RETURN_IF_ERROR(CheckUsable());
  const uint32_t view = view_sequence_ != 0 ? view_sequence_ : reads.own_writes_up_to;
  if (view == 0 && buffer_.OverlapsUnsent(reads.span)) RETURN_IF_ERROR(Flush(context));
  for (int resends = 0;; ++resends) {
    BatchHeader header;
    header.txn = txn();
    header.writes_global_tables = request_.header.writes_global_tables;
    header.txn->meta.sequence = view != 0 ? view : last_sequence_ + 1;
    const StatusOr<std::vector<Span>> covered = reads.read(header);
    if (covered.ok()) {
      std::vector<Request> scans;
      for (const Span& span : *covered) scans.emplace_back(ScanRequest{.span = span});
      if (!env_.Planted(PlantedBug::kForgetsFragmentReads)) NoteReads(scans, {});
      // The caller knows the timestamp and may rely on it, even if it has read no key.
      if (scans.empty()) txn_has_read_ = statement_has_read_ = true;
      return ConfirmResult(context);
    }
    const Status recovered = resends < kResendsMax ? Recover(context, covered.status()) : covered.status();
    if (!recovered.ok()) return Failed({}, 0, recovered);
  }
}

// What the answer says of the transaction.
void TxnCoordinator::TakeTxn(const BatchResponse& response) {
  if (!response.txn || response.txn->meta.id != txn().meta.id) return;
  if (!env_.Planted(PlantedBug::kForgetsForwardedWrite)) txn().meta.write_ts.Forward(response.txn->meta.write_ts);
  AddObserved(txn(), *response.txn);
  // T42: nested statements have no uncertainty interval either, and must see the commits that this request waited for.
  // The clock usually ensures that, but refuses the response's reading while it is far behind.
  if (is_certain_ && isolation_ == IsolationLevel::kReadCommitted) latest_response_.Forward(response.now);
  if (response.txn->read_ts > txn().read_ts && MayMoveReads()) MoveTo(response.txn->read_ts);
}

// OK: send again. Else what to tell the caller.
Status TxnCoordinator::Recover(const runtime::Context& context, const Status& error) {
  const auto* retry = GetError<TxnRetryError>(error);
  if (!retry || retry->aborted() || retry->reason == RetryReason::kDeadlineExceeded) return error;
  if (retry->detail == kLostLockDetail) return error;
  const Timestamp to = std::max({retry->retry_ts, txn().meta.write_ts, txn().read_ts.Next()});
  if (MayMoveReads()) {
    MoveTo(to);
    return OkStatus();
  }
  // READ COMMITTED restarts the statement. REPEATABLE READ keeps its snapshot: a conflict is the user's (40001). A
  // clock's uncertainty is not: a later snapshot in which nothing that was read has changed is the same to him.
  const bool refreshes =
      isolation_ == IsolationLevel::kSerializable ||
      (isolation_ == IsolationLevel::kRepeatableRead && (refreshes_ || retry->reason == RetryReason::kUncertainty));
  if (!refreshes) return error;
  if (Status s = Refresh(context, to); !s.ok()) {
    return GetError<TxnRetryError>(s) && !GetError<TxnRetryError>(s)->aborted() ? error : s;
  }
  return OkStatus();
}

// T12: proves that all reads would give the same at `to`, and moves there.
Status TxnCoordinator::Refresh(const runtime::Context& context, Timestamp to) {
  BatchRequest refresh;
  refresh.header.txn = txn();
  refresh.header.writes_global_tables = request_.header.writes_global_tables;
  refresh.header.txn->read_ts = to;
  refresh.header.txn->meta.write_ts.Forward(to);
  for (const Span& span : reads_.spans()) {
    refresh.requests.emplace_back(RefreshRequest{.span = span, .from = refreshed_to_});
  }
  if (!refresh.requests.empty() && !env_.Planted(PlantedBug::kSkipsRefresh)) {
    const BatchResponse response = env_.sender.Route(context, refresh, DistSender::Pieces::kMany);
    if (response.error) return ToStatus(*response.error);
  }
  MoveTo(to);
  return OkStatus();
}

void TxnCoordinator::NoteReads(const std::vector<Request>& requests, const std::vector<Response>& responses) {
  if (reads_.Note(request_.header, isolation_, requests, responses)) txn_has_read_ = statement_has_read_ = true;
}

// What an error leaves of the transaction.
Status TxnCoordinator::Failed(const std::vector<Request>& requests, uint32_t first_sequence, Status error) {
  const auto* retry = GetError<TxnRetryError>(error);
  if (retry && retry->aborted()) {
    state_ = retry->reason == RetryReason::kDeadlock ? State::kGaveUp : State::kAborted;
    return error;
  }
  const bool condition = GetError<ConditionFailedError>(error) != nullptr;
  if (!retry && !condition && !GetError<LockConflictError>(error)) {
    state_ = State::kFailed;
    return failed_with_ = error;
  }
  if (condition) NoteReads(requests, {});  // the caller has learnt what is there
  // Parts on other ranges may have been written: they do not count (a batch has all of its effect or none).
  const auto written = std::find(write_sequences_.begin(), write_sequences_.end(), first_sequence);
  if (written != write_sequences_.end()) {
    write_sequences_.erase(written);
    txn().ignored.push_back({first_sequence, first_sequence + uint32_t(requests.size()) - 1});
  }
  return error;
}

void TxnCoordinator::BeginStatement() {
  if (isolation_ == IsolationLevel::kReadCommitted) RenewSnapshot();
}

Status TxnCoordinator::RestartStatement(const runtime::Context&, const Status& retry_error) {
  const auto* retry = GetError<TxnRetryError>(retry_error);
  if (!retry) return InternalError("RestartStatement needs a TxnRetryError");
  if (isolation_ != IsolationLevel::kReadCommitted) return retry_error;
  RETURN_IF_ERROR(CheckUsable());
  if (retry->aborted()) return retry_error;
  if (retry->detail == kLostLockDetail && !savepoints_.NoteRestartForLostLock()) return retry_error;
  statement_has_read_ = false;
  MoveTo(std::max({retry->retry_ts, env_.clock.Now(), newer_.newest(), latest_response_}));
  if (is_certain_) txn().uncertainty_limit = txn().read_ts;
  newer_.EndStatement();
  return OkStatus();
}

Status TxnCoordinator::Restart(const runtime::Context& context, const Status& retry_error) {
  const auto* retry = GetError<TxnRetryError>(retry_error);
  if (!retry) return InternalError("Restart needs a TxnRetryError");
  if (state_ == State::kFinished || state_ == State::kFailed) return CheckUsable();
  // Writes to global tables take so long that rivals overlap, and each one's intents would fail the others' refreshes
  // in every epoch. They therefore give up their locks, and return at different times.
  const bool gives_way =
      request_.header.writes_global_tables && left_locks_ && isolation_ == IsolationLevel::kSerializable;
  if (state_ == State::kAborted || state_ == State::kGaveUp || retry->aborted() || gives_way) {
    Release(context, TxnStatus::kAborted);
    const Timestamp not_below = retry->retry_ts;
    Status paused;
    if (gives_way) {
      const int doublings = std::min(++ways_given_, Knob<int>("client.pause_doublings_max"));
      const uint64_t pause_max = uint64_t(kStandingMargin.count()) << doublings;
      paused = context.runtime().scheduler().SleepFor(context, Duration(int64_t(env_.random.Below(pause_max))));
    }
    Reset();
    MoveTo(not_below);
    return paused;
  }
  // The same transaction in its next epoch: what it wrote is void, its locks still keep others out (T9).
  if (!env_.Planted(PlantedBug::kRestartsInSameEpoch)) txn().meta.epoch += 1;
  txn().ignored.clear();
  write_sequences_.clear();
  buffer_.Clear();
  lock_times_ = {};
  checks_.Clear();
  reads_.Clear();
  txn_has_read_ = false;
  statement_has_read_ = false;
  newer_.EndStatement();
  deadline_ = {};
  MoveTo(std::max(retry->retry_ts, env_.clock.Now()));
  if (is_certain_) txn().uncertainty_limit = txn().read_ts;
  if (heartbeat_) {
    runtime::MutexLock lock(heartbeat_->mutex);
    heartbeat_->txn.meta.epoch = txn().meta.epoch;
    heartbeat_->is_ending = false;
  }
  return OkStatus();
}

void CoordinatorEnv::CheckPriority(int32_t priority, const Batch& batch) const {
  ORRERY_ASSERT(priority <= 0 || !recovers_locks || std::ranges::all_of(batch.requests, ReadsOnly),
                "T40: no push aborts a live transaction of normal priority");
}

}  // namespace orrery::kv
