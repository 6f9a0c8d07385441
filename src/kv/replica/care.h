// ReplicaCare maintains a replica's fitness (docs/design/replica.md, "Damaged replicas"). It records corruption, hands
// the lease to a healthier replica (B57, B58), and redirects the requests that met the corruption.
//
// Invariants:
// * Health only worsens until a snapshot replaces the rows, and each worsening is synced before it is reported.
// * A request fails with DataLoss only if no healthier voter can take the lease.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "kv/replica/ready_loop/range_lease.h"
#include "kv/replica/requests/proposer.h"

namespace orrery::kv {

class ReplicaCare {
 public:
  // `on_change` reports a change of the fitness to the store, as ReplicaHost::OnFitnessChanged.
  ReplicaCare(ReplicaHost& host, Fitness& fitness, RaftGroup& group, RangeLease& range_lease,
              const PeerSpace& peer_space, PublishedState& state, ReplicaInbox& inbox, LeaseGate& gate,
              RequestActivity& activity, FollowerReads& follower_reads, Proposer& proposer,
              std::function<void(const Status&)> on_change)
      : host_(host),
        fitness_(fitness),
        group_(group),
        range_lease_(range_lease),
        peer_space_(peer_space),
        state_(state),
        inbox_(inbox),
        gate_(gate),
        activity_(activity),
        follower_reads_(follower_reads),
        proposer_(proposer),
        on_change_(std::move(on_change)) {}

  // ---- From outside a cycle. `why`: how a read of this store ended; only if that is DataLoss anything happens.
  void NoteDamage(const Status& why);
  // For a request that had no effect. NotLeaseholder: it is to go where the lease goes. `why`: nobody can do better.
  Status FailOver(const runtime::Context& context, const Status& why);
  // Of a leaseholder. What the voters say of their data, by replica: those that have not answered by `until` are
  // missing.
  StatusOr<std::map<ReplicaId, uint64_t>> CompareData(const runtime::Context& context, uint64_t audit, MonoTime until);
  Status TellDiffering(const runtime::Context& context, std::vector<ReplicaId> differing);
  void SetDigest(uint64_t audit, uint64_t digest);

  // ---- Inside a cycle, or before the first one.
  void Condemn(ReplicaHealth health, const Status& why);
  // In the place of Load: it takes no part (kLogLost), but says so to whoever leads the range.
  void StartWithoutLog(const Status& why);
  // At each tick: whoever is unfit does not go on leading if a fitter one can.
  void Look(MonoTime now);
  // If it takes no part for what it has lost: says so to whoever speaks to it, and now and then to all.
  void TellLoss(const Inbox& inbox, CycleOutput& out);

 private:
  bool LeaveLead(MonoTime now);
  void TellLossTo(const ReplicaDescriptor& peer, RaftTerm term, CycleOutput& out);

  ReplicaHost& host_;
  Fitness& fitness_;
  RaftGroup& group_;
  RangeLease& range_lease_;
  const PeerSpace& peer_space_;
  PublishedState& state_;
  ReplicaInbox& inbox_;
  LeaseGate& gate_;
  RequestActivity& activity_;
  FollowerReads& follower_reads_;
  Proposer& proposer_;
  const std::function<void(const Status&)> on_change_;
};

}  // namespace orrery::kv
