#include "kv/replica/requests/lease_gate.h"

namespace orrery::kv {

Status LeaseGate::AwaitLease(const runtime::Context& context) {
  const Status status = CheckLease();
  if (status.ok() || !lease_.is_renewing()) return status;
  const runtime::Context limited = context.WithTimeout(host_.limits().election_timeout);
  {
    const StateLock lock(state_);
    while (lease_.is_renewing() && !IsLeaseholder() && lock.Wait(limited, lease_changed_).ok()) {
    }
  }
  return CheckLease();
}

void LeaseGate::RequestPromise(Timestamp ts) {
  inbox_.Post(PromiseWanted{ts.wall_ns + 1});
  inbox_.Schedule(ReplicaInbox::Urgency::kNow);
}

Status LeaseGate::WaitForPromise(const runtime::Context& context, Timestamp ts) {
  if (IsPromised(ts.wall_ns)) return OkStatus();
  const int64_t wanted = ts.wall_ns + 1;
  RequestPromise(ts);
  const runtime::Context limited = context.WithTimeout(host_.limits().proposal_timeout);
  const StateLock lock(state_);
  while (lease_.promised_ns() < wanted && lease_.is_serving()) RETURN_IF_ERROR(lock.Wait(limited, lease_changed_));
  return OkStatus();
}

Status LeaseGate::WaitForAdmission(const runtime::Context& context) {
  const StateLock lock(state_);
  const runtime::Context limited = context.WithDeadline(closed_until_(lock));
  while (IsLeaving()) {
    if (!lock.Wait(limited, opened_).ok()) return context.Check();
  }
  return OkStatus();
}

void LeaseGate::Close(const StateLock& lock, MonoTime until) {
  closed_until_(lock) = until;
  is_closed_.store(true, std::memory_order_release);
}

void LeaseGate::Open() {
  const StateLock lock(state_);
  is_closed_.store(false, std::memory_order_release);
  opened_.NotifyAll();
}

bool LeaseGate::IsOverdue(MonoTime now) const {
  const StateLock lock(state_);
  return now >= closed_until_(lock);
}

}  // namespace orrery::kv
