#include "kv/replica/requests/lock_recovery.h"

#include <algorithm>

#include "kv/replica/leaving.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {
namespace {

bool IgnoresMemoryLocks(const Request& request) {
  return ReadsOnly(request) || IsOfKind(request, CommandKind::kSpanRead);
}

}  // namespace

struct LockRecovery::Plan {
  LockHandover locks;
  std::vector<TxnMeta> anchored;
  std::vector<TxnMeta> may_create_record;
};

void LockRecovery::BeginLease(const StateLock& lock, LeaseSequence lease, Timestamp served_until) {
  lease_.store(lease.value(), std::memory_order_release);
  served_until_(lock) = served_until;
}

bool LockRecovery::StillHolds(LeaseSequence lease) const {
  return !lease || lease.value() == lease_.load(std::memory_order_acquire);
}

StatusOr<LeaseSequence> LockRecovery::Await(const runtime::Context& context, const BatchRequest& batch) {
  if (std::ranges::all_of(batch.requests, IgnoresMemoryLocks)) return LeaseSequence();
  for (;;) {
    const uint64_t lease = lease_.load(std::memory_order_acquire);
    if (recovered_.load(std::memory_order_acquire) == lease) return LeaseSequence(lease);
    if (!host_.limits().collect_claims || !host_.HasFeature(Feature::kLockRecovery)) return LeaseSequence();
    RETURN_IF_ERROR(gate_.AwaitLease(context));
    {
      const StateLock lock(state_);
      RETURN_IF_ERROR(state_.CheckRouting(lock, batch));
      if (recovered_ == lease_) continue;
      if (std::exchange(is_running_(lock), true)) {
        RETURN_IF_ERROR(lock.Wait(context, ended_));
        continue;
      }
    }
    const Status status = Run(context);
    {
      const StateLock lock(state_);
      is_running_(lock) = false;
      ended_.NotifyAll();
    }
    RETURN_IF_ERROR(context.Check());
    if (!status.ok()) return status.code() == Code::kAmbiguous ? state_.NotLeaseholder() : status;
  }
}

// Read without latches, and a little early: the push itself judges by a later clock.
bool LockRecovery::SeemsAbandoned(const TxnMeta& txn) const {
  constexpr Duration kEarlierBy = 1s;
  const Timestamp soon{host_.clock().Now().wall_ns + kEarlierBy.count(), 0};
  if (!IsAbandoned({.meta = txn}, soon)) return false;
  const auto stored = eval::ReadTxnRecord(host_.engine(), txn.anchor_key, txn.id);
  if (!stored.ok()) return false;
  TxnRecord record = stored->value_or(TxnRecord{.meta = txn, .status = TxnStatus::kPending});
  const StateLock lock(state_);
  const RecordMark mark = sequencer_.reads(lock).GetRecordMark(txn.id);
  record.last_heartbeat.Forward(mark.alive_at);
  return record.status == TxnStatus::kPending && (*stored || CanCreateRecord(txn, mark)) && IsAbandoned(record, soon);
}

void LockRecovery::ConfirmPushees(const runtime::Context& context, const BatchRequest& batch, LeaseSequence lease) {
  if (!host_.limits().collect_claims || !host_.HasFeature(Feature::kLockRecovery)) return;
  for (const Request& request : batch.requests) {
    const auto* push = std::get_if<PushTxnRequest>(&request);
    if (push == nullptr || !SeemsAbandoned(push->pushee)) continue;
    const std::string& anchor = push->pushee.anchor_key;
    const ClaimsByNode answers =
        host_.limits().collect_claims(context, {{anchor, anchor + '\0'}, state_.lease().start});
    const Timestamp now = host_.clock().Now();
    const auto is_pushee = [&](const TxnClaims& claims) { return claims.txn.id == push->pushee.id; };
    const auto claims_it = [&](const auto& answer) { return std::ranges::any_of(answer.second.txns, is_pushee); };
    if (std::ranges::none_of(answers, claims_it)) continue;
    ORRERY_PROBE(context.runtime(), "replica: a gateway vouches for late heartbeats");
    const StateLock lock(state_);
    if (StillHolds(lease)) sequencer_.reads(lock).MarkAlive(push->pushee.id, now);
  }
}

Status LockRecovery::Run(const runtime::Context& context) {
  const Lease lease = state_.lease();
  const auto range = state_.descriptor();
  if (lease.sequence.value() != lease_) return state_.NotLeaseholder();  // lost, or not yet published
  const ClaimsByNode answers = host_.limits().collect_claims(context, {{range->start, range->end}, lease.start});
  RETURN_IF_ERROR(context.Check());

  const Attendance before = lease.attendance.value_or(Attendance{.recovered_at = lease.start});
  Attendance after{.recovered_at = lease.start};
  Plan plan;
  for (const auto& [node, answer] : answers) {
    const Timestamp since = before.Since(node);
    bool is_complete = true;
    for (const TxnClaims& claims : answer.txns) {
      const bool is_anchored = range->ContainsKey(claims.txn.anchor_key);
      if (is_anchored) plan.anchored.push_back(claims.txn);
      if (claims.since <= since && !Planted(host_, PlantedBug::kRecoversLostLocks)) continue;
      if (is_anchored) {
        ASSIGN_OR_RETURN(const bool is_known, PlanRecord(claims, lease, plan));
        is_complete = is_complete && is_known;
      }
      TxnLocks& held = plan.locks.txns.emplace_back(TxnLocks{.txn = claims.txn});
      for (const ClaimedLock& lock : claims.locks) held.locks.push_back({lock.key, lock.strength, lock.sequence});
    }
    // This lease will declare a transaction of unknown outcome aborted, so no later one may revive it.
    if (is_complete) after.gateways.push_back({node, since});
  }

  const auto proposal = std::make_shared<Proposal>();
  proposal->command.lease_sequence = lease.sequence;
  proposal->command.attendance = std::move(after);
  RETURN_IF_ERROR(proposer_.ProposeAndWait(context, proposal));
  if (CountLocks(plan.locks) > 0) ORRERY_PROBE(context.runtime(), "replica: locks are recovered");
  Install(lease, plan);
  return OkStatus();
}

// T16: a transaction may create its record only if it has certainly neither committed nor been declared aborted.
// Returns false if this replica cannot tell whether it has committed, although another might.
StatusOr<bool> LockRecovery::PlanRecord(const TxnClaims& claims, const Lease& lease, Plan& plan) const {
  const TxnMeta& txn = claims.txn;
  ASSIGN_OR_RETURN(const auto record, eval::ReadTxnRecord(host_.engine(), txn.anchor_key, txn.id));
  const StateLock lock(state_);
  RecordMark mark = sequencer_.reads(lock).GetRecordMark(txn.id);
  if (record || txn.min_ts > lease.start || mark.outcome != TxnStatus::kPending || CanCreateRecord(txn, mark))
    return true;
  if (txn.priority < 0 || IsAbandoned({.meta = txn}, served_until_(lock))) return true;
  if (!claims.commit_from.IsZero() && !Planted(host_, PlantedBug::kRepeatsCommits)) {
    sequencer_.commits(lock).Complete(txn.id, claims.commit_from, mark);
    if (mark.outcome != TxnStatus::kAborted) return mark.outcome == TxnStatus::kCommitted;
  }
  plan.may_create_record.push_back(txn);
  return true;
}

void LockRecovery::Install(const Lease& lease, const Plan& plan) {
  const Timestamp now = host_.clock().Peek();
  const StateLock lock(state_);
  if (!StillHolds(lease.sequence)) return;
  ORRERY_ASSERT(is_running_(lock), "T40: only the task that runs the recovery installs its locks");
  if (!Planted(host_, PlantedBug::kForgetsLocks)) sequencer_.concurrency(lock).ImportLocks(plan.locks);
  // No heartbeat could arrive while the range had no leaseholder.
  for (const TxnMeta& txn : plan.anchored) sequencer_.reads(lock).MarkAlive(txn.id, now);
  // Earlier leases have pushed no transaction above the start of this one.
  for (const TxnMeta& txn : plan.may_create_record)
    sequencer_.reads(lock).AllowRecord(txn.id, txn.min_ts, {.low_water = {}, .pushed_to = lease.start.Next()});
  host_.counters().locks_recovered.fetch_add(CountLocks(plan.locks), std::memory_order_relaxed);
  recovered_.store(lease.sequence.value(), std::memory_order_release);
}

}  // namespace orrery::kv
