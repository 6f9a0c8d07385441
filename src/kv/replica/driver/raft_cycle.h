// RaftCycle is one iteration of the Raft Ready loop over some ranges (docs/design/replica.md, "The Raft driver"). It
// writes what they want persisted in one batch, sends their messages and applies what is committed.
//
// Invariants: no message that promises durability leaves before the sync that covers it (B2). Commands that were
// already committed and have a local waiter are applied before that sync. No waiter is notified before the effects of
// its command are written (T32). Thread safety: none; it belongs to the worker that took its ranges.
#pragma once

#include <functional>
#include <vector>

#include "kv/replica/driver/cycle_queue.h"
#include "kv/replica/driver/driven_range.h"
#include "kv/replica/driver/log_writer.h"
#include "kv/replica/driver/write_watch.h"

namespace orrery::kv {

struct CycleHooks {
  std::function<void(NodeId to, RaftMessageBatch)> send;
  PlantedBug planted = PlantedBug::kNone;
};

class RaftCycle {
 public:
  struct Deps {
    const runtime::Context& context;
    storage::Engine& engine;
    LogWriter& log;
    WriteWatch& watch;
    const CycleHooks& hooks;
  };
  RaftCycle(const Deps& deps, const CycleWork& work) : deps_(deps), work_(work) {}

  // Returns the cycle that each range of the work needs next.
  std::vector<DrivenRange::Next> Run();
  // Wakes the waiters of the decided proposals.
  void NotifyFinished();
  uint64_t entries_synced() const { return out_.sync && !out_.failed ? out_.entry_count : 0; }

 private:
  void ProposeTogether(const std::vector<JointPart>& parts);
  Status SendAndPersist();
  void SendMessages();
  Status ApplyAwaited();
  Status Persist();
  Status Apply();
  Status WriteEffects();

  const Deps& deps_;
  const CycleWork& work_;
  CycleOutput out_;
};

}  // namespace orrery::kv
