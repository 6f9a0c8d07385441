// DrivenRange is a Raft group as the driver sees it, and CycleOutput is what one cycle collects from its ranges.
//
// Thread safety: a range is in at most one cycle at a time, which owns its Raft state. A shared cycle may use only the
// Raft state of its own ranges. No other cycle runs during an exclusive one, which may use that of any range.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "kv/replica/proposal.h"
#include "kv/replica/raft_messages.h"
#include "orrery/base/time.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

struct CycleOutput {
  MonoTime now;
  bool is_exclusive = false;
  storage::WriteBatch log;  // entries and hard states
  bool sync = false;
  bool failed = false;     // known to `after`: what the cycle wrote may not be on disk
  Timestamp read_promise;  // the highest one that the messages contain
  std::map<NodeId, RaftMessageBatch> messages;
  std::map<NodeId, RaftMessageBatch> messages_after_persist;
  // Loads among the committed commands, each to be ingested once what came before it has been written.
  struct Load {
    storage::WriteBatch before;
    storage::WriteBatch rows;  // none: only `then`
    std::unique_ptr<storage::PreparedLoad> prepared;
    std::function<void()> then = {};  // called when all this is in the engine, and nothing later of its range
  };
  std::vector<Load> loads;
  // Of the committed commands after the last load. They are written unsynced, or with `log` (ApplyAlone).
  storage::WriteBatch effects;
  std::vector<std::shared_ptr<Proposal>> finished;
  std::vector<std::function<void()>> after;  // run at the end of the cycle, still inside it
  // Even later, when the right halves of all splits exist. Until then their spans would appear to be free (B22).
  std::vector<std::function<void()>> snapshot_offers;
  uint64_t entry_count = 0;

  // Records the outcome for the proposal's waiter.
  void Finish(std::shared_ptr<Proposal> proposal, Status status) {
    proposal->status = std::move(status);
    finished.push_back(std::move(proposal));
  }
};

// The place of a range in the CycleQueue, which guards it.
struct QueuePlace {
  bool is_due = false;     // it has work that no cycle has seen yet
  bool is_driven = false;  // it is in a cycle
  // The latest selections of a cycle's ranges that took it, and that reserved it for a waiting joint commit.
  uint64_t taken_by = 0;
  uint64_t reserved_by = 0;
};

// The virtual methods are called inside a cycle, in this order.
class DrivenRange {
 public:
  virtual ~DrivenRange() = default;
  // Before Collect, for a proposal that must enter the logs of several ranges atomically: whether it certainly enters
  // this one in this cycle, and takes effect if it is committed. Either ProposeTogether or RefuseTogether follows.
  virtual bool MayProposeTogether(const Proposal&) const { return false; }
  // The place of the next proposal, which its siblings name. None: the cycle's sync commits it with all of them.
  virtual std::optional<Sibling> NextPlace() const { return std::nullopt; }
  virtual void ProposeTogether(const std::shared_ptr<Proposal>&, CycleOutput&) {}
  virtual void RefuseTogether(const std::shared_ptr<Proposal>&, CycleOutput&) {}
  // Takes in messages, proposals and ticks; stages what is to be written and sent.
  virtual void Collect(CycleOutput& out) = 0;
  // Before a sync: applies what was committed earlier into out.effects, if it has a local waiter. True: it did, and
  // PublishApplied follows.
  virtual bool ApplyAwaited(CycleOutput&) { return false; }
  // Those effects are in the engine: the decided proposals go to out.finished.
  virtual void PublishApplied(CycleOutput&) {}
  // Also before a sync: applies what that sync commits into out.effects, which are then written with it.
  virtual void ApplyAlone(CycleOutput&) {}
  // The log batch is durable. Afterwards every range knows what is committed in its log.
  virtual void Persisted(CycleOutput&) {}
  // Applies committed entries into out.effects.
  virtual void Apply(CycleOutput& out) = 0;
  // The effects are in the engine. Returns the kind of cycle that the range needs next, if it has more work.
  enum class Next : uint8_t { kNone, kShared, kExclusive };
  virtual Next Finish(CycleOutput& out) = 0;
  // The engine failed: the store is lost.
  virtual void OnStoreFailure(const Status& status, CycleOutput& out) = 0;

 private:
  friend class CycleQueue;
  QueuePlace place_;
};

}  // namespace orrery::kv
