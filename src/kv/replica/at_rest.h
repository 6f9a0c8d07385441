// Replica::AtRest: what a quiet range promises for good without being woken (docs/design/backup.md, "Ranges at rest").
// All but RequestPromise run inside a cycle of the driver.
#pragma once

#include <optional>

#include "kv/replica/replica.h"

namespace orrery::kv {

class Replica::AtRest {
 public:
  explicit AtRest(Replica& replica) : replica_(replica) {}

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
  Replica& replica_;
};

}  // namespace orrery::kv
