// ReplicaMerge proposes what a leaseholder contributes to a range merge (R4, R5; docs/design/replica.md, "Merges"). The
// right range is frozen through its own log, and the left range absorbs it when it applies the commit of the merge.
//
// Thread-safe. The commands fail like any proposal.
#pragma once

#include <cstdint>

#include "kv/replica/requests/follower_reads.h"
#include "kv/replica/requests/proposer.h"

namespace orrery::kv {

class ReplicaMerge {
 public:
  ReplicaMerge(ReplicaHost& host, const PublishedState& state, LeaseGate& gate, RequestActivity& activity,
               RequestSequencer& sequencer, FollowerReads& follower_reads, Proposer& proposer)
      : host_(host),
        state_(state),
        gate_(gate),
        activity_(activity),
        sequencer_(sequencer),
        follower_reads_(follower_reads),
        proposer_(proposer) {}

  // Waits for the requests in progress. Afterwards no replica of the range serves a request, under any lease, until
  // Thaw. Fails if the range no longer has this generation and lease, or if its boundary is pinned.
  Status Freeze(const runtime::Context& context, const FreezeRecord& freeze, RangeGeneration generation,
                LeaseSequence lease);
  // Precondition: the merge with this id can no longer commit.
  Status Thaw(const runtime::Context& context, uint64_t freeze);
  Status SetBoundary(const runtime::Context& context, Boundary boundary);
  bool HasLocks() const;

 private:
  ReplicaHost& host_;
  const PublishedState& state_;
  LeaseGate& gate_;
  RequestActivity& activity_;
  RequestSequencer& sequencer_;
  FollowerReads& follower_reads_;
  Proposer& proposer_;
};

}  // namespace orrery::kv
