// BatchExecutor runs batches on the leaseholder, in the task of their sender:
//
//   lease ─► latches and locks ─► routing (R1) ─► timestamps (T7) ─► evaluation
//     read:  ─► timestamp cache (T6) ─► latches released ─► lease checked again (T27) ─► response
//     write: ─► proposal ─► log, sync, commit, apply ─► latches released ─► response (T32)
//
// Invariants:
// * Routing is checked, and timestamps are chosen, in one critical section while the latches are held.
// * A read is in the timestamp cache before its latches are released.
// * Any error but Ambiguous means that the batch has written nothing.
//
// Thread-safe. It has no state of its own.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kv/replica/care.h"
#include "kv/replica/commit_part.h"
#include "kv/replica/requests/follower_reads.h"
#include "kv/replica/requests/lock_recovery.h"
#include "kv/replica/requests/proposer.h"
#include "kv/replica/requests/request_sequencer.h"

namespace orrery::kv {

class BatchExecutor {
 public:
  BatchExecutor(ReplicaHost& host, const Fitness& fitness, const PublishedState& state, LeaseGate& gate,
                RequestActivity& activity, RequestSequencer& sequencer, FollowerReads& follower_reads,
                Proposer& proposer, LockRecovery& recovery, ReplicaCare& care)
      : host_(host),
        fitness_(fitness),
        state_(state),
        gate_(gate),
        activity_(activity),
        sequencer_(sequencer),
        follower_reads_(follower_reads),
        proposer_(proposer),
        recovery_(recovery),
        care_(care) {}

  BatchResponse Send(const runtime::Context& context, const BatchRequest& batch);
  // Removes a record that is no longer needed, and leaves its mark in the timestamp cache.
  Status EraseTxnRecord(const runtime::Context& context, const TxnRecord& record);

  // Evaluates a part of a commit over several ranges. On success its latches are held until it is proposed or dropped.
  // Returns NotTogether if it would have to wait for more than latches.
  Status HoldPart(const runtime::Context& context, CommitPart& part);
  void DropPart(CommitPart& part);
  // For a part that has only confirmed locks in memory: whether a transaction that takes over these locks must meet
  // the commit at `commit_ts`.
  bool KeepsLocks(LeaseSequence sequence, Timestamp commit_ts) const;
  void DropLocks(const Transaction& committed, const std::vector<Span>& spans);

 private:
  struct Attempt;  // one evaluation of a batch
  BatchResponse ServeLoan(const runtime::Context& context, const BatchRequest& batch);
  BatchResponse Fail(const Status& status, const BatchRequest& batch) const;
  bool MayServeAt(Timestamp ts);
  bool ReadAtOnce(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response);
  static bool WantsSomeOf(const BatchRequest& batch);
  BatchResponse TakeFirstFree(const runtime::Context& context, const BatchRequest& batch);
  bool AreInMemoryHere(const std::vector<std::string_view>& locked) const;
  bool IsTaken(const BatchHeader& header, const std::string& key, LockStrength strength);
  Status Execute(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response);
  Status CheckMayLock(const BatchRequest& batch);
  Status ExecuteOnce(const runtime::Context& context, const BatchRequest& batch, Attempt& attempt, BatchResponse& out);
  static bool CommitsLater(const BatchRequest& batch, const Attempt& attempt);
  void ChooseTimestamps(const StateLock& lock, const BatchRequest& batch, Attempt& attempt);
  void RememberReads(const StateLock& lock, const BatchRequest& batch, const Attempt& attempt,
                     const std::vector<Response>& responses);
  Status FinishRead(const BatchRequest& batch, Attempt& attempt, eval::Evaluation& e, BatchResponse& response);
  Status FinishWrite(const runtime::Context&, const BatchRequest&, Attempt&, eval::Evaluation&, BatchResponse&);
  void FillResponse(const BatchRequest& batch, const Attempt& attempt, eval::Evaluation& e, BatchResponse& response);

  ReplicaHost& host_;
  const Fitness& fitness_;
  const PublishedState& state_;
  LeaseGate& gate_;
  RequestActivity& activity_;
  RequestSequencer& sequencer_;
  FollowerReads& follower_reads_;
  Proposer& proposer_;
  LockRecovery& recovery_;
  ReplicaCare& care_;
};

}  // namespace orrery::kv
