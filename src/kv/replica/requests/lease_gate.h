// LeaseGate decides whether a request may be served under this replica's lease, and lets it wait while the answer is
// about to change: for a renewal after quiescence, for a higher read promise, or for the end of a lease transfer.
//
// Invariants:
// * T27, B12: validity is judged by the monotonic clock. A caller checks again before it returns what it has read.
// * B29: no read is served at or above the promised time.
// * The gate is closed only under the StateLock, so a request that holds it and finds the gate open may take latches.
//
// Thread-safe. The checks take no mutex.
#pragma once

#include <atomic>
#include <cstdint>

#include "kv/replica/host.h"
#include "kv/replica/requests/lease_state.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/replica_inbox.h"

namespace orrery::kv {

class LeaseGate {
 public:
  LeaseGate(ReplicaHost& host, const PublishedState& state, ReplicaInbox& inbox)
      : host_(host), state_(state), inbox_(inbox) {}

  const LeaseState& lease() const { return lease_; }
  LeaseState& lease() { return lease_; }

  bool IsLeaseholder() const { return lease_.IsValidAt(host_.mono_clock().MonoNow()); }
  Status CheckLease() const { return IsLeaseholder() ? OkStatus() : state_.NotLeaseholder(); }
  // As CheckLease, but a lease that has lapsed during quiescence is valid again as soon as a quorum responds.
  Status AwaitLease(const runtime::Context& context);

  // B29: whether a quorum has promised that no later lease writes at or below this time.
  bool IsPromised(int64_t wall_ns) const {
    return lease_.promised_ns() > wall_ns || Planted(host_, PlantedBug::kServesPastLease);
  }
  // Asks a quorum for a promise above `ts`, without waiting for it.
  void RequestPromise(Timestamp ts);
  // Also returns OK when the lease is lost, so the caller must check it.
  Status WaitForPromise(const runtime::Context& context, Timestamp ts);

  // Whether the lease is being transferred. No request is admitted meanwhile.
  bool IsLeaving() const { return is_closed_.load(std::memory_order_acquire); }
  // Returns OK when the lease has stayed or left, so the caller must check it.
  Status WaitForAdmission(const runtime::Context& context);
  // A request has released its latches, which may be the last that a transfer is waiting for.
  void NudgeHandOver() const {
    if (IsLeaving()) inbox_.Schedule(ReplicaInbox::Urgency::kNow);
  }

  // These are for the Ready loop. Requests wait at a closed gate for no longer than `until`.
  void Close(const StateLock&, MonoTime until);
  void Open();
  bool IsOverdue(MonoTime now) const;
  void NotifyLeaseChanged(const StateLock&) { lease_changed_.NotifyAll(); }

 private:
  ReplicaHost& host_;
  const PublishedState& state_;
  ReplicaInbox& inbox_;
  LeaseState lease_;
  runtime::CondVar lease_changed_;
  // Changed under the StateLock.
  std::atomic<bool> is_closed_{false};
  StateGuarded<MonoTime> closed_until_;
  runtime::CondVar opened_;
};

}  // namespace orrery::kv
