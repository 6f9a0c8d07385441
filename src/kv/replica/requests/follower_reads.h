// FollowerReads implements both sides of follower read leases (docs/design/read_loans.md): it grants and recalls them
// on the leaseholder, and serves reads under them on a follower. StandingLeases has those of global tables.
//
// Invariants:
// * I26: a write recalls the leases of what it has latched before it chooses its timestamps, and nothing is granted
//   while a recall is in progress or the range lease is about to move.
// * T6: when a recall has ended, the timestamp cache covers everything that the holders have read.
// * A follower returns a read only if its lease was valid both before and after it.
//
// Thread-safe. The StateLock guards the fields that are not atomic.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "kv/replica/fitness.h"
#include "kv/replica/host.h"
#include "kv/replica/requests/lease_gate.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/read_loans.h"
#include "kv/replica/requests/request_sequencer.h"
#include "kv/replica/requests/standing_leases.h"

namespace orrery::kv {

class FollowerReads {
 public:
  FollowerReads(ReplicaHost& host, const PublishedState& state, const Fitness& fitness, LeaseGate& gate,
                RequestSequencer& sequencer)
      : host_(host),
        state_(state),
        fitness_(fitness),
        gate_(gate),
        sequencer_(sequencer),
        standing_(host, state, fitness, sequencer),
        borrowed_(host.mono_clock().MonoNow()) {}

  StandingLeases& standing() { return standing_; }

  // These run on the leaseholder.
  std::optional<ReadLoan> Lend(const StateLock& lock, const BatchRequest& read, MonoTime now);
  bool MustRecall(const StateLock& lock, const PendingRequest& write, MonoTime now);
  Status RecallLoans(const runtime::Context& context);
  // Serves a RenewLoanRequest.
  Status RenewStanding(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response);
  // When the leases of both kinds will have ended, and the highest timestamp that they cover.
  LeaseBound granted(const StateLock& lock) const;
  void StopLending(const StateLock&) { lends_.store(false, std::memory_order_relaxed); }
  void ResumeLending() { lends_.store(true, std::memory_order_relaxed); }

  // These run on a follower. ReadLent and AcceptLoan are as in Sender.
  bool ReadLent(const BatchRequest& batch, BatchResponse& response);
  void AcceptLoan(LentPart part, const ReadLoan& loan, MonoTime asked_at);
  BatchResponse GiveBackLoan(const RecallLoanRequest& recall = {});
  // The replica's rows can no longer be trusted.
  void StopReading();

 private:
  StatusOr<Timestamp> RecallFrom(const runtime::Context& context, NodeId node, MonoTime until, Timestamp read_max);
  bool MayReadLent(const StateLock& lock, const BatchRequest& batch, Timestamp ts, MonoTime now) const;

  ReplicaHost& host_;
  const PublishedState& state_;
  const Fitness& fitness_;
  LeaseGate& gate_;
  RequestSequencer& sequencer_;
  StandingLeases standing_;

  StateGuarded<LentReads> lent_;
  std::atomic<bool> lends_{true};
  StateGuarded<bool> is_recalling_;  // by one of the writes that wait for it
  runtime::CondVar recalled_;

  StateGuarded<BorrowedReads> borrowed_;
  std::atomic<int64_t> borrowed_until_ns_{0};  // monotonic; spares a read the mutex when nothing is borrowed
};

}  // namespace orrery::kv
