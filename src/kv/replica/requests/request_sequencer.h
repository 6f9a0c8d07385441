// RequestSequencer orders the requests of a range. It owns the leaseholder's memory of them (latches, locks, pushes,
// reads and recent commits), and does the waiting, pushing and resolving that ConcurrencyManager prescribes.
//
// Invariants:
// * No request is admitted while the lease gate is closed, so the locks that a transfer exports are exact (B44).
// * A request's locks and marks become visible before its latches are released.
// * Every request that was passed to Admit ends with ApplyLocalEffects, Release, Abandon or WaitForPushee.
//
// Thread-safe. The StateLock guards all fields.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/replica/host.h"
#include "kv/replica/proposal.h"
#include "kv/replica/recent_commits.h"
#include "kv/replica/requests/lease_gate.h"
#include "kv/replica/requests/published_state.h"
#include "orrery/kv/concurrency/concurrency_manager.h"
#include "orrery/kv/concurrency/timestamp_cache.h"
#include "orrery/kv/concurrency/txn_wait_queue.h"

namespace orrery::kv {

class RequestSequencer {
 public:
  // Executes a plain read on this replica.
  using Reader = absl::FunctionRef<BatchResponse(const BatchRequest&)>;
  struct Bytes {
    size_t reads = 0;
    size_t transactions = 0;
  };

  RequestSequencer(ReplicaHost& host, const PublishedState& state, const LeaseGate& gate)
      : host_(host),
        state_(state),
        gate_(gate),
        concurrency_(ConcurrencyOptions{.push_delay = host.limits().push_delay}) {}

  ConcurrencyManager& concurrency(const StateLock& lock) { return concurrency_(lock); }
  TimestampCache& reads(const StateLock& lock) { return reads_(lock); }
  RecentCommits& commits(const StateLock& lock) { return commits_(lock); }
  const TxnWaitQueue& pushes(const StateLock& lock) const { return pushes_(lock); }

  // Returns with latches held and no known lock in the way. `conflicts` are the locks that an evaluation has met, or
  // null. Before it waits for a lock, a request that wants only a visible row checks for that with `read`.
  Status Admit(const runtime::Context& context, PendingRequest& request,
               const std::vector<storage::LockConflict>* conflicts, Reader read);
  // Admits a request of the replica itself, which wants only latches.
  Status AcquireLatches(const runtime::Context& context, PendingRequest& request);
  Status AskHolders(const runtime::Context& context, const std::vector<storage::LockConflict>& locks,
                    std::vector<std::string>& seen_pending);
  // Sets `outranks` if the push is that of a read in a deadlock, and must now succeed whatever the priorities are.
  Status WaitForPushee(const runtime::Context& context, const PushTxnRequest& push, PendingRequest& request,
                       MonoTime until, bool& outranks);

  // `request` may be null.
  void ApplyLocalEffects(const StateLock& lock, const eval::LocalEffects& effects, const TxnMeta& txn,
                         PendingRequest* request, ToWake& to_wake);
  // Both end a request that has had no effect. Abandon also reports that to a lease transfer.
  void Release(const StateLock& lock, PendingRequest& request);
  void Abandon(PendingRequest& request);
  void Wake(const StateLock& lock, const Woken& woken);
  // Forgets all locks and wakes all waiters, which the check of the lease then turns away.
  void OnLeaseLost(const StateLock& lock);
  // The unreplicated locks from `start` on, with the permissions of their transactions to create a record (B44).
  LockTable::Exported ExportLocks(const StateLock& lock, std::string_view start, size_t bytes_max) const;

  // Appends the range's locks until there are `reports_max` reports.
  void ReportLocks(std::vector<LockReport>& reports, size_t reports_max) const;
  Bytes MeasureCaches() const;
  // Older writers may then have to refresh their reads.
  void ForgetReadsUpTo(Timestamp ts);
  // Older transactions are aborted unless they have a record, which their first heartbeat creates.
  void ForgetTransactionsUpTo(Timestamp ts);

 private:
  struct WaitingPush;
  Status WaitWoken(const runtime::Context& context, PendingRequest& request, MonoTime until);
  Status WaitForLock(const runtime::Context& context, PendingRequest& request, const LockWait& wait);
  bool IsOutdated(const StateLock& lock, const PendingRequest& request, const LockWait& target) const;
  bool HasLostLock(const PendingRequest& request, std::string_view key) const;
  StatusOr<bool> YieldsLostLock(const PendingRequest& request, const LockWait& target) const;
  Status PushHolder(const runtime::Context& context, PendingRequest& request, const LockWait& target);
  Status NotePushed(PendingRequest& request, const LockWait& target, const TxnRecord& record);
  Status ResolveLocks(const runtime::Context& context, std::vector<ResolveIntentRequest> requests);
  Status AskPusher(const runtime::Context& context, WaitingPush& waiter);
  void WakePushers(const StateLock& lock, const std::vector<PushWaiter*>& waiters);

  ReplicaHost& host_;
  const PublishedState& state_;
  const LeaseGate& gate_;
  StateGuarded<ConcurrencyManager> concurrency_;
  StateGuarded<TimestampCache> reads_{Timestamp()};
  StateGuarded<RecentCommits> commits_;
  StateGuarded<TxnWaitQueue> pushes_;
};

}  // namespace orrery::kv
