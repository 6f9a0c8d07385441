// LockRecovery restores what a range's previous leaseholder had only in memory: unreplicated locks, and which
// transactions may still create their record (T40; docs/design/lock_recovery.md). It asks the gateways when the first
// request of a lease needs these.
//
// Invariant: a lease evaluates nothing but plain reads until its recovery is replicated and installed.
//
// Thread-safe.
#pragma once

#include <atomic>

#include "kv/replica/requests/proposer.h"
#include "kv/replica/requests/request_sequencer.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lock_claims.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class LockRecovery {
 public:
  LockRecovery(ReplicaHost& host, const PublishedState& state, LeaseGate& gate, RequestSequencer& sequencer,
               Proposer& proposer)
      : host_(host), state_(state), gate_(gate), sequencer_(sequencer), proposer_(proposer) {}

  // Waits until the batch may be admitted. Returns the lease under which that holds, or none if it holds under any.
  // After an error the batch is certainly not executed.
  StatusOr<LeaseSequence> Await(const runtime::Context& context, const BatchRequest& batch);
  bool StillHolds(LeaseSequence lease) const;
  // T22. Before a push can find a transaction abandoned, asks the gateways whether it is still open. Its heartbeats may
  // only be late, because each needs a route, latches and a consensus round.
  void ConfirmPushees(const runtime::Context& context, const BatchRequest& batch, LeaseSequence lease);

  // For the Ready loop: a lease of this replica has been applied. Earlier ones served no request above `served_until`.
  void BeginLease(const StateLock&, LeaseSequence lease, Timestamp served_until);

 private:
  struct Plan;
  bool SeemsAbandoned(const TxnMeta& txn) const;
  Status Run(const runtime::Context& context);
  StatusOr<bool> PlanRecord(const TxnClaims& claims, const Lease& lease, Plan& plan) const;
  void Install(const Lease& lease, const Plan& plan);

  ReplicaHost& host_;
  const PublishedState& state_;
  LeaseGate& gate_;
  RequestSequencer& sequencer_;
  Proposer& proposer_;
  // Changed under the StateLock. The atomics hold lease sequences.
  std::atomic<uint64_t> lease_{0};  // the replica's latest own lease
  std::atomic<uint64_t> recovered_{0};
  StateGuarded<Timestamp> served_until_;
  StateGuarded<bool> is_running_;
  runtime::CondVar ended_;
};

}  // namespace orrery::kv
