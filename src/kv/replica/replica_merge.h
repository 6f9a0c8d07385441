// ReplicaMerge is a replica's part in a range merge (R4, R5; docs/design/replica.md, "Merges"). The right range is
// frozen through its own log, and the left range absorbs it when it applies the commit of the merge transaction.
#pragma once

#include <cstdint>

#include "kv/replica/replica.h"

namespace orrery::kv {

class ReplicaMerge {
 public:
  explicit ReplicaMerge(Replica& replica) : replica_(replica) {}

  // These run on the leaseholder, outside the Ready loop, and fail like any proposal.

  // Waits for the requests in progress. Afterwards no replica of the range serves a request, under any lease, until
  // Thaw. Fails if the range no longer has this generation and lease, or if its boundary is pinned.
  Status Freeze(const runtime::Context& context, const FreezeRecord& freeze, RangeGeneration generation,
                LeaseSequence lease);
  // Precondition: the merge with this id can no longer commit.
  Status Thaw(const runtime::Context& context, uint64_t freeze);
  Status SetBoundary(const runtime::Context& context, Boundary boundary);
  bool HasLocks() const;

  // These run inside the Ready loop.

  // Whether the command may take effect in the range's current state. All replicas decide alike.
  bool Admits(const Command& command) const;
  // False if the command merges a range whose frozen replica this store has lost. This replica is then quarantined.
  bool CheckRightRange(const Command& command, CycleOutput& out);
  void Absorb(const Command& command, RaftIndex index, CycleOutput& out);

 private:
  Status Propose(const runtime::Context& context, Command command);
  Replica& replica_;
};

}  // namespace orrery::kv
