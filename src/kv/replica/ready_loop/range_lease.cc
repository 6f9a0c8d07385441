// Handing the lease over with what only memory knows (docs/design/transactions.md, "Locks go with the lease").
//
//   closed: nothing new is admitted ─► no latch is held: locks are exact ─► proposed: the lease is over
//     ─► applied here, kept by every replica ─► leadership is transferred ─► the next lease takes them over
#include "kv/replica/ready_loop/range_lease.h"

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

namespace {

constexpr Duration kServedPastLease = 3s;  // by a planted bug
// More than a restart explains.
constexpr Duration kPromiseWaitMax = 5s;

// Commands have these fields of HeldLock from the versions on that brought the features.
constexpr Feature kLockSequences = Feature::kZones;
constexpr Feature kLocksWithoutWrites = Feature::kStandingLeases;

void ClearInactiveFields(ReplicaHost& host, LockHandover& handed_over) {
  if (host.HasFeature(kLocksWithoutWrites)) return;
  const bool has_sequences = host.HasFeature(kLockSequences);
  for (TxnLocks& of : handed_over.txns) {
    for (HeldLock& lock : of.locks) {
      if (!has_sequences) lock.since = 0;
      lock.covers_no_write = false;
    }
  }
}

}  // namespace

// ---- Acquiring and serving.

void RangeLease::OnSoftStateChanged(const raft::SoftState& before) {
  const bool same_term = before.term == group_.soft_state().term;
  if (before.role == raft::Role::kLeader && (!group_.leads() || !same_term)) {
    if (!Planted(host_, PlantedBug::kServesPastLease)) StopServing();
    leaving_.reset();
  }
  if (!same_term) lease_proposed_ = false;
}

// An earlier leader's promise may lie in the future (a restart finds only the bound of what was promised). The
// lease waits until timestamps above it are acceptable to everybody's clocks. One further ahead than that is of a time
// when the clocks were ahead: MaybeProposeLease goes on from there.
bool RangeLease::LeaseIsDue(MonoTime now) const {
  if (!group_.leads() || lease_proposed_ || leaving_ || !group_.descriptor()) return false;
  if (!group_.raft()->LeaseAt(now).held) return false;
  return group_.raft()->PriorReadPromise().wall_ns <=
         host_.clock().PhysicalNowNs() + PromiseAhead(host_.clock().max_offset()).count();
}

// B13: a leader serves nothing until its own lease is applied under its own term; it may propose one once an
// entry of its term is applied (LeaseStatus::held), so the sequence follows every earlier lease.
void RangeLease::MaybeProposeLease(MonoTime now) {
  const bool leads = group_.leads();
  if (leads && group_.raft()->PriorReadPromise().wall_ns > host_.clock().PhysicalNowNs() + kPromiseWaitMax.count()) {
    host_.clock().Forward(group_.raft()->PriorReadPromise());
  }
  if (!LeaseIsDue(now)) return;
  const ReplicaDescriptor* self = group_.descriptor()->FindReplica(group_.id());
  if (!self) return;
  Lease lease;
  lease.sequence = group_.lease().sequence.Next();
  lease.holder = *self;
  lease.term = group_.soft_state().term;
  lease.start = host_.clock().Now();
  lease.start.Forward(group_.lease().start);               // T5
  lease.start.Forward(group_.raft()->PriorReadPromise());  // B29: and the bound is on disk from now on
  proposals_.ResumeAfterApplied();
  auto proposal = std::make_shared<Proposal>();
  proposal->command.lease = lease;
  proposal->command.lease_sequence = group_.lease().sequence;
  lease_proposed_ = proposals_.ProposeNow(proposal).ok();
}

// Called at each tick: a range that is read keeps its promise ahead of the clock, an idle one lets it lapse. The
// physical clock counts: a new lease moves the hybrid clock up to the former promise, so that a promise measured
// from there would run ahead by one more step with each lease, until other nodes refuse its timestamps.
void RangeLease::RaisePromise() {
  group_.raft()->SetReadPromise({host_.clock().PhysicalNowNs() + PromiseAhead(host_.clock().max_offset()).count(), 0});
}

void RangeLease::ExtendPromise(int64_t wanted_ns) {
  if (!group_.raft()) return;
  const int64_t ahead = host_.clock().PhysicalNowNs() + PromiseAhead(host_.clock().max_offset()).count();
  group_.raft()->SetReadPromise({std::max(wanted_ns, ahead), 0});
  (void)group_.raft()->ReadIndex(0).ok();  // carries it to the others now, not with the next heartbeat
}

void RangeLease::UpdateServing(MonoTime now) {
  const bool ours = group_.HoldsLease() && fitness_.own() < ReplicaHealth::kDiffers;
  raft::LeaseStatus status = ours ? group_.raft()->LeaseAt(now) : raft::LeaseStatus{};
  if (Planted(host_, PlantedBug::kServesPastLease)) {
    if (!status.held && gate_.lease().IsValidAt(now)) return;
    status.valid_until = status.valid_until + kServedPastLease;
  }
  if (gate_.lease().NoteLapse(now, !quiescence_.is_quiet() && !leaving_)) ++host_.counters().leases_expired;
  NoteOwnership(status.held);
  if (!status.held) {
    if (gate_.lease().is_serving()) StopServing();
    return;
  }
  if (!leaving_) follower_reads_.ResumeLending();
  if (gate_.lease().Extend(now, status.valid_until, status.promised_read_ts)) {
    const StateLock lock(state_);
    gate_.NotifyLeaseChanged(lock);
  }
}

void RangeLease::NoteOwnership(bool owns) {
  if (gate_.lease().SetOwned(owns)) host_.counters().leases.fetch_add(owns ? 1 : -1, std::memory_order_relaxed);
  if (owns || !gate_.lease().EndRenewal()) return;
  const StateLock lock(state_);
  gate_.NotifyLeaseChanged(lock);  // the lease that was waited for is lost
}

void RangeLease::StopServing() {
  if (gate_.lease().NoteLapse(host_.mono_clock().MonoNow(), !leaving_)) ++host_.counters().leases_expired;
  NoteOwnership(false);
  gate_.lease().Stop();
  const StateLock lock(state_);
  const size_t held = CountLocks(sequencer_.concurrency(lock).ExportLocks("", SIZE_MAX).locks);
  const size_t carried = leaving_ ? std::min(leaving_->locks_carried, held) : 0;
  host_.counters().locks_lost.fetch_add(held - carried, std::memory_order_relaxed);
  sequencer_.OnLeaseLost(lock);
  gate_.NotifyLeaseChanged(lock);
}

// ---- Handing over.

// B11, R6. Inside a cycle. A lease with nothing to hand over goes at once.
Status RangeLease::TransferLeadershipTo(NodeId target, LeaseMove move, MonoTime now) {
  if (!group_.raft() || !group_.descriptor()) return FailedPreconditionError("the replica is not initialised");
  const ReplicaDescriptor* to = group_.descriptor()->FindNode(target);
  if (!to || to->type != ReplicaType::kVoter) return InvalidArgumentError("the target holds no voter of this range");
  if (to->replica == group_.id()) return OkStatus();
  if (peer_space_.IsFull(to->replica)) return FailedPreconditionError("the disk of the target is full");
  if (fitness_.Of(to->replica) > HealthOf(host_, fitness_))
    return FailedPreconditionError("the target's replica is less fit");
  return BeginHandOver(to->replica, move, now);
}

Status RangeLease::BeginHandOver(ReplicaId target, LeaseMove move, MonoTime now) {
  if (leaving_) {
    return leaving_->target == target ? OkStatus() : FailedPreconditionError("the lease is moving elsewhere");
  }
  const bool serving = gate_.lease().is_serving();
  {
    const StateLock lock(state_);
    follower_reads_.StopLending(lock);  // until the lease turns out to stay
    if ((serving && sequencer_.concurrency(lock).lock_count() > 0) || follower_reads_.granted(lock).until > now) {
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

Status RangeLease::TransferNow(ReplicaId target, MonoTime now) {
  leaving_.reset();
  Timestamp lent_until;
  {
    const StateLock lock(state_);
    ORRERY_ASSERT(follower_reads_.granted(lock).until <= now,
                  "I26: a lease leaves when nobody reads on its behalf any more");
    lent_until = follower_reads_.granted(lock).read_max;
  }
  host_.clock().Forward(lent_until);
  const Status status = group_.raft()->TransferLeadership(target, now);
  UpdateServing(now);  // B11: stops before the message leaves
  // R6: all reads under this lease lie at or below our clock (T3), those of earlier ones below its start. So the next
  // lease need not start where the promise ends, ahead of all clocks. After serving has stopped: a reader whose clock
  // reading comes after this one sees that, too, and does not answer (T27).
  const bool knows_all =
      group_.lease().term == group_.soft_state().term && group_.lease().holder.replica == group_.id();
  if (status.ok() && knows_all) group_.raft()->SetReadsEnd(host_.clock().Now());
  return status;
}

bool RangeLease::MayContinueHandOver(const StateLock& lock, MonoTime now) const {
  if (!leaving_) return false;
  if (leaving_->proposed) return IsHandOverApplied();
  return sequencer_.concurrency(lock).idle() && follower_reads_.granted(lock).until <= now;
}

// In each cycle while the lease is leaving.
void RangeLease::ContinueHandOver(MonoTime now) {
  if (!leaving_) return;
  const ReplicaId target = leaving_->target;
  if (leaving_->proposed) {
    if (!IsHandOverApplied()) return;
    lease_proposed_ = false;  // should the transfer fail, a new lease of ours inherits as anybody's would
    (void)TransferNow(target, now).ok();
    return;
  }
  const bool required = leaving_->move == LeaseMove::kRequired;
  LockTable::Exported locks;
  bool idle = false;
  {
    const StateLock lock(state_);
    if (follower_reads_.granted(lock).until > now) return;  // soon, and nothing is lent any more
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
  ClearInactiveFields(host_, locks.locks);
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
void RangeLease::TakeOver(const Lease& lease, Holder holder) {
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

// ---- Admission.

void RangeLease::OpenAdmission() {
  leaving_.reset();
  gate_.Open();
}

// At the end of a cycle: who waits to be admitted hears who the next leaseholder is, as soon as that is known.
void RangeLease::MaybeOpenAdmission(MonoTime now) {
  if (leaving_ || !gate_.IsLeaving()) return;
  const bool serves = gate_.lease().is_serving();
  const bool elsewhere = group_.soft_state().leader && group_.soft_state().leader != group_.id();
  const bool late = gate_.IsOverdue(now);
  if (serves || elsewhere || late) OpenAdmission();
}

}  // namespace orrery::kv
