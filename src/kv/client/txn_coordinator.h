// TxnCoordinator: drives one transaction. Each batch passes these stages, outermost first; the place of each
// has its reason:
//
//   usable?       a transaction that was aborted (heartbeat) or failed sends nothing more
//   write buffer  what is under an exclusive lock is written by the commit (write_buffer.h): sent earlier only if
//                 something else has to see it. Above the lock tracker: a buffered write sends nothing
//   lock tracker  anchors the record, notes what will be locked *before* it is sent: what may have been
//                 written is resolved at the end, whatever the answer says. Starts the heartbeat
//   sequence      numbers the requests (T19, T30); writes that are sent again get new numbers
//   refresher     sends a batch again at a later timestamp, or after its response or its lease was lost;
//                 notes what was read only when the answer is there (T12)
//   committer     joins EndTxn to the last batch if one range holds all of it (1PC); else stages the record beside it
//                 (docs/design/commits.md), or sends EndTxn after it
//   DistSender    ranges, leaseholders, retries of the way
//
// Uncertainty (T11): the limit is fixed for the transaction. Under READ COMMITTED each statement is a reader of
// its own which begins when the statement does, so BeginStatement sets a new limit; a restart of the statement
// keeps it. Not thread-safe (kv::Txn).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kv/client/background.h"
#include "kv/client/clock_survey.h"
#include "kv/client/concurrent_blocks.h"
#include "kv/client/locks/commit_deadline.h"
#include "kv/client/locks/local_checks.h"
#include "kv/client/locks/lock_times.h"
#include "kv/client/newer_versions.h"
#include "kv/client/read_set.h"
#include "kv/client/savepoints.h"
#include "kv/client/span_set.h"
#include "kv/client/write_buffer.h"

namespace orrery::kv {

// What all coordinators of a client share.
struct CoordinatorEnv {
  const KvClientOptions& options;
  DistSender& sender;
  HybridClock& clock;
  runtime::Random& random;
  Background& background;
  const ClusterVersion* version;  // null: every node is of this release
  ClockSurvey& clocks;
  bool recovers_locks = false;  // T40

  // A plain read only moves the timestamps of writers, so it alone may outrank them.
  void CheckPriority(int32_t priority, const Batch& batch) const;
  bool Has(Feature feature) const { return !version || version->IsActive(feature); }
  bool Planted(PlantedBug bug) const { return options.routing.planted == bug; }
  // Whether these writes may leave together with a STAGING record.
  bool MayStage(const BatchHeader& header, const std::vector<Request>& requests) const;
  // The timestamp of a commit that was sent; zero if it never takes effect.
  StatusOr<Timestamp> FindOutcome(const runtime::Context& context, const Transaction& txn,
                                  const std::vector<Span>& locks) const;
};

// Where a transaction may leave locks. A commit in one phase leaves none outside the range of its anchor.
enum class LockScope : uint8_t { kAnyRanges, kOnePhase };

// The transaction has no record, and none can be made for it any more (T16).
bool IsRecordGone(const Status& status);
// A commit with writes had no effect, but its writes can still be sent as intents: they belong to several ranges, or
// every attempt lands above the timestamp to which the reads were refreshed.
bool NeedsIntents(const Status& status);
// Why the transaction has to begin anew.
Status RetryError(RetryReason reason, const TxnMeta& txn, Timestamp ts, std::string detail = "");
inline constexpr int kRenamesMax = 8;  // of a transaction whose record is gone
// Whether another transaction may have found it abandoned by now.
bool HasMissedHeartbeats(Heartbeat& heartbeat, Timestamp now);
// T33: fails if the transaction has given up the lock of a row that it has not written.
Status CheckUnwrittenLocks(const WriteBuffer& buffer, const TxnMeta& txn);
// A condition that fails at the end says that the lock was lost with its lease and somebody else wrote (B44).
Status LostLock(const Status& error, const TxnMeta& txn);
// After a commit was sent, only these errors prove that it did not happen (T18).
bool ProvesNoCommit(const Status& error);
// The answer to the EndTxn at the end of a batch; null: there is none.
const EndTxnResponse* EndOf(const BatchResponse& response);

class TxnCoordinator final : public Txn, private BlockOwner {
 public:
  TxnCoordinator(CoordinatorEnv env, const TxnOptions& options);
  ~TxnCoordinator() override;

  Status Run(const runtime::Context& context, Batch& batch) override;
  BlockPipeline* pipeline() override;
  Status Delegate(const runtime::Context& context, const DelegatedRead& reads) override;
  Status RunAndCommit(const runtime::Context& context, Batch& batch) override;
  Status Commit(const runtime::Context& context) override;
  Status Rollback(const runtime::Context& context) override;
  Status Prepare(const runtime::Context& context, const NotePrepared& note) override;  // txn_prepared.cc
  // The one that these bytes are of; null if it is not prepared.
  static StatusOr<std::unique_ptr<Txn>> FindPrepared(const runtime::Context& context, CoordinatorEnv env,
                                                     std::string_view state);
  void BeginStatement() override;
  Status MakeCertain(const runtime::Context& context) override;  // txn_snapshot.cc
  void RenewSnapshot() override;
  void ExpireCertainty() override { is_certain_ = is_certain_ && isolation_ != IsolationLevel::kReadCommitted; }
  bool MayBecomeCertain() const override {
    return !is_certain_ && env_.clocks.is_available() && !env_.clocks.IsAlone();
  }
  StatusOr<bool> CatchUp(const runtime::Context& context, const std::optional<Span>& span) override;
  Status Restart(const runtime::Context& context, const Status& retry_error) override;
  Status RestartStatement(const runtime::Context& context, const Status& retry_error) override;
  uint32_t CreateSavepoint(SavepointUse use) override;
  Status RollbackTo(const runtime::Context& context, uint32_t savepoint, SavepointUse use) override;
  Status GiveBack(const runtime::Context& context, const std::vector<TakenLock>& locks) override;
  StatusOr<Timestamp> ConfirmLocks(const runtime::Context& context) override;
  StatusOr<ReadView> OpenView(const runtime::Context& context) override;
  StatusOr<ReadView> OpenLatestView(const runtime::Context& context) override;
  void ExchangeView(ReadView& view) override;
  StatusOr<uint32_t> OwnWritesSoFar(const runtime::Context& context) override;
  void SuspendStatement() override;
  void ResumeStatement() override;
  void ReleaseSavepoint(uint32_t savepoint) override { savepoints_.Release(savepoint); }
  void ExpectManyWrites() override;
  IsolationLevel isolation() const override { return isolation_; }
  Timestamp read_timestamp() const override { return txn().read_ts; }
  Timestamp commit_timestamp() const override { return commit_ts_; }
  std::string id() const override;
  bool has_writes() const override { return !write_sequences_.empty() || buffer_.has_unsent(); }
  Anchor anchor() const override;
  bool MayReadOutside() const override {
    return state_ == State::kOpen && isolation_ == IsolationLevel::kReadCommitted && locks_.empty() && !has_writes();
  }
  void LimitCommit(Timestamp deadline) override { deadline_.Limit(deadline); }
  void LimitCommitToLease(const CommitLimit& limit) override { deadline_.LimitToLease(limit); }

 private:
  enum class State : uint8_t {
    kOpen,
    kAborted,  // by others: only Restart (as a new transaction) or Rollback
    kGaveUp,   // in a deadlock (T21), or as the answer to a write was lost: the same, or back to a client's savepoint
    kFailed,   // after an error that leaves its effects unknown: only Rollback, or back to a client's savepoint
    kFinished,
  };

  Transaction& txn() { return *request_.header.txn; }
  const Transaction& txn() const { return *request_.header.txn; }

  Timestamp UncertaintyLimit() const;

  // Stages.
  Status CheckUsable();
  void Reset();
  void Rename();
  Status Send(const runtime::Context& context, Batch& batch);
  Status FinishSend(const runtime::Context& context, Batch& batch, uint32_t first_sequence, Status status, BatchResponse& response);
  Status ConfirmResult(const runtime::Context& context);
  void TrackLocks(const Batch& batch, LockScope scope = LockScope::kAnyRanges);
  void NoteLocked(const Batch& batch, uint32_t sequence);
  void ForgetLocks();
  void NumberRequests();
  void VoidRequests();
  bool ClaimLocks(const BatchResponse& response);
  bool MayMoveReads() const;
  Status SendAndRecover(const runtime::Context& context, DistSender::Pieces pieces, BatchResponse& response);
  void TakeTxn(const BatchResponse& response);
  Status Recover(const runtime::Context& context, const Status& error);
  Status Refresh(const runtime::Context& context, Timestamp to);
  void NoteReads(const std::vector<Request>& requests, const std::vector<Response>& responses);
  Status Failed(const std::vector<Request>& requests, uint32_t first_sequence, Status error);
  void MoveTo(Timestamp ts);

  // txn_blocks.cc
  bool HasSentWrites() const override { return left_locks_ && !buffer_.has_unsent(); }
  bool MayReadPastBlocks() const override { return isolation_ == IsolationLevel::kReadCommitted && !MayMoveReads(); }
  StatusOr<BatchHeader> BeginBlock(const Batch& batch) override;
  Status EndBlock(const Batch& batch, const BatchResponse& response) override;
  Status ResendBlock(const runtime::Context& context, SentBlock& block, const Status& error) override;
  Status VoidBlocks(const runtime::Context& context, std::span<const SentBlock* const> blocks) override;

  // txn_savepoint.cc
  Status GiveBackLocks(const runtime::Context& context, uint32_t savepoint);
  Status RunAsOfNow(const runtime::Context& context, Batch& batch);

  // txn_buffer.cc
  enum class Buffered : uint8_t { kDone, kSend };  // whether the batch is answered or still to be sent
  StatusOr<Buffered> RunBuffered(const runtime::Context& context, Batch& batch);
  bool MayBuffer() const { return !left_locks_ || left_only_row_locks_ || buffer_.is_reused(); }
  bool AnswerFromBuffer(Batch& batch) const;
  StatusOr<Buffered> BufferWrites(const runtime::Context& context, Batch& batch);
  void NoteHeld(const Batch& batch);
  Status StrengthenLock(const runtime::Context& context, const Batch& batch);
  Status Flush(const runtime::Context& context);
  Status RunConfirmed(const runtime::Context& context, Batch& batch);
  void AppendBuffered(std::vector<Request>& out) const;
  Status CommitBuffered(const runtime::Context& context);

  // txn_checks.cc
  Status RunChecks(const runtime::Context& context, Batch& batch);
  enum class Checks : uint8_t { kConfirm, kLock };
  Status KeepChecks(const runtime::Context& context, Checks how);

  // txn_parallel.cc
  Status CommitInParallel(const runtime::Context& context, BatchResponse& response);
  Status CommitInParallel(const runtime::Context& context, Batch& batch);
  void SendStaged(const runtime::Context& context, BatchResponse& response);
  Status FinishStaged(const runtime::Context& context, const BatchResponse& response, const Status& failure);

  // txn_prepared.cc
  Status MakePrepared(const runtime::Context& context);
  Status RollBackPrepared(const runtime::Context& context);

  // txn_commit.cc
  Status CommitInOnePhase(const runtime::Context& context, Batch& batch);
  Status ReadWhereWritten(const runtime::Context& context);
  Status CommitWrites(const runtime::Context& context);
  void BeginCommit();
  bool WithdrawCommit(const runtime::Context& context);
  Status CommitInTwoPhases(const runtime::Context& context);
  EndTxnRequest EndRequest();
  Status FinishCommit(const runtime::Context& context, const BatchResponse& response);
  enum class Patience : uint8_t { kOfClient, kOfLoad };
  Status ResolveAmbiguity(const runtime::Context&, const Status& error, Patience patience = Patience::kOfClient);
  enum class Record : uint8_t { kFinal, kStaging };
  void Release(const runtime::Context& context, TxnStatus status, Record record = Record::kFinal);

  const CoordinatorEnv env_;
  IsolationLevel isolation_;  // of the present statement: constant, but for the turn of a latest view
  const int32_t priority_;
  const uint32_t owner_;
  const bool refreshes_;
  const ClockSurvey::Scope survey_scope_;
  bool is_certain_ = false;  // T42: the clock has passed every commit that the client can know of
  State state_ = State::kOpen;
  Status failed_with_;    // the error of the last batch that has led to kFailed
  BatchRequest request_;  // re-used; its header's transaction is *the* transaction
  uint32_t last_sequence_ = 0;
  uint64_t rows_sent_ = 0;                 // in writes, including those that were rolled back
  uint64_t unreplicated_locks_ = 0;        // that were granted, likewise
  std::vector<uint32_t> write_sequences_;  // of batches with writes that were not rolled back
  WriteBuffer buffer_;
  int ways_given_ = 0;                     // restarts that have released the locks on global tables
  bool left_locks_ = false;  // intents or replicated locks stand, of this or an earlier epoch
  bool left_only_row_locks_ = false;  // and all of these are locks on users' rows, such as those of FOR UPDATE
  SpanSet locks_;
  LockTimes lock_times_;
  LocalChecks checks_;
  Savepoints savepoints_;
  uint32_t replicated_sequence_ = 0;   // of the first request of the last batch that left intents or replicated locks
  std::optional<SequenceRange> rewritten_;  // of the blocks that were voided, and written again under later numbers
  struct Suspended {
    ReadView view;
    NewerVersions::ByKey newer;
  };
  std::vector<Suspended> suspended_;
  bool is_prepared_ = false;    // by somebody, some time ago: it ends by Commit or Rollback alone
  uint32_t view_sequence_ = 0;  // of the cursor whose turn it is; 0: none
  ReadSet reads_;
  Timestamp refreshed_to_;    // all reads hold up to here
  bool txn_has_read_ = false;
  bool statement_has_read_ = false;
  NewerVersions newer_;
  Timestamp latest_response_;  // the highest clock reading that a certain statement has received
  std::shared_ptr<Heartbeat> heartbeat_;
  Timestamp confirmed_at_;  // the record has a heartbeat of this time or later
  CommitDeadline deadline_;
  Timestamp commit_ts_;

  ConcurrentBlocks blocks_{*this, env_.sender, env_.options.routing.planted};
};

void NumberMoves(std::vector<Request>& requests, uint32_t last_sequence);
// T18: the error for a write whose outcome is unknown. No commit was sent, so the transaction has no effect.
Status LostWriteError(const runtime::Context& context, const Transaction& txn, const Status& error);
// The batch's way of waiting and its limits.
void SetLimits(const Batch& batch, BatchHeader& header);
// T30: releases what the transaction has locked in the span under these sequence numbers only.
ResolveIntentRequest GiveBackRequest(TxnMeta txn, Span span, SequenceRange sequences);
// Sends requests that release some locks of a running transaction. The error is never an ambiguous one.
Status SendGivenBack(const runtime::Context& context, DistSender& sender, BatchRequest release);
bool LocksWhatItFinds(const Batch& batch);
// Whether the batch's locks are replicated because its transaction already has that many in memory.
bool ReplicatesWriteLocks(const Batch& batch, uint64_t unreplicated_locks);
bool FitsOnePhase(const Batch& batch);

}  // namespace orrery::kv
