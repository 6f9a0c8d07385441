// RaftDriver: carries the raft groups of one store, by a task of its own (docs/design/replica.md, "The driver has a
// thread of its own"): it takes all ranges that have work, writes what they want persisted in one synced batch, sends
// their messages, applies what is committed, and wakes those who waited. Who comes meanwhile is in the next group.
//
// Thread safety: all public methods, by many tasks. Invariant: the task in Run() alone is inside Cycle(); it owns
// the raft state of every range. Nothing promising durability leaves before
// the sync that covers it (B2). Nobody waits for a sync that is not for him: what an earlier cycle's entries were
// acknowledged for is applied and told before the sync of new ones, what that sync commits right after it, or with
// it, where this store's is the only voter. Commits are answered before their effects are written, behind a gate (T32).
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "kv/replica/answer_gate.h"
#include "kv/replica/digests.h"
#include "kv/replica/joint_entry.h"
#include "kv/replica/proposal.h"
#include "kv/replica/rest_question.h"
#include "kv/replica/store_pressure.h"
#include "orrery/base/time.h"
#include "orrery/raft/types.h"
#include "orrery/runtime/clock.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

// One raft message with its addressees: the element of a kRaftMessages batch.
struct RaftEnvelope {
  RangeId range;
  ReplicaDescriptor from;
  ReplicaDescriptor to;
  raft::Message message;
  uint8_t disk_space = 0;  // storage::SpaceLevel of the sender's store
  ReplicaHealth health = ReplicaHealth::kSound;  // of the sender
  std::optional<DigestReport> digest;            // of the sender's data
  // Of an append, not sent: if this node has it, too, a majority does, and the receiver may hear of it later.
  NodeId enough;
  template <class V> void Visit(V& v) {
    v(1, range); v(2, from); v(3, to); v(4, message); v(5, disk_space); v(6, health); v(7, digest);
  }
};
struct RaftMessageBatch {
  std::vector<RaftEnvelope> messages;
  uint64_t incarnation_mark = 0;  // of the sender's store (A11)
  std::vector<RangeId> asked;         // what is committed in their logs? Whoever knows says so, in `told`
  std::vector<CommittedTerms> told;
  std::vector<RestQuestion> rest_questions;
  std::vector<RestAnswer> rest_answers;
  std::vector<ClosedRange> closed;
  bool has_stale_readers = false;  // the sender wants recent closed timestamps
  StorePressure pressure;          // of the sender
  bool empty() const {
    return messages.empty() && asked.empty() && told.empty() && rest_questions.empty() && rest_answers.empty() &&
           closed.empty() && !has_stale_readers;
  }
  template <class V>
  void Visit(V& v) {
    v(1, messages);
    v(2, incarnation_mark);
    v(3, asked);
    v(4, told);
    v(5, rest_questions);
    v(6, rest_answers);
    v(7, closed);
    v(8, has_stale_readers);
    v(9, pressure.log);
    v(10, pressure.backlog);
  }
};

// What one cycle collects from its ranges.
struct CycleOutput {
  MonoTime now;
  storage::WriteBatch log;             // entries and hard states
  bool sync = false;
  bool failed = false;                 // known to `after`: what the cycle wrote may not be on disk
  Timestamp read_promise;              // highest promise that the messages speak of
  std::map<NodeId, RaftMessageBatch> messages;
  std::map<NodeId, RaftMessageBatch> messages_after_persist;
  // Loads among the committed commands, each to be ingested once what came before it has been written.
  struct Load {
    storage::WriteBatch before;
    storage::WriteBatch rows;  // none: only `then`
    std::unique_ptr<storage::PreparedLoad> prepared;
    std::function<void()> then = {};  // called when all this is in the engine, and nothing that comes behind it
  };
  std::vector<Load> loads;
  storage::WriteBatch effects;         // of committed commands, behind the last load; written unsynced, or with `log` (ApplyAlone)
  std::vector<std::shared_ptr<Proposal>> finished;
  std::vector<std::function<void()>> after;  // run at the end of the cycle, still inside it
  // Even later, when the right halves of all splits exist. Until then their spans would appear to be free (B22).
  std::vector<std::function<void()>> snapshot_offers;
  uint64_t entry_count = 0;

  // The proposal's outcome, of which its waiter is to be told, unless it has been.
  void Finish(std::shared_ptr<Proposal> proposal, Status status) {
    if (proposal->is_answered) return;
    proposal->status = std::move(status);
    finished.push_back(std::move(proposal));
  }
};

// A raft group, as the driver sees it. All methods are called from inside a cycle, in this order.
class DrivenRange {
 public:
  virtual ~DrivenRange() = default;
  // Before Collect, of a proposal that must enter the logs of several ranges together: whether it surely enters this one in
  // this cycle, and takes effect if it is committed. The others then say which of the two follows.
  virtual bool MayProposeTogether(const Proposal&) const { return false; }
  // Where the next proposal will stand, for the others to name. None: the cycle's sync commits it, with all of them.
  virtual std::optional<Sibling> NextPlace() const { return std::nullopt; }
  virtual void ProposeTogether(std::shared_ptr<Proposal>, CycleOutput&) {}
  virtual void RefuseTogether(std::shared_ptr<Proposal>, CycleOutput&) {}
  // Takes in messages, proposals and ticks; stages what is to be written and sent.
  virtual void Collect(CycleOutput& out) = 0;
  // Before a sync: applies what was committed earlier into out.effects, if somebody waits for it here. True: it
  // did, and PublishApplied follows.
  virtual bool ApplyAwaited(CycleOutput&) { return false; }
  // What has been applied into out.effects is durable on a majority, and not yet to be seen: adds the commits among it
  // that have not been answered, and closes the gate for them. May be called from inside a write of the engine.
  virtual void AnswerAhead(std::vector<std::shared_ptr<Proposal>>&) {}
  // Those effects are in the engine: whose proposals are decided goes to out.finished.
  virtual void PublishApplied(CycleOutput&) {}
  // Before a sync, too: applies what that sync commits by itself into out.effects, which are then written with it.
  virtual void ApplyAlone(CycleOutput&) {}
  // The log batch is durable: reports it. Afterwards every range knows what is committed in its log.
  virtual void Persisted(CycleOutput&) {}
  // Applies committed entries into out.effects.
  virtual void Apply(CycleOutput& out) = 0;
  // The effects are in the engine. True if there is more to do at once.
  virtual bool Finish(CycleOutput& out) = 0;
  // The engine failed: the store is lost.
  virtual void OnStoreFailure(const Status& status, CycleOutput& out) = 0;

 protected:
  AnswerGate& answer_gate() { return answer_gate_; }

 private:
  friend class RaftDriver;
  AnswerGate answer_gate_;  // the driver opens it
  bool enqueued_ = false;  // guarded by the driver's mutex
};

struct DriverMetrics {
  std::atomic<uint64_t> groups_synced{0};
  std::atomic<uint64_t> entries_synced{0};
  std::atomic<int64_t> sync_began_ns{0};  // monotonic; 0: none is under way
  std::atomic<int64_t> sync_longest_ns{0};
  std::atomic<int64_t> large_began_ns{0};  // the same of a cycle's large writes together
  std::atomic<int64_t> large_longest_ns{0};
};

class RaftDriver {
 public:
  struct Hooks {
    std::function<void(NodeId to, RaftMessageBatch)> send;
    // The bound that a promise needs on disk. If it is not covered yet: stages it, forces a sync and returns
    // true; then no message leaves before that sync (B29).
    std::function<bool(Timestamp promise, CycleOutput& out)> cover_promise;
    // Of what has to be durable before it is promised. A planted bug says otherwise.
    storage::SyncMode log_sync = storage::SyncMode::kSync;
    // By a planted bug: what takes effect with the sync that commits it (ApplyAlone) is written only afterwards.
    bool effects_later = false;
    // Between answers and their effects. A simulation lets time pass here.
    std::function<void()> after_answers = {};
  };
  RaftDriver(storage::Engine& engine, runtime::Clock& clock, Hooks hooks)
      : engine_(engine), clock_(clock), hooks_(std::move(hooks)) {}

  // The range has work. A Nudge or a Wait must follow.
  void Enqueue(std::shared_ptr<DrivenRange> range);
  // Proposals that enter the logs of their ranges with one synced batch, or none of them does. As Enqueue.
  struct Part {
    std::shared_ptr<DrivenRange> range;
    std::shared_ptr<Proposal> proposal;
  };
  void SubmitTogether(std::vector<Part> parts);
  // Sees to it that what was enqueued is driven, and waits until the waiter is done. Cancelled / DeadlineExceeded.
  Status Wait(const runtime::Context& context, Waiter& waiter);
  // Sees to it that what was enqueued is driven. Never blocks.
  void Nudge();
  // Body of the task that drives, one a driver.
  void Run(const runtime::Context& context);
  // Ends the cycle in progress and lets no other begin; later waiters time out.
  void Stop();

  const DriverMetrics& metrics() const { return metrics_; }
  // How long the longest synced write since the last call took, or takes.
  Duration TakeLongestSync() { return TakeLongest(metrics_.sync_longest_ns, metrics_.sync_began_ns); }
  Duration TakeLongestLargeWrite() { return TakeLongest(metrics_.large_longest_ns, metrics_.large_began_ns); }

 private:
  Duration TakeLongest(std::atomic<int64_t>& longest, int64_t began) {
    return Duration(std::max(longest.exchange(0), began == 0 ? 0 : clock_.MonoNow().ns - began));
  }
  using Finished = std::vector<std::shared_ptr<Proposal>>;
  // Gives who is to be told, with Tell.
  using Together = std::vector<std::vector<Part>>;
  using Ranges = std::vector<std::shared_ptr<DrivenRange>>;
  Finished Cycle(Ranges ranges, const Together& together);
  static void ProposeTogether(const std::vector<Part>& parts, CycleOutput& out);
  void EnqueueLocked(std::shared_ptr<DrivenRange> range) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DriveOnce() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status ApplyAwaited(const Ranges& ranges, CycleOutput& out);
  void AnswerAhead(const Ranges& ranges);
  Status WriteEffects(const Ranges& ranges, CycleOutput& out);
  Status Persist(const Ranges& ranges, CycleOutput& out);
  Status WriteTimed(const storage::WriteBatch& batch, storage::SyncMode sync);
  Status WriteSynced(const storage::WriteBatch& log);
  Finished TakeFinished(CycleOutput& out) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Not under the mutex, which they want at once.
  static void Tell(const Finished& finished);

  storage::Engine& engine_;
  runtime::Clock& clock_;
  const Hooks hooks_;
  DriverMetrics metrics_;
  int64_t cycle_write_ns_ = 0;
  int64_t latency_period_ = 0;
  std::array<int64_t, 2> shortest_syncs_ns_{};  // in this period and the one before

  runtime::Mutex mutex_{"raft_driver"};
  runtime::CondVar ready_cv_;  // of Run()
  bool driving_ ABSL_GUARDED_BY(mutex_) = false;  // a cycle is under way, after which the driver looks again
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::shared_ptr<DrivenRange>> ready_ ABSL_GUARDED_BY(mutex_);
  Together together_ ABSL_GUARDED_BY(mutex_);  // their ranges are in ready_
};

}  // namespace orrery::kv
