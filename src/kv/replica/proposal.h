// PendingRequest and Proposal: a batch on its way through a replica, and the command that a write became.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/replica/eval/eval.h"
#include "kv/replica/records.h"
#include "kv/replica/request_storage.h"
#include "orrery/kv/concurrency/concurrency_manager.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

// What may still be proposed, and whose disks forbid the rest: our own, or those of a majority.
struct ProposalSpace {
  storage::SpaceLevel level = storage::SpaceLevel::kEnough;
  bool own_disk = false;
};

// Guarded by the replica's mutex, but for construction and the storage.
class PendingRequest final : public RequestStorage, public Admission, public std::enable_shared_from_this<PendingRequest> {
 public:
  // As NewPendingRequest, which makes them: others hold it by shared pointers.
  PendingRequest(const BatchRequest& batch, Timestamp ts, const RangeDescriptor& descriptor, EndTxnLatches end_latches,
                 Timestamp writes_from, PlantedBug planted);
  ~PendingRequest() = default;

  bool woken = false;
  runtime::CondVar cv;
  bool waits_for_latches_only = false;  // a CommitPart: others wait for the latches that it holds elsewhere
  // Of the request's own task, learned from pushes: transactions that were pending after this request began,
  // and the latest commit that was met in the way.
  std::vector<std::string> seen_pending;
  Timestamp committed_in_the_way;
  bool has_met_many_locks = false;  // in one scan
  enum class Waited : uint8_t { kNot, kForLatches, kForLocks } waited = Waited::kNot;  // the most that it has
  // The lock it waits for, since when, and for how long at most (zero: no limit).
  const Duration lock_timeout;
  std::string lock_awaited;
  MonoTime lock_awaited_since;
  // kSeenRowOnly: the batch, until it has looked what its snapshot shows. Then the answer, if that is nothing.
  const BatchRequest* to_look_at = nullptr;
  std::unique_ptr<BatchResponse> nothing_seen;
  const BatchRequest* maybe_late = nullptr;  // T47: a transaction's batch from another node, while it is admitted
  const BatchRequest* sent = nullptr;        // a transaction's batch, while it is admitted
};

// Requests that may go on. They are told when this ends, which is when the replica's mutex has been let go of: it is what
// they want first, and their notifier may be preempted by the very task it wakes.
class ToWake {
 public:
  ToWake() = default;
  ToWake(const ToWake&) = delete;
  ToWake& operator=(const ToWake&) = delete;
  ~ToWake() {
    for (const auto& request : requests_) request->cv.NotifyOne();
  }
  // Under the replica's mutex.
  void Add(const Woken& woken) {
    for (Admission* admission : woken) {
      auto* request = static_cast<PendingRequest*>(admission);
      request->woken = true;
      requests_.push_back(request->shared_from_this());
    }
  }

 private:
  absl::InlinedVector<std::shared_ptr<PendingRequest>, 4> requests_;
};

// The spans that the batch isolates and locks. `ts`: the timestamp chosen for a batch without transaction; `writes_from`:
// it will write there or later, whatever its transaction says. The batch outlives what does not write: that points into it.
std::shared_ptr<PendingRequest> NewPendingRequest(const BatchRequest& batch, Timestamp ts,
                                                  const RangeDescriptor& descriptor,
                                                  EndTxnLatches end_latches = EndTxnLatches::kOwn,
                                                  Timestamp writes_from = {}, PlantedBug planted = PlantedBug::kNone);

// Wakes the proposer when the outcome is known. Thread-safe.
class Waiter {
 public:
  void Notify() {
    {
      runtime::MutexLock lock(mutex_);
      is_done_ = true;
    }
    done_.NotifyOne();
  }
  // Cancelled / DeadlineExceeded, unless it is done.
  Status Wait(const runtime::Context& context) {
    runtime::MutexLock lock(mutex_);
    const Status status =
        WaitUntil(context, mutex_, done_, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return is_done_; });
    return is_done_ ? OkStatus() : status;
  }

 private:
  runtime::Mutex mutex_{"proposal"};
  runtime::CondVar done_;
  bool is_done_ ABSL_GUARDED_BY(mutex_) = false;
};

// Filled in by the proposer; from Submit on it belongs to the driver until the waiter is done.
struct Proposal {
  Command command;  // its effects are moved away as it is applied
  raft::EntryId entry;  // set when it is proposed
  std::shared_ptr<PendingRequest> request;  // null: of the replica itself
  TxnMeta txn;                              // the evaluating transaction; id empty: none
  eval::LocalEffects local;
  std::unique_ptr<storage::PreparedLoad> load;  // of the command's rows, if they are to be ingested here
  std::optional<storage::WriteBatch> effects;   // the originals, if those of the command are compressed
  RangeGeneration cut_at;                   // a CommitPart's: of the descriptor by which the whole was cut
  Status status;                            // set before the waiter is notified
  Waiter waiter;
};

}  // namespace orrery::kv
