// LockRecovery restores what a range's previous leaseholder had only in memory: unreplicated locks, and which
// transactions may still create their record (T40; docs/design/lock_recovery.md). It asks the gateways when the first
// request of a lease needs these.
//
// Invariant: a lease evaluates nothing but plain reads until its recovery is replicated and installed.
#pragma once

#include <atomic>
#include <vector>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lock_claims.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class Replica;
struct ToldCommit;

// Changed under the replica's mutex. The atomics hold lease sequences.
struct RecoveryState {
  std::atomic<uint64_t> lease{0};  // the replica's latest own lease
  std::atomic<uint64_t> recovered{0};
  Timestamp served_until;  // earlier leases served no request above this time
  bool is_running = false;
  runtime::CondVar ended;
};

class LockRecovery {
 public:
  explicit LockRecovery(Replica& replica) : replica_(replica) {}

  // Waits until the batch may be admitted. Returns the lease under which that holds, or none if it holds under any.
  // After an error the batch is certainly not executed.
  StatusOr<LeaseSequence> Await(const runtime::Context& context, const BatchRequest& batch);
  bool StillHolds(LeaseSequence lease) const;
  // T22. Before a push can find a transaction abandoned, asks the gateways whether it is still open. Its heartbeats may
  // only be late, because each needs a route, latches and a consensus round.
  void ConfirmPushees(const runtime::Context& context, const BatchRequest& batch, LeaseSequence lease);

  // Inside a cycle: for the new right half of a split, and for the left range of a merge before its next lease.
  void InheritCommits(Replica& left);
  void Absorb(Replica& right);

 private:
  struct Plan;
  bool SeemsAbandoned(const TxnMeta& txn) const;
  Status Run(const runtime::Context& context);
  StatusOr<bool> PlanRecord(const TxnClaims& claims, const Lease& lease, Plan& plan) const;
  void Install(const Lease& lease, const Plan& plan);
  static std::vector<ToldCommit> CommitsOf(Replica& replica);

  Replica& replica_;
};

}  // namespace orrery::kv
