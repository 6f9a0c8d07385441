// Handing the lease over with what only memory knows (docs/design/transactions.md, "Locks go with the lease").
//
//   closed: nothing new is admitted ─► no latch is held: locks are exact ─► proposed: the lease is over
//     ─► applied here, kept by every replica ─► leadership is transferred ─► the next lease takes them over
#include "kv/replica/care.h"
#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

namespace {

// HeldLock::since is a field of commands from the version on that brought this feature.
constexpr Feature kLockSequences = Feature::kZones;

void ForgetSequences(LockHandover& handed_over) {
  for (TxnLocks& of : handed_over.txns) {
    for (HeldLock& lock : of.locks) lock.since = 0;
  }
}

}  // namespace

// B11, R6. Inside a cycle. A lease with nothing to hand over goes at once.
Status Replica::TransferLeadershipTo(NodeId target, LeaseMove move, MonoTime now) {
  if (!group_.raft() || !group_.descriptor()) return FailedPreconditionError("the replica is not initialised");
  const ReplicaDescriptor* to = group_.descriptor()->FindNode(target);
  if (!to || to->type != ReplicaType::kVoter) return InvalidArgumentError("the target holds no voter of this range");
  if (to->replica == id_) return OkStatus();
  if (peer_space_.IsFull(to->replica)) return FailedPreconditionError("the disk of the target is full");
  if (fitness_.Of(to->replica) > Care(*this).health())
    return FailedPreconditionError("the target's replica is less fit");
  return BeginHandOver(to->replica, move, now);
}

Status Replica::BeginHandOver(ReplicaId target, LeaseMove move, MonoTime now) {
  if (leaving_) {
    return leaving_->target == target ? OkStatus() : FailedPreconditionError("the lease is moving elsewhere");
  }
  const bool serving = gate_.lease().is_serving();
  {
    const StateLock lock(state_);
    follower_reads_.StopLending(lock);  // until the lease turns out to stay
    if ((serving && sequencer_.concurrency(lock).lock_count() > 0) || follower_reads_.lent(lock).over_at() > now) {
      const Duration patience = host_.limits().election_timeout / (move == LeaseMove::kRequired ? 2 : 10);
      leaving_ = Leaving{.target = target, .move = move, .patience = now + patience};
      gate_.Close(lock, now + 2 * host_.limits().election_timeout);
    } else if (serving) {
      // Nothing carries a lock that is taken from now on, so its request must find the lease run out (T27).
      gate_.lease().Expire();
    }
  }
  return leaving_ ? OkStatus() : TransferNow(target, now);
}

Status Replica::TransferNow(ReplicaId target, MonoTime now) {
  leaving_.reset();
  Timestamp lent_until;
  {
    const StateLock lock(state_);
    ORRERY_ASSERT(follower_reads_.lent(lock).over_at() <= now,
                  "I26: a lease leaves when nobody reads on its behalf any more");
    lent_until = follower_reads_.lent(lock).read_max();
  }
  host_.clock().Forward(lent_until);
  const Status status = group_.raft()->TransferLeadership(target, now);
  UpdateServing(now);  // B11: stops before the message leaves
  // R6: all reads under this lease lie at or below our clock (T3), those of earlier ones below its start. So the next
  // lease need not start where the promise ends, ahead of all clocks. After serving has stopped: a reader whose clock
  // reading comes after this one sees that, too, and does not answer (T27).
  const bool knows_all = group_.lease().term == group_.soft_state().term && group_.lease().holder.replica == id_;
  if (status.ok() && knows_all) group_.raft()->SetReadsEnd(host_.clock().Now());
  return status;
}

// In each cycle while the lease is leaving.
void Replica::ContinueHandOver(MonoTime now) {
  if (!leaving_) return;
  const ReplicaId target = leaving_->target;
  if (leaving_->proposed) {
    if (!inherited_ || !group_.HasEnded(inherited_->sequence)) return;  // not applied yet
    lease_proposed_ = false;  // should the transfer fail, a new lease of ours inherits as anybody's would
    (void)TransferNow(target, now).ok();
    return;
  }
  const bool required = leaving_->move == LeaseMove::kRequired;
  LockTable::Exported locks;
  bool idle = false;
  {
    const StateLock lock(state_);
    if (follower_reads_.lent(lock).over_at() > now) return;  // soon, and nothing is lent any more
    idle = sequencer_.concurrency(lock).idle();
    if (idle) locks = sequencer_.ExportLocks(lock, "", Knob("locks.handover_bytes_max"));
  }
  if (!idle && now < leaving_->patience) return;
  // Requests that take their time, or more locks than a command carries.
  if (!required && !(idle && locks.complete)) return OpenAdmission();
  if (!idle) return (void)TransferNow(target, now).ok();
  auto proposal = std::make_shared<Proposal>();
  proposal->command.lease_sequence = group_.lease().sequence;
  const size_t carried = CountLocks(locks.locks);
  if (!host_.HasFeature(kLockSequences)) ForgetSequences(locks.locks);
  proposal->command.lock_handover = std::move(locks.locks);
  if (!proposals_.ProposeNow(proposal).ok()) {
    if (required) return (void)TransferNow(target, now).ok();
    return OpenAdmission();
  }
  // From here on nothing is served or proposed under this lease, whatever becomes of the proposal.
  leaving_->proposed = true;
  leaving_->locks_carried = carried;
  group_.EndLease();
  UpdateServing(now);
}

// B44: only under the lease that follows the one that was handed over. Any other knows nothing of what happened
// to these locks and records in between. The group's lease is still the previous one.
void Replica::TakeOver(const Lease& lease, Holder holder) {
  const std::optional<Inherited> inherited = std::exchange(inherited_, std::nullopt);
  const bool takes_over = holder != Holder::kAnother && inherited && inherited->sequence.Next() == lease.sequence;
  if (inherited && inherited->is_of_split && !takes_over) {
    host_.counters().locks_lost.fetch_add(CountLocks(inherited->locks), std::memory_order_relaxed);
  }
  if (holder == Holder::kAnother) return;
  gate_.lease().Begin(lease.start);
  const StateLock lock(state_);
  Woken woken;
  sequencer_.concurrency(lock).OnLeaseLost(woken);  // what late requests of an earlier lease of ours have left
  sequencer_.concurrency(lock).OnLeaseAcquired(group_.lease().start);
  sequencer_.concurrency(lock).fence().BeginLease(lease.start);
  recovery_.BeginLease(lock, lease.sequence,
                       group_.lease().term == lease.term
                           ? lease.start
                           : std::max(group_.lease().start, group_.raft()->PriorReadPromise()));
  const Timestamp reads_low_water = Planted(host_, PlantedBug::kNoLowWater) ? Timestamp() : lease.start;
  sequencer_.reads(lock).RaiseLowWater({reads_low_water, lease.start});  // T8, B26, B27
  if (takes_over) {
    sequencer_.concurrency(lock).ImportLocks(inherited->locks);
    for (const TxnLocks& of : inherited->locks.txns) {
      if (of.record) sequencer_.reads(lock).AllowRecord(of.txn.id, of.txn.min_ts, *of.record);
    }
    host_.counters().locks_inherited.fetch_add(CountLocks(inherited->locks), std::memory_order_relaxed);
  }
  sequencer_.Wake(lock, woken);
}

void Replica::InheritFromLeftHalf(LockHandover locks) {
  inherited_ = Inherited{.sequence = group_.lease().sequence, .locks = std::move(locks), .is_of_split = true};
}

// ---- Admission.

void Replica::OpenAdmission() {
  leaving_.reset();
  gate_.Open();
}

// At the end of a cycle: who waits to be admitted hears who the next leaseholder is, as soon as that is known.
void Replica::MaybeOpenAdmission(MonoTime now) {
  if (leaving_ || !gate_.IsLeaving()) return;
  const bool serves = gate_.lease().is_serving();
  const bool elsewhere = group_.soft_state().leader && group_.soft_state().leader != id_;
  const bool late = gate_.IsOverdue(now);
  if (serves || elsewhere || late) OpenAdmission();
}

}  // namespace orrery::kv
