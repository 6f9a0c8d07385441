// Background: what a node's transactions leave to be done beside them: heartbeats of those that live long, and
// resolving the locks of those that ended. A commit that was answered with its record STAGING has three steps, each for
// many transactions in one batch a range: the record says COMMITTED, the locks on other ranges go, the record goes
// (with the first step of others). None waits for a batch to fill: it takes what has come while the one before was on
// its way. Thread-safe.
#pragma once

#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "kv/client/locks/lock_ledger.h"
#include "orrery/kv/client/kv_client.h"

namespace orrery::kv {

// One transaction's heartbeat and claims, shared by its coordinator and the tasks that send them.
struct Heartbeat {
  explicit Heartbeat(Transaction t, MonoTime n) : txn(std::move(t)), next(n) {}
  runtime::Mutex mutex{"txn.heartbeat"};
  Transaction txn ABSL_GUARDED_BY(mutex);
  MonoTime next ABSL_GUARDED_BY(mutex);
  bool aborted ABSL_GUARDED_BY(mutex) = false;
  Timestamp confirmed_at ABSL_GUARDED_BY(mutex);  // at most the time at which the last successful one was sent
  bool is_in_flight ABSL_GUARDED_BY(mutex) = false;
  LockLedger ledger ABSL_GUARDED_BY(mutex);
  Timestamp commit_from ABSL_GUARDED_BY(mutex);  // as in TxnClaims
  // While it commits or prepares, it lets no reads pass: they could outrun each of its refreshes.
  bool is_ending ABSL_GUARDED_BY(mutex) = false;
  size_t slot = 0;  // in Background's list, guarded by its mutex
};

// A transaction that has ended: `status` final.
struct CleanUp {
  Transaction txn;
  TxnStatus status = TxnStatus::kAborted;
  std::vector<Span> locks;
  bool is_ended = false;  // an aborted transaction's record says so already
  bool is_staged = false;  // a committed one's says STAGING, and has to be told first
  bool leaves_record = false;  // that goes once no lock is left
};

class Background {
 public:
  Background(const KvClientOptions& options, DistSender& sender, runtime::Runtime& runtime, const HybridClock& clock);
  ~Background();

  void Start(const runtime::Context& context);
  void Stop();

  // The transaction took its first lock. Heartbeats begin once it is older than the interval.
  // Raises min_ts above the leases whose recovery has not seen the transaction.
  std::shared_ptr<Heartbeat> Register(Transaction& txn);
  // The registered transactions in the span. Precondition: the clock has passed the start of the lease.
  ClaimsResponse ReportClaims(const ClaimsRequest& request);
  void Unregister(const std::shared_ptr<Heartbeat>& heartbeat);

  // Ends an aborted transaction's record, so that whoever comes after the answer takes its locks for nobody's: to SKIP
  // LOCKED and NOWAIT they would still be held. Resolves what locks are left: soon, by a task of ours, or at once by
  // the caller when the queue is full or nothing is started.
  void Enqueue(const runtime::Context& context, CleanUp work);
  void Enqueue(CleanUp work);  // where there is no context: dropped when nothing is started (T22 cleans up)

  // A read whose answer brings the next loan of its range: sent soon, and dropped where there are too many.
  void Borrow(BatchRequest read);

 private:
  static constexpr size_t kToBorrowMax = 1000;

  Status RunCleaner(const runtime::Context& context);
  Status RunCommitter(const runtime::Context& context);
  BatchResponse TellRecords(const runtime::Context& context, std::span<const CleanUp> staged,
                            std::span<const TxnMeta> resolved);
  std::vector<CleanUp> CommitStaged(const runtime::Context& context, std::vector<CleanUp> work);
  Status RunHeartbeats(const runtime::Context& context);
  Status RunBorrower(const runtime::Context& context);
  void Beat(const runtime::Context& context, Heartbeat& heartbeat);
  enum class Ended : uint8_t { kNotKnown, kYes, kWithAllLocks };
  Ended EndAborted(const runtime::Context& context, const CleanUp& work);
  void Clean(const runtime::Context& context, std::vector<CleanUp> work);
  bool TryEnqueue(CleanUp& work);

  const KvClientOptions options_;
  DistSender& sender_;
  runtime::Runtime& runtime_;
  const HybridClock& clock_;
  std::unique_ptr<runtime::TaskGroup> tasks_;
  runtime::Mutex mutex_{"kv_client.background"};
  runtime::CondVar not_empty_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::deque<CleanUp> queue_ ABSL_GUARDED_BY(mutex_);
  runtime::CondVar staged_not_empty_;
  std::deque<CleanUp> staged_ ABSL_GUARDED_BY(mutex_);
  std::vector<TxnMeta> resolved_ ABSL_GUARDED_BY(mutex_);  // whose records are not needed any more
  runtime::Mutex beats_mutex_{"kv_client.heartbeats"};
  std::vector<std::shared_ptr<Heartbeat>> beats_ ABSL_GUARDED_BY(beats_mutex_);
  Timestamp reported_to_ ABSL_GUARDED_BY(beats_mutex_);  // the latest start of a lease that has requested claims
  runtime::Channel<BatchRequest> to_borrow_{kToBorrowMax};
};

}  // namespace orrery::kv
