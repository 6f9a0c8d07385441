// AtRest: what a quiet range promises for good without being woken (docs/design/backup.md, "Ranges at rest").
// All but RequestPromise run inside a cycle of the driver.
//
// Invariant: a closed timestamp is below every write in progress, and all later writes are above it (T26).
#pragma once

#include <optional>

#include "kv/replica/ready_loop/raft_group.h"
#include "kv/replica/requests/request_activity.h"
#include "kv/replica/requests/request_sequencer.h"

namespace orrery::kv {

class AtRest {
 public:
  AtRest(ReplicaHost& host, RaftGroup& group, const PublishedState& state, LeaseGate& gate,
         const RequestActivity& activity, RequestSequencer& sequencer)
      : host_(host), group_(group), state_(state), gate_(gate), activity_(activity), sequencer_(sequencer) {}

  // Of the leader, if nothing was written since `from`: its term. As long as nobody else leads, nothing will be written
  // up to `to`; whoever reads (from, to] has to know that a majority is quiet in this term, too.
  std::optional<Closing> EndWrites(Timestamp from, Timestamp to, CycleOutput& out);
  // Of the leaseholder, quiet or not: closes `to`, or as much as its promise and the writes in progress allow (T26).
  std::optional<Closing> Close(Timestamp to, CycleOutput& out);
  // Of any member, if it is quiet in that term: whoever gets its vote from now on writes above `to` (B29).
  bool BindLaterLeaders(RaftTerm term, Timestamp to, CycleOutput& out);
  // Starts the round that a read at `to` would wait for, so that the rounds of many ranges share their messages.
  void RequestPromise(const runtime::Context& context, Timestamp to);

 private:
  ReplicaHost& host_;
  RaftGroup& group_;
  const PublishedState& state_;
  LeaseGate& gate_;
  const RequestActivity& activity_;
  RequestSequencer& sequencer_;
};

}  // namespace orrery::kv
