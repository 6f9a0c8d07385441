// Proposer submits commands to the Ready loop, and waits for their outcome.
//
// Invariants:
// * A wait has one of three results. OK: the command is applied (T32). NotLeaseholder: it is certainly not executed.
//   Ambiguous: it may still be applied (T18).
// * A submitted proposal keeps its latches until its outcome is known, even if the caller stops waiting.
// * N10: a write that the disks cannot take is refused before it is proposed, so that its outcome is known.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>

#include "kv/replica/host.h"
#include "kv/replica/proposal.h"
#include "kv/replica/requests/lease_gate.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/replica_inbox.h"
#include "kv/replica/requests/request_activity.h"

namespace orrery::kv {

class Proposer {
 public:
  Proposer(ReplicaHost& host, const PublishedState& state, ReplicaInbox& inbox, LeaseGate& gate,
           RequestActivity& activity)
      : host_(host), state_(state), inbox_(inbox), gate_(gate), activity_(activity) {}

  Status ProposeAndWait(const runtime::Context& context, const std::shared_ptr<Proposal>& proposal);
  // Proposes a command that needs no latches under the current lease, waking the range if necessary.
  Status Propose(const runtime::Context& context, Command command);

  // Fails with 53100. Deletions free disk space in the end, so they are accepted while a little is left.
  Status CheckSpaceFor(const BatchRequest& batch) const;
  // This is for the Ready loop.
  void SetSpace(ProposalSpace space) { space_.store(space, std::memory_order_relaxed); }

 private:
  ReplicaHost& host_;
  const PublishedState& state_;
  ReplicaInbox& inbox_;
  LeaseGate& gate_;
  RequestActivity& activity_;
  std::atomic<ProposalSpace> space_{ProposalSpace{}};
};

// B52: a task may stall anywhere. A simulation stalls it between a write's last check and its proposal (T4).
void MaybeStallProposal(const runtime::Context& context);

}  // namespace orrery::kv
