// Waiting: for latches and locks (ConcurrencyManager says for whom), for the end of a pushed transaction, for the log.
#include "kv/replica/requests/request_sequencer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "kv/replica/commit_part.h"
#include "kv/replica/eval/eval.h"
#include "kv/replica/eval/late_requests.h"
#include "kv/replica/own_requests.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/lost_lock.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/runtime/activity.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

namespace {

// A shorter lock timeout, which SQL cannot set, only probes for locks.
constexpr Duration kLastQueryTimeoutMin = 1ms;

}  // namespace

// A push that waits here, and how to wake it. Guarded by the replica's mutex.
struct RequestSequencer::WaitingPush final : PushWaiter {
  explicit WaitingPush(const PushTxnRequest& push) : PushWaiter(push.pushee, push.pusher, push.type, push.push_to) {}
  bool woken = false;
  bool outranks = false;
  runtime::CondVar cv;
};

void RequestSequencer::Wake(const StateLock&, const Woken& woken) {
  for (Admission* admission : woken) {
    auto* request = static_cast<PendingRequest*>(admission);
    request->woken = true;
    request->cv.NotifyOne();
  }
}

void RequestSequencer::WakePushers(const StateLock&, const std::vector<PushWaiter*>& waiters) {
  for (PushWaiter* waiter : waiters) {
    auto* push = static_cast<WaitingPush*>(waiter);
    push->woken = true;
    push->cv.NotifyOne();
  }
}

void RequestSequencer::Release(const StateLock& lock, PendingRequest& request) {
  Woken woken;
  concurrency_(lock).Finish(request, woken);
  Wake(lock, woken);
}

void RequestSequencer::Abandon(PendingRequest& request) {
  {
    ToWake to_wake;
    const StateLock lock(state_);
    Woken woken;
    concurrency_(lock).Finish(request, woken);
    to_wake.Add(woken);
  }
  gate_.NudgeHandOver();
}

// OK when woken or when `until` has come.
Status RequestSequencer::WaitWoken(const runtime::Context& context, PendingRequest& request, MonoTime until) {
  const StateLock lock(state_);
  const runtime::Context limited = context.WithDeadline(until);
  while (!request.woken) {
    if (!lock.Wait(limited, request.cv).ok()) return context.Check();  // OK if only our own limit has passed
  }
  return OkStatus();
}

namespace {

// T45. A plain read that meets many intents of a pushed transaction leaves them where they are. Each later reader would
// have to move them again. Precondition: the replica's mutex is held.
void PassPushed(PendingRequest& request, std::vector<ResolveIntentRequest>& resolve, PlantedBug planted) {
  const auto is_plain = [](const LockSpan& lock) { return lock.strength == LockStrength::kNone; };
  if (!std::ranges::all_of(request.spec().locks, is_plain)) return;
  std::erase_if(resolve, [&](ResolveIntentRequest& intent) {
    if (intent.status != TxnStatus::kPending) {
      if (planted != PlantedBug::kPassesCommitted) return false;
      intent.txn.write_ts = Timestamp::Max();
    }
    ORRERY_ASSERT(intent.txn.write_ts > request.spec().read_ts, "T45: only a pushed transaction is passed");
    const auto is_it = [&](const storage::PushedTxn& txn) {
      return txn.id == intent.txn.id && txn.to >= intent.txn.write_ts;
    };
    if (std::ranges::none_of(request.pushed(), is_it)) request.AddPushed({intent.txn.id, intent.txn.write_ts});
    return true;
  });
}

// A scan that meets many locks for the second time is likely to go over all of a large update, which was committed or
// pushed out of its way: the locks from here to its end are resolved at once, or it would look again for each few of
// them. (One that goes backwards has no use for those ahead.)
void WidenToScan(PendingRequest& request, std::vector<ResolveIntentRequest>& resolve) {
  if (resolve.size() < storage::kConflictsMax || resolve.back().span.start < resolve.front().span.start) return;
  if (!std::exchange(request.has_met_many_locks, true)) return;
  const std::string at = resolve.front().span.start;
  const auto& locks = request.spec().locks;
  const auto scan = std::find_if(locks.begin(), locks.end(), [&](const LockSpan& lock) {
    return !lock.span.is_point() && lock.span.Contains(at);
  });
  if (scan == locks.end()) return;
  std::vector<ResolveIntentRequest> widened;
  for (ResolveIntentRequest& r : resolve) {
    const bool is_known = std::any_of(widened.begin(), widened.end(),
                                      [&](const ResolveIntentRequest& w) { return w.txn.id == r.txn.id; });
    if (is_known) continue;
    r.span.end = scan->span.end;
    widened.push_back(std::move(r));
  }
  resolve = std::move(widened);
}

// A request of many keys that met one lock of a finished transaction is likely to meet that transaction again at its
// next key: its locks are resolved over all the request's keys at once, or the batch would be sequenced anew for each.
void WidenToRequest(const PendingRequest& request, std::vector<ResolveIntentRequest>& resolve) {
  const auto& locks = request.spec().locks;
  if (locks.size() < Knob("locks.widened_resolution_keys_min")) return;
  std::string_view first = locks[0].span.start, last = first;
  for (const LockSpan& lock : locks) {
    first = std::min(first, lock.span.start);
    last = std::max(last, lock.span.start);
  }
  for (ResolveIntentRequest& r : resolve) {
    if (!r.span.is_point() || r.span.start < first || last < r.span.start) continue;
    r.span = {std::string(first), std::string(last).append(1, '\0')};
  }
}

}  // namespace

namespace {

// False if the request wants only what its snapshot shows, and that is nothing: its answer is known without the lock.
bool SeesWhatItLocks(RequestSequencer::Reader read, PendingRequest& request) {
  if (request.to_look_at == nullptr) return true;
  BatchRequest look = *request.to_look_at;
  look.header.wait = WaitPolicy::kBlock;
  look.header.can_forward_read = 0;
  auto& get = std::get<GetRequest>(look.requests[0]);
  get = GetRequest{.key = std::move(get.key)};
  BatchResponse response = read(look);
  // After the wait, the snapshot would move past the holder's commit as well.
  const auto* retry = response.error ? std::get_if<TxnRetryError>(&response.error->detail) : nullptr;
  if (retry && retry->reason == RetryReason::kUncertainty) {
    request.nothing_seen = std::make_unique<BatchResponse>(std::move(response));
    return false;
  }
  if (response.error || response.responses.empty()) return true;  // the lock will tell
  request.to_look_at = nullptr;
  const auto* found = std::get_if<GetResponse>(&response.responses[0]);
  if (!found || found->value) return true;
  request.nothing_seen = std::make_unique<BatchResponse>(std::move(response));
  return false;
}

}  // namespace

// Returns with latches held and no known lock in the way. On an error the caller still has to Abandon.
Status RequestSequencer::Admit(const runtime::Context& context, PendingRequest& request,
                               const std::vector<storage::LockConflict>* conflicts, Reader read) {
  for (;;) {
    std::optional<Outcome> admitted;
    {
      const StateLock lock(state_);
      request.woken = false;
      Woken woken;
      if (!gate_.IsLeaving()) {
        admitted = conflicts ? concurrency_(lock).HandleLockConflict(request, *conflicts, woken)
                             : concurrency_(lock).Sequence(request, woken);
      }
      conflicts = nullptr;
      Wake(lock, woken);
    }
    if (!admitted) return state_.NotLeaseholder();
    Outcome& outcome = *admitted;
    const bool waits_for_lock = outcome.kind == Outcome::Kind::kWaitLock || outcome.kind == Outcome::Kind::kResolve;
    if (request.waits_for_latches_only && waits_for_lock) return NotTogether();
    using Waited = PendingRequest::Waited;
    if (outcome.kind != Outcome::Kind::kProceed) {
      request.waited = std::max(request.waited, waits_for_lock ? Waited::kForLocks : Waited::kForLatches);
    }
    switch (outcome.kind) {
      case Outcome::Kind::kProceed: return OkStatus();
      case Outcome::Kind::kWaitLatch: {
        const runtime::ScopedWait waiting(context, runtime::WaitEvent::kLatch);
        // R15. An undecided write keeps its latches beyond the lease, and a removed replica never learns its fate.
        RETURN_IF_ERROR(WaitWoken(context, request, host_.mono_clock().MonoNow() + host_.limits().election_timeout));
        break;
      }
      case Outcome::Kind::kWaitLock: {
        if (!SeesWhatItLocks(read, request)) return CancelledError("there is nothing to lock");
        host_.counters().lock_waits.fetch_add(1, std::memory_order_relaxed);
        std::optional<RequestFence::Ticket> ticket;
        if (request.maybe_late != nullptr) {  // T47: a late request would cause deadlocks
          const StateLock lock(state_);
          RETURN_IF_ERROR(CheckNotLate(concurrency_(lock).fence(), {}, lock->lease, *request.maybe_late));
          ticket = concurrency_(lock).fence().BeginWait(request.maybe_late->header.txn->meta);
        }
        const Status waited = WaitForLock(context, request, outcome.lock);
        if (ticket) {
          const Timestamp now = host_.clock().Now();
          const StateLock lock(state_);
          concurrency_(lock).fence().EndWait(*ticket, now);
        }
        RETURN_IF_ERROR(waited);
        break;
      }
      case Outcome::Kind::kResolve:
        for (const auto& resolve : outcome.resolve) {
          if (resolve.status == TxnStatus::kCommitted) request.committed_in_the_way.Forward(resolve.txn.write_ts);
        }
        if (outcome.resolve.size() >= Knob("locks.passed_intents_min")) {
          const StateLock lock(state_);
          PassPushed(request, outcome.resolve, host_.limits().planted);
        }
        WidenToScan(request, outcome.resolve);
        WidenToRequest(request, outcome.resolve);
        RETURN_IF_ERROR(ResolveLocks(context, std::move(outcome.resolve)));
        break;
    }
    RETURN_IF_ERROR(gate_.CheckLease());
  }
}

Status RequestSequencer::AcquireLatches(const runtime::Context& context, PendingRequest& request) {
  ORRERY_ASSERT(request.to_look_at == nullptr, "a request of the replica itself reads no row");
  return Admit(context, request, nullptr, [](const BatchRequest&) { return BatchResponse(); });
}

// Until the request may look again. Its patience is for one lock: how many it needs, or how much it does, does not
// count.
Status RequestSequencer::WaitForLock(const runtime::Context& context, PendingRequest& request, const LockWait& wait) {
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kLock);
  const MonoTime now = host_.mono_clock().MonoNow();
  if (request.lock_awaited != wait.key) {
    request.lock_awaited = wait.key;
    request.lock_awaited_since = now;
  }
  const bool is_limited = request.lock_timeout > Duration(0);
  const runtime::Context limited =
      is_limited ? context.WithDeadline(request.lock_awaited_since + request.lock_timeout) : context;
  Status status;
  if (wait.push_after > Duration(0)) status = WaitWoken(limited, request, now + wait.push_after);
  if (status.ok()) {
    std::optional<LockWait> target;
    {
      const StateLock lock(state_);
      if (!request.woken) target = concurrency_(lock).PushTarget(request);
    }
    if (target) status = PushHolder(limited, request, *target);
  }
  if (!is_limited || limited.Check().ok() || !context.Check().ok()) return status;
  // A finished transaction blocks no request, even if its locks have not been released yet.
  if (request.lock_timeout >= kLastQueryTimeoutMin && !wait.is_claim) {
    LockWait query = wait;
    query.fail_if_pending = true;
    const MonoTime deadline =
        request.lock_awaited_since + request.lock_timeout + KnobTime("replica.last_holder_query_timeout");
    if (PushHolder(context.WithDeadline(deadline), request, query).ok()) return OkStatus();
    RETURN_IF_ERROR(context.Check());
  }
  return ToStatus(KvError{LockConflictError{.locks = {{wait.key, wait.holder}}, .timed_out = 1}, std::nullopt});
}

// Whether the request has to wait no more, or for another than `target`.
bool RequestSequencer::IsOutdated(const StateLock& lock, const PendingRequest& request, const LockWait& target) const {
  if (request.woken) return true;
  const auto now = concurrency_(lock).PushTarget(request);
  return !now || now->holder.id != target.holder.id;
}

namespace {

// A transaction that is STAGING may have been acknowledged: it is neither at work nor finished (T11). Who only looks
// waits for its end, too, which is a message away: by a push, since that cannot end it.
StatusOr<TxnRecord> SendPush(const runtime::Context& context, Sender& sender, const BatchHeader& header,
                             PushTxnRequest push) {
  for (;;) {
    ASSIGN_OR_RETURN(auto answer, SendOne<PushTxnResponse>(context, sender, header, push));
    if (answer.pushee.status != TxnStatus::kStaging) return std::move(answer.pushee);
    if (push.type == PushType::kQuery) push.type = PushType::kAbort;
  }
}

}  // namespace

// Whether the request waits for a key that its transaction had locked in memory under an earlier lease.
bool RequestSequencer::HasLostLock(const PendingRequest& request, std::string_view key) const {
  if (request.sent == nullptr) return false;
  const TxnMeta& txn = request.sent->header.txn->meta;
  const StateLock lock(state_);
  const auto has_lost = [&](const auto& command) {
    if constexpr (requires { command.locked_at; }) {
      return !command.locked_at.IsZero() && command.locked_at <= std::max(lock->lease.start, txn.min_ts) &&
             command.key == key &&
             concurrency_(lock).FateOfLock(txn, key, LockStrength::kKeyShared, command.locked_at) != LockFate::kHeld;
    }
    return false;
  };
  return std::ranges::any_of(request.sent->requests, [&](const Request& one) { return std::visit(has_lost, one); });
}

// Whether a request that has lost its lock fails instead of waiting for the holder (T21). The wait would be in vain if
// the holder writes the row. It could also close a cycle through an advisory or table lock, whose victim would be the
// session that waits for that lock.
StatusOr<bool> RequestSequencer::YieldsLostLock(const PendingRequest& request, const LockWait& target) const {
  const TxnMeta& txn = request.sent->header.txn->meta;
  // A holder with the same owner is this transaction's former ID (T16), whose locks are being released.
  if (target.is_claim || target.push != PushType::kAbort || OwnerOf(target.holder.id) == OwnerOf(txn.id)) return false;
  const auto checks_reference = [&](const Request& one) {  // which survives the holder's updates (T23)
    const auto* const get = std::get_if<GetRequest>(&one);
    return get != nullptr && get->key == target.key && get->lock == LockStrength::kKeyShared;
  };
  if (std::ranges::any_of(request.sent->requests, checks_reference)) return false;
  // An earlier request may have replicated the lock, which the lock table then need not know.
  ASSIGN_OR_RETURN(const bool is_stored,
                   eval::HasStoredLock(host_.engine(), txn, target.key, LockStrength::kKeyShared));
  return !is_stored && !Planted(host_, PlantedBug::kAwaitsLostLocks);
}

// Pushes beside the request: the queue moves on meanwhile (a claim ends when its statement starts anew), and who
// seems to wait for a transaction that waits for him in truth would pass for a deadlock. OK: look again.
Status RequestSequencer::PushHolder(const runtime::Context& context, PendingRequest& request, const LockWait& target) {
  PushTxnRequest push;
  push.pushee = target.holder;
  if (request.spec().txn) push.pusher = *request.spec().txn;
  // T21: such a wait breaks the order in which the client took its locks, so no other client may pay for a deadlock.
  bool yields = false;
  if (push.pusher && HasLostLock(request, target.key)) {
    push.pusher->priority = std::min(push.pusher->priority, -1);
    ASSIGN_OR_RETURN(yields, YieldsLostLock(request, target));
  }
  push.type = target.fail_if_pending || yields ? PushType::kQuery : target.push;
  push.push_to = target.push_to;
  const BatchHeader header = OwnHeader(host_);
  std::optional<StatusOr<TxnRecord>> pushee;
  const auto scope = context.WithCancel();
  const auto task = context.runtime().scheduler().Spawn(
      scope.context, {.name = "push"}, [this, &header, &push, &pushee, &request](const runtime::Context& c) {
        StatusOr<TxnRecord> answer = SendPush(c, host_.sender(), header, push);
        const StateLock lock(state_);
        pushee = std::move(answer);
        request.cv.NotifyOne();
      });
  bool outdated = false;
  {
    const StateLock lock(state_);
    while (!pushee && !outdated && context.Check().ok()) {
      (void)lock
          .Wait(context.WithDeadline(host_.mono_clock().MonoNow() + KnobTime("replica.lock_holder_poll")), request.cv)
          .ok();
      outdated = IsOutdated(lock, request, target);
    }
    outdated = outdated || IsOutdated(lock, request, target);
  }
  scope.Cancel();
  task->Join();
  // Out of time: that is certain for the request, whatever became of the push.
  RETURN_IF_ERROR(context.Check());
  if (!pushee->ok()) return outdated ? OkStatus() : pushee->status();
  if (yields && !outdated && (*pushee)->status == TxnStatus::kPending) {
    ORRERY_PROBE(context.runtime(), "replica: a lost lock is left to its new holder");
    return LostLockError(*push.pusher);
  }
  return NotePushed(request, target, **pushee);
}

Status RequestSequencer::NotePushed(PendingRequest& request, const LockWait& target, const TxnRecord& record) {
  const bool finished = record.status == TxnStatus::kCommitted || record.status == TxnStatus::kAborted;
  if (target.fail_if_pending && !finished) {
    return ToStatus(KvError{LockConflictError{{LockConflict{target.key, target.holder}}}, std::nullopt});
  }
  if (!finished) request.seen_pending.push_back(record.meta.id);
  const StateLock lock(state_);
  Woken woken;
  concurrency_(lock).OnTxnRecord(record, woken);
  Wake(lock, woken);
  return OkStatus();
}

// Locks that mean something only while, or only after, their holders are at work. T11: an intent in the uncertainty
// interval is a value only if its transaction has committed; pending now, it was not committed when the reader began.
// SKIP LOCKED leaves out what somebody holds who has not finished.
Status RequestSequencer::AskHolders(const runtime::Context& context, const std::vector<storage::LockConflict>& locks,
                                    std::vector<std::string>& seen_pending) {
  std::vector<ResolveIntentRequest> finished;
  std::map<std::string_view, TxnRecord> records;  // by transaction
  for (const storage::LockConflict& lock : locks) {
    if (Planted(host_, PlantedBug::kTakesIntentsForPending)) {
      seen_pending.push_back(lock.txn.id);
      continue;
    }
    auto record = records.find(lock.txn.id);
    const bool first = record == records.end();
    if (first) {
      const PushTxnRequest query{.pushee = lock.txn, .type = PushType::kQuery};
      ASSIGN_OR_RETURN(TxnRecord asked, SendPush(context, host_.sender(), OwnHeader(host_), query));
      record = records.emplace(lock.txn.id, std::move(asked)).first;
    }
    const auto& [id, holder] = *record;
    if (holder.status == TxnStatus::kPending) {
      if (first) seen_pending.push_back(lock.txn.id);
      continue;
    }
    ResolveIntentRequest resolve{.span = {lock.key, ""}, .txn = lock.txn, .status = holder.status,
                                 .ignored = holder.ignored};
    resolve.txn.write_ts = holder.meta.write_ts;
    resolve.txn.epoch = std::max(resolve.txn.epoch, holder.meta.epoch);
    finished.push_back(std::move(resolve));
  }
  return finished.empty() ? OkStatus() : ResolveLocks(context, std::move(finished));
}

namespace {

// A resolution may be repeated (T17), so one whose outcome is not known leaves nothing unknown about the request
// that met the locks.
Status ResolutionStatus(const Status& status) {
  if (status.code() != Code::kAmbiguous) return status;
  return UnavailableError("locks in the way could not be resolved: " + std::string(status.message()));
}

}  // namespace

// Single keys go in one batch, as one command a range: a scan may meet very many.
Status RequestSequencer::ResolveLocks(const runtime::Context& context, std::vector<ResolveIntentRequest> requests) {
  BatchRequest points{OwnHeader(host_)};
  for (auto& request : requests) {
    if (request.span.is_point()) {
      points.requests.push_back(std::move(request));
    } else {
      RETURN_IF_ERROR(ResolutionStatus(ResolveWholeSpan(context, host_, std::move(request))));
    }
  }
  if (points.requests.empty()) return OkStatus();
  return ResolutionStatus(ErrorIn(host_.sender().Send(context, points)));
}

// T21. Takes over from evaluation: leaves the latches, and waits until the record has changed so that the push
// may succeed, or until `until`. Fails if the pusher is to give way.
Status RequestSequencer::WaitForPushee(const runtime::Context& context, const PushTxnRequest& push,
                                       PendingRequest& request, MonoTime until, bool& outranks) {
  WaitingPush waiter(push);
  {
    const StateLock lock(state_);
    pushes_(lock).Enqueue(waiter);  // before the latch on the record goes: no change can be missed
    Release(lock, request);
  }
  gate_.NudgeHandOver();
  Status status;
  for (bool is_late = false; status.ok(); is_late = host_.mono_clock().MonoNow() >= until) {
    {
      const runtime::Context limited = context.WithTimeout(KnobTime("replica.deadlock_poll"));
      const StateLock lock(state_);
      if (waiter.outranks || (is_late && !waiter.MayBeInDeadlock())) break;
      while (!waiter.woken && lock.Wait(limited, waiter.cv).ok()) {
      }
      if (waiter.woken) break;
    }
    status = context.Check();
    if (status.ok()) status = gate_.CheckLease();
    if (status.ok() && waiter.pusher() && !waiter.pusher()->anchor_key.empty()) status = AskPusher(context, waiter);
  }
  const StateLock lock(state_);
  pushes_(lock).Dequeue(waiter);
  outranks = waiter.outranks;
  return status;
}

namespace {

// One line a wait, as PostgreSQL has them: sessions are known by their backend pids.
KvError DeadlockError(const std::string& victim, const std::vector<TxnMeta>& members) {
  const auto process = [](const TxnMeta& txn) { return "rocess " + std::to_string(OwnerOf(txn.id)); };
  TxnRetryError error{RetryReason::kDeadlock, victim, Timestamp(), ""};
  for (size_t i = 0; i < members.size(); ++i) {
    const TxnMeta& waiter = members[i == 0 ? 0 : members.size() - i];
    const TxnMeta& holder = members[members.size() - 1 - i];
    if (i > 0) error.detail += "\n";
    error.detail += "P" + process(waiter) + " waits for ShareLock on transaction " +
                    HexEncode(std::string_view(holder.id).substr(std::min(holder.id.size(), kTxnOwnerBytes), 4)) +
                    "; blocked by p" + process(holder) + ".";
    error.owners.push_back(OwnerOf(waiter.id));
  }
  return KvError{std::move(error), std::nullopt};
}

}  // namespace

Status RequestSequencer::AskPusher(const runtime::Context& context, WaitingPush& waiter) {
  const PushTxnRequest query{.pushee = *waiter.pusher(), .type = PushType::kQuery};
  const auto answer = SendOne<PushTxnResponse>(context, host_.sender(), OwnHeader(host_), query);
  const StateLock lock(state_);
  if (waiter.woken) return OkStatus();
  if (!answer.ok()) {  // asked again at the next poll; old edges must not prolong the wait
    pushes_(lock).Report(waiter, {.meta = *waiter.pusher()}, {});
    return OkStatus();
  }
  switch (pushes_(lock).Report(waiter, answer->pushee, answer->waiters)) {
    case TxnWaitQueue::Verdict::kWait: return OkStatus();
    case TxnWaitQueue::Verdict::kOutranks:
      ORRERY_PROBE(context.runtime(), "replica: a read ends a deadlock");
      waiter.outranks = true;
      return OkStatus();
    case TxnWaitQueue::Verdict::kVictim:
      return ToStatus(DeadlockError(waiter.pusher()->id, waiter.deadlock()));
    case TxnWaitQueue::Verdict::kAborted:
      return ToStatus(KvError{TxnRetryError{RetryReason::kAbortedByPusher, waiter.pusher()->id, Timestamp(), ""},
                              std::nullopt});
  }
  return OkStatus();
}

void RequestSequencer::ReportLocks(std::vector<LockReport>& reports, size_t reports_max) const {
  std::shared_ptr<const RangeDescriptor> range;
  {
    const StateLock lock(state_);
    concurrency_(lock).ReportLocks(reports, reports_max);
    range = lock->descriptor;
  }
  if (!range || reports.size() >= reports_max) return;
  const auto held = storage::MvccScanLocks(host_.engine(), range->start, range->end, reports_max - reports.size());
  if (!held.ok()) return;  // whoever needs them will say so
  for (const storage::LockConflict& lock : *held) {
    reports.push_back({.key = lock.key,
                       .txn = lock.txn,
                       .strength = lock.strength,
                       .durability = LockDurability::kReplicated,
                       .granted = 1});
  }
}

// Locks and marks become known to later requests while the latches are still held.
void RequestSequencer::ApplyLocalEffects(const StateLock& lock, const eval::LocalEffects& effects, const TxnMeta& txn,
                                         PendingRequest* request, ToWake& to_wake) {
  Woken woken;
  for (const auto& taken : effects.acquired) {
    concurrency_(lock).OnLockAcquired(txn, taken.key, taken.strength, taken.durability);
  }
  for (const auto& mark : effects.marks) {
    if (mark.change.kind == RecordMarkChange::Kind::kFinished) {
      reads_(lock).MarkFinished(mark.txn_id, mark.change.outcome, mark.change.ts, mark.min_ts);
    } else {
      reads_(lock).MarkPushed(mark.txn_id, mark.change.ts, mark.min_ts);
    }
  }
  if (!effects.resolved.empty()) SetFences(concurrency_(lock).fence(), effects.resolved, host_.clock().Peek());
  for (const auto& resolved : effects.resolved) {
    if (!resolved.given_back.empty()) {
      concurrency_(lock).OnGivenBack(resolved.txn, resolved.given_back, SpanRef(resolved.span), woken);
      continue;
    }
    concurrency_(lock).OnLockUpdated(resolved.txn, resolved.status, SpanRef(resolved.span), woken);
  }
  const auto tell = [&](const TxnRecord& record) {
    concurrency_(lock).OnTxnRecord(record, woken);
    WakePushers(lock, pushes_(lock).OnRecord(record));
  };
  if (effects.record) tell(*effects.record);
  for (const TxnRecord& record : effects.recovered) tell(record);
  if (request) concurrency_(lock).Finish(*request, woken);
  to_wake.Add(woken);
}

LockTable::Exported RequestSequencer::ExportLocks(const StateLock& lock, std::string_view start,
                                                  size_t bytes_max) const {
  LockTable::Exported out = concurrency_(lock).ExportLocks(start, bytes_max);
  for (TxnLocks& of : out.locks.txns) {
    if (of.txn.anchor_key < start || !lock->descriptor->ContainsKey(of.txn.anchor_key)) continue;
    const RecordMark mark = reads_(lock).GetRecordMark(of.txn.id);
    if (CanCreateRecord(of.txn, mark)) of.record = UnwrittenRecord{mark.low_water, mark.pushed_to};
  }
  return out;
}

void RequestSequencer::OnLeaseLost(const StateLock& lock) {
  Woken woken;
  concurrency_(lock).OnLeaseLost(woken);
  Wake(lock, woken);
  WakePushers(lock, pushes_(lock).Clear());
}

RequestSequencer::Bytes RequestSequencer::MeasureCaches() const {
  const StateLock lock(state_);
  return {reads_(lock).read_bytes(),
          reads_(lock).mark_bytes() + commits_(lock).bytes() + concurrency_(lock).cached_bytes()};
}

void RequestSequencer::ForgetReadsUpTo(Timestamp ts) {
  const StateLock lock(state_);
  reads_(lock).ForgetReadsUpTo(ts);
}

void RequestSequencer::ForgetTransactionsUpTo(Timestamp ts) {
  const StateLock lock(state_);
  reads_(lock).ForgetMarksUpTo(ts);
  commits_(lock).Trim(ts);
  concurrency_(lock).fence().ForgetUpTo(ts);
  concurrency_(lock).ReleaseCache();
}

}  // namespace orrery::kv
