// ProposalQueue owns a replica's proposals from their submission until their proposers are told the outcome.
//
//   waiting ──Raft has room──► in flight ──applied or lost──► completed ──effects written──► finished
//
// Invariants:
// * A proposal is in one stage at a time, and enters the log at most once. Waiting proposals keep their order.
// * T4, T20: a command enters the log only under the lease that it was evaluated under, with the next lease applied
//   index.
// * A proposal that has not entered the log fails as certainly not executed. Its latches are released in any case.
//
// Not thread-safe: it belongs to the cycle that drives the range.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/replica/driver/driven_range.h"
#include "kv/replica/host.h"
#include "kv/replica/proposal.h"
#include "kv/replica/ready_loop/raft_group.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/request_sequencer.h"

namespace orrery::kv {

class ProposalQueue {
 public:
  using ProposalPtr = std::shared_ptr<Proposal>;

  ProposalQueue(ReplicaHost& host, RaftGroup& group, const PublishedState& state, RequestSequencer& sequencer)
      : host_(host), group_(group), state_(state), sequencer_(sequencer) {}

  // Queues the proposals, and proposes as many of the queue as Raft accepts.
  void ProposeAll(std::vector<ProposalPtr> proposals, CycleOutput& out);
  // Bypasses the queue. After an error the proposal is not in the log, and the caller still owns it.
  Status ProposeNow(const ProposalPtr& proposal);
  // Whether the first waiting proposal can now be proposed or refused.
  bool WaitingMayGoOn() const;
  // T4: whether the command was evaluated under the lease that this replica holds.
  bool IsLeased(const Command& command) const {
    return group_.HoldsLease() && group_.lease().sequence == command.lease_sequence;
  }
  void MaybeProposeTruncation();
  void NoteTruncationApplied() { is_truncation_proposed_ = false; }
  // The next command follows the last applied one. This precedes the proposal of a lease.
  void ResumeAfterApplied() { max_lease_applied_index_ = group_.applied().lease_applied_index; }
  void BeginOwnLease();

  ProposalPtr FindInFlight(raft::EntryId entry) const;  // null: not proposed here
  bool has_in_flight() const { return !in_flight_.empty(); }
  bool is_empty() const { return in_flight_.empty() && waiting_.empty() && completed_.empty(); }
  bool AllInFlight(absl::FunctionRef<bool(const Command&)> holds) const {
    return std::ranges::all_of(in_flight_, [&](const auto& item) { return holds(item.second->command); });
  }

  // Completes a proposal that is neither waiting nor in flight.
  void Complete(const ProposalPtr& proposal, Status status, CycleOutput& out);
  // Completes a proposal whose entry has been applied, unless applying it has done that.
  void CompleteApplied(const ProposalPtr& proposal, bool took_effect, CycleOutput& out);
  // Fails the selected proposals: those in flight with `status`, and waiting ones as not executed.
  void Fail(absl::FunctionRef<bool(const Proposal&)> is_selected, const Status& status, CycleOutput& out);
  // Finishes all proposals of a stopped replica. `status` is for those in flight.
  void FinishAll(const Status& status, CycleOutput& out);
  void OnStoreFailure(const Status& status, CycleOutput& out);

  // These two follow the write of the effects, in this order.
  void ReleaseCompleted(const StateLock& lock, ToWake& to_wake);
  void FinishCompleted(CycleOutput& out);

 private:
  Status AppendToLog(Proposal& proposal);
  void ReleaseLatches(const StateLock& lock, Proposal& proposal);
  void UpdateDeletedRuns(Proposal& proposal);

  ReplicaHost& host_;
  RaftGroup& group_;
  const PublishedState& state_;
  RequestSequencer& sequencer_;
  std::deque<ProposalPtr> waiting_;
  std::map<raft::EntryId, ProposalPtr> in_flight_;
  std::vector<std::pair<ProposalPtr, Status>> completed_;
  uint64_t max_lease_applied_index_ = 0;
  bool is_truncation_proposed_ = false;
};

}  // namespace orrery::kv
