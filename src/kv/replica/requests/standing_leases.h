// StandingLeases implements the follower read leases of global tables (docs/design/regions.md). Unlike other follower
// read leases, they cover all plain reads of a range, are renewed whether or not anything is read, and survive writes:
// a write only excludes its own keys from them.
//
// Invariants:
// * I26: every write that is not applied at a lease's index is excluded from that lease. Either it held its latches at
//   the grant, which lists them, or it notifies the holder, or waits for the lease to end, before it is evaluated.
// * T6, T48: such a write lands more than kStandingMargin above every timestamp at which a holder has read its keys.
// * B12, B29: a lease ends with the range lease, and covers no timestamp above the read promise.
//
// Thread-safe. The StateLock guards the fields.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "kv/replica/fitness.h"
#include "kv/replica/host.h"
#include "kv/replica/requests/lease_state.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/request_sequencer.h"

namespace orrery::kv {

// How far follower read leases reach, by the leaseholder's clocks.
struct LeaseBound {
  MonoTime until;
  Timestamp read_max;
  void Extend(const LeaseBound& other) {
    until = std::max(until, other.until);
    read_max.Forward(other.read_max);
  }
};

class StandingLeases {
 public:
  StandingLeases(ReplicaHost& host, const PublishedState& state, const Fitness& fitness, RequestSequencer& sequencer)
      : host_(host), state_(state), fitness_(fitness), sequencer_(sequencer), created_(host.mono_clock().MonoNow()) {}

  // These run on the leaseholder, which may be a holder too.
  std::optional<ReadLoan> Grant(const StateLock& lock, NodeId holder, const LeaseState& range_lease);
  bool HasHolders(const StateLock& lock) const { return !holders_(lock).empty(); }
  // Precondition: the write holds its latches, and has not chosen its timestamps.
  Status Exclude(const runtime::Context& context, const PendingRequest& write);
  LeaseBound granted(const StateLock& lock) const;

  // These run on a holder.
  void Accept(const ReadLoan& loan, MonoTime asked_at);
  void NoteExcluded(const std::vector<Span>& spans);
  // False if the leaseholder must be asked.
  bool Read(const BatchRequest& batch, BatchResponse& response);

 private:
  struct Held {
    ReadLoan loan;
    MonoTime asked_at;
    MonoTime until;
  };
  struct Exclusion {
    Span span;
    MonoTime received_at;
  };

  void ForgetEnded(const StateLock& lock);
  StatusOr<Timestamp> ExcludeAt(const runtime::Context& context, NodeId holder, const LeaseBound& bound,
                                const std::vector<Span>& spans);
  bool MayRead(const StateLock& lock, const BatchRequest& batch, Timestamp ts, RaftIndex applied) const;

  ReplicaHost& host_;
  const PublishedState& state_;
  const Fitness& fitness_;
  RequestSequencer& sequencer_;

  StateGuarded<std::map<NodeId, LeaseBound>> holders_;  // they outlive the range lease, as LentReads does

  // Several leases are kept, because the newest may name an index that is not applied yet.
  StateGuarded<std::deque<Held>> held_;
  // An exclusion applies to the leases that were requested before it arrived. The list is complete since the later of
  // these two times, and so no lease is accepted that was requested earlier.
  StateGuarded<std::deque<Exclusion>> exclusions_;
  const MonoTime created_;
  StateGuarded<MonoTime> overflowed_;
};

}  // namespace orrery::kv
