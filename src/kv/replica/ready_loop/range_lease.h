// RangeLease acquires a replica's lease, extends it and hands it over. It opens and closes the LeaseGate accordingly.
//
// Invariants:
// * B13: a leader serves only after its own lease has been applied in its own term.
// * T5, B29: a lease starts at or above its predecessor and every read promise of earlier leaders.
// * B11: serving stops before the message that transfers leadership leaves.
// * I26: a lease leaves on purpose only when its follower read leases have expired.
// * B44: locks are inherited only by the lease that directly follows the one that handed them over.
//
// Not thread-safe: it belongs to the cycle that drives the range.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "kv/replica/fitness.h"
#include "kv/replica/host.h"
#include "kv/replica/leaving.h"
#include "kv/replica/ready_loop/peer_space.h"
#include "kv/replica/ready_loop/proposal_queue.h"
#include "kv/replica/ready_loop/quiescence.h"
#include "kv/replica/ready_loop/raft_group.h"
#include "kv/replica/requests/follower_reads.h"
#include "kv/replica/requests/lease_gate.h"
#include "kv/replica/requests/lock_recovery.h"

namespace orrery::kv {

class RangeLease {
 public:
  enum class Holder : uint8_t { kThisReplica, kAnother };

  RangeLease(ReplicaHost& host, RaftGroup& group, ProposalQueue& proposals, const PeerSpace& peer_space,
             const Quiescence& quiescence, const Fitness& fitness, const PublishedState& state, LeaseGate& gate,
             RequestSequencer& sequencer, FollowerReads& follower_reads, LockRecovery& recovery)
      : host_(host),
        group_(group),
        proposals_(proposals),
        peer_space_(peer_space),
        quiescence_(quiescence),
        fitness_(fitness),
        state_(state),
        gate_(gate),
        sequencer_(sequencer),
        follower_reads_(follower_reads),
        recovery_(recovery) {}

  // Acquiring and serving.
  void OnSoftStateChanged(const raft::SoftState& before);
  bool LeaseIsDue(MonoTime now) const;
  void MaybeProposeLease(MonoTime now);
  // A lease is being applied.
  void TakeOver(const Lease& lease, Holder holder);
  void UpdateServing(MonoTime now);
  void StopServing();
  // B29. RaisePromise runs at each tick of a leader that has served requests, and ExtendPromise for a waiting read.
  void RaisePromise();
  void ExtendPromise(int64_t wanted_ns);

  // Handing over. OK means that the transfer has begun.
  Status TransferLeadershipTo(NodeId target, LeaseMove move, MonoTime now);
  Status BeginHandOver(ReplicaId target, LeaseMove move, MonoTime now);
  bool is_leaving() const { return leaving_.has_value(); }
  bool MayContinueHandOver(const StateLock& lock, MonoTime now) const;
  void ContinueHandOver(MonoTime now);
  void OpenAdmission();
  void MaybeOpenAdmission(MonoTime now);

  // The locks that the next lease may inherit. They are in memory only.
  void Inherit(Inherited locks) { inherited_ = std::move(locks); }
  void DropInheritance() { inherited_.reset(); }

 private:
  void NoteOwnership(bool owns);
  Status TransferNow(ReplicaId target, MonoTime now);
  bool IsHandOverApplied() const { return inherited_ && group_.HasEnded(inherited_->sequence); }

  ReplicaHost& host_;
  RaftGroup& group_;
  ProposalQueue& proposals_;
  const PeerSpace& peer_space_;
  const Quiescence& quiescence_;
  const Fitness& fitness_;
  const PublishedState& state_;
  LeaseGate& gate_;
  RequestSequencer& sequencer_;
  FollowerReads& follower_reads_;
  LockRecovery& recovery_;

  bool lease_proposed_ = false;  // in this term
  std::optional<Leaving> leaving_;
  std::optional<Inherited> inherited_;
};

// The replica's health, or its store's if that is worse.
inline ReplicaHealth HealthOf(const ReplicaHost& host, const Fitness& fitness) {
  return std::max(fitness.own(), host.store_health());
}

}  // namespace orrery::kv
