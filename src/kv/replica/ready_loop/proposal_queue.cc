#include "kv/replica/ready_loop/proposal_queue.h"

#include <iterator>
#include <optional>
#include <string>

#include "kv/replica/recent_commits.h"
#include "orrery/base/assert.h"
#include "orrery/storage/engine/newest_entries.h"

namespace orrery::kv {
namespace {

constexpr size_t kOtherFieldsBytes = 160;  // of an ordinary command, in addition to its effects

// A8: the last index that may be removed from the log. The log retains what live followers still need, unless it has
// exceeded its limit. The entries of a bulk load go as early as possible, because an entry that is deleted in a
// memtable is never flushed or compacted.
std::optional<RaftIndex> TruncationTarget(const RaftGroup& group, const ReplicaLimits& limits) {
  const RaftLog& log = group.log();
  const AppliedStateRecord& applied = group.applied();
  const uint64_t held = applied.index.value() - log.FirstIndex().Prev().value();
  const bool over_limit = log.bytes() > limits.raft_log_bytes_max;
  const bool many = held >= 2 * limits.raft_log_entries_min;
  const bool large = log.large_bytes() > 0;
  if (!many && !over_limit && !large) return std::nullopt;
  RaftIndex keep_from = applied.index;
  for (const auto& peer : group.raft()->GetStatus().peers) {
    if (!over_limit || peer.recently_active) keep_from = std::min(keep_from, peer.match);
  }
  // A follower that lacks a few large entries can still catch up, and a snapshot costs as much as the range contains.
  const uint64_t patience = (many ? 4 : 16) * limits.raft_log_bytes_max;
  const auto range_bytes = uint64_t(std::max<int64_t>(0, applied.stats.key_bytes + applied.stats.version_bytes));
  if (log.bytes() > std::max(patience, range_bytes)) keep_from = applied.index;
  if (keep_from < log.FirstIndex()) return std::nullopt;
  const uint64_t retained = many && !large ? limits.raft_log_entries_min : 1;
  const uint64_t target =
      std::min(keep_from.value(), applied.index.value() > retained ? applied.index.value() - retained : 0);
  const uint64_t first = log.FirstIndex().value();
  if (large ? target < first : target <= first + retained) return std::nullopt;
  return RaftIndex(target);
}

storage::DeletedRuns* DeletedRunsOf(const storage::Engine& engine) {
  const auto* const cached = dynamic_cast<const storage::NewestEntries*>(&engine);
  return cached != nullptr ? &cached->deleted_runs() : nullptr;
}

}  // namespace

// When Raft has no room for a command, all later ones wait too. A large command would otherwise starve.
void ProposalQueue::ProposeAll(std::vector<ProposalPtr> proposals, CycleOutput& out) {
  std::ranges::move(proposals, std::back_inserter(waiting_));
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const ProposalPtr& proposal = waiting_.front();
    Status status = ProposeNow(proposal);
    if (status.code() == Code::kResourceExhausted) return;
    if (status.ok()) continue;
    if (!proposal->command.change_replicas) status = state_.NotLeaseholder();
    Complete(proposal, std::move(status), out);
  }
}

Status ProposalQueue::ProposeNow(const ProposalPtr& proposal) {
  RETURN_IF_ERROR(AppendToLog(*proposal));
  ++max_lease_applied_index_;
  const bool is_new = in_flight_.emplace(proposal->entry, proposal).second;
  ORRERY_ASSERT(is_new, "term and index identify one proposal");
  return OkStatus();
}

Status ProposalQueue::AppendToLog(Proposal& proposal) {
  Command& command = proposal.command;
  raft::RawNode& raft = *group_.raft();
  if (Planted(host_, PlantedBug::kSequenceAtProposal) && !command.lease)
    command.lease_sequence = group_.lease().sequence;
  if (!command.lease && !IsLeased(command)) return state_.NotLeaseholder();
  command.lease_applied_index = max_lease_applied_index_ + 1;
  if (host_.HasFeature(kToldCommits)) TellCommits(proposal.local, command);
  if (command.change_replicas) {
    raft::ConfChange change = ConfChangeBetween(*group_.descriptor(), command.change_replicas->descriptor);
    change.context = wire::Encode(command);
    ASSIGN_OR_RETURN(proposal.entry, raft.ProposeConfChange(change));
    return OkStatus();
  }
  RETURN_IF_ERROR(raft.MayPropose(command.effects.size()));  // before encoding, because a waiting command is retried
  std::string payload;
  payload.reserve(command.effects.size() + kOtherFieldsBytes);
  wire::EncodeTo(command, payload);
  // Followers only store the other commands, so they may learn of their commit with the next entry.
  const bool is_awaited = command.lease || command.split || command.lock_handover || command.merge || command.freeze;
  const auto news = is_awaited ? raft::CommitNews::kAtOnce : raft::CommitNews::kWithNext;
  ASSIGN_OR_RETURN(proposal.entry, raft.Propose(std::move(payload), news));
  return OkStatus();
}

// Raft counts the whole entry. A check of the effects only would retry a slightly larger entry in a busy loop.
bool ProposalQueue::WaitingMayGoOn() const {
  if (waiting_.empty()) return false;
  Command& command = waiting_.front()->command;
  const auto fits = [&](size_t bytes) { return group_.raft()->MayPropose(bytes).code() != Code::kResourceExhausted; };
  if (!fits(command.effects.size())) return false;
  constexpr size_t kLengthBytes = 16;  // for the length of the effects, and for numbers that grow until the proposal
  std::string effects = std::exchange(command.effects, {});
  const size_t others = wire::Encode(command).size() + kLengthBytes;
  command.effects = std::move(effects);
  return fits(command.effects.size() + others);
}

void ProposalQueue::MaybeProposeTruncation() {
  if (!group_.leads() || is_truncation_proposed_ || group_.lease().term != group_.soft_state().term) return;
  const std::optional<RaftIndex> target = TruncationTarget(group_, host_.limits());
  if (!target) return;
  const auto term = group_.log().Term(*target);
  if (!term.ok()) return;
  const auto proposal = std::make_shared<Proposal>();
  proposal->command.lease_sequence = group_.lease().sequence;
  proposal->command.truncate = {*target, *term};
  is_truncation_proposed_ = ProposeNow(proposal).ok();
}

void ProposalQueue::BeginOwnLease() {
  max_lease_applied_index_ = 0;
  is_truncation_proposed_ = false;
}

ProposalQueue::ProposalPtr ProposalQueue::FindInFlight(raft::EntryId entry) const {
  const auto found = in_flight_.find(entry);
  return found == in_flight_.end() ? nullptr : found->second;
}

void ProposalQueue::ReleaseLatches(const StateLock& lock, Proposal& proposal) {
  if (!proposal.request) return;
  sequencer_.Release(lock, *proposal.request);
  proposal.request.reset();
}

void ProposalQueue::Complete(const ProposalPtr& proposal, Status status, CycleOutput& out) {
  if (!group_.is_stopped()) {
    completed_.emplace_back(proposal, std::move(status));
    return;
  }
  // No effects will be written, so no call of FinishCompleted follows.
  ReleaseLatches(StateLock(state_), *proposal);
  out.Finish(proposal, std::move(status));
}

void ProposalQueue::CompleteApplied(const ProposalPtr& proposal, bool took_effect, CycleOutput& out) {
  if (in_flight_.erase(proposal->entry) == 0) return;
  Complete(proposal, took_effect ? OkStatus() : state_.NotLeaseholder(), out);
}

void ProposalQueue::Fail(absl::FunctionRef<bool(const Proposal&)> is_selected, const Status& status, CycleOutput& out) {
  const auto selected = std::stable_partition(waiting_.begin(), waiting_.end(),
                                              [&](const ProposalPtr& proposal) { return !is_selected(*proposal); });
  for (auto it = selected; it != waiting_.end(); ++it) Complete(*it, state_.NotLeaseholder(), out);
  waiting_.erase(selected, waiting_.end());
  std::erase_if(in_flight_, [&](const auto& item) {
    if (!is_selected(*item.second)) return false;
    Complete(item.second, status, out);
    return true;
  });
}

void ProposalQueue::FinishAll(const Status& status, CycleOutput& out) {
  ORRERY_ASSERT(group_.is_stopped(), "only a stopped replica finishes proposals before their effects are written");
  Fail([](const Proposal&) { return true; }, status, out);
  for (const auto& [proposal, result] : std::exchange(completed_, {})) Complete(proposal, result, out);
}

void ProposalQueue::OnStoreFailure(const Status& status, CycleOutput& out) {
  Fail([](const Proposal&) { return true; }, AmbiguousError("the store failed: " + status.ToString()), out);
  {
    const StateLock lock(state_);
    for (const auto& [proposal, result] : completed_) ReleaseLatches(lock, *proposal);
  }
  for (auto& [proposal, result] : completed_) {
    if (result.ok()) result = AmbiguousError("the store failed");
  }
  FinishCompleted(out);
}

// A block's latch has excluded other writes only if its lease still lasts. Under a later one, this cycle may already
// have applied a write into its runs.
void ProposalQueue::UpdateDeletedRuns(Proposal& proposal) {
  eval::LocalEffects& effects = proposal.local;
  if (effects.deleted.empty() && effects.resolved.empty()) return;
  storage::DeletedRuns* const runs = DeletedRunsOf(host_.engine());
  if (runs == nullptr) return;
  if (proposal.command.lease_sequence != group_.lease().sequence) effects.deleted.clear();
  for (storage::PendingRun& run : effects.deleted) runs->AddPending(std::move(run));
  for (const eval::ResolvedSpan& resolved : effects.resolved) {
    if (resolved.status == TxnStatus::kPending) continue;
    // T47: a late copy of a block stands above the commit.
    const auto is_committed = [&](const storage::PendingRun& pending) {
      const bool is_void =
          storage::IsIgnored(pending.sequence, resolved.ignored) && !Planted(host_, PlantedBug::kSkipsVoidDeletions);
      return resolved.status == TxnStatus::kCommitted && pending.epoch == resolved.txn.epoch && !is_void &&
             pending.run.newest <= resolved.txn.write_ts;
    };
    runs->EndTransaction(resolved.txn.id, resolved.txn.write_ts, is_committed);
  }
}

void ProposalQueue::ReleaseCompleted(const StateLock& lock, ToWake& to_wake) {
  for (const auto& [proposal, status] : completed_) {
    if (status.ok()) {
      UpdateDeletedRuns(*proposal);
      sequencer_.ApplyLocalEffects(lock, proposal->local, proposal->txn, proposal->request.get(), to_wake);
    } else if (proposal->request) {
      Woken woken;
      sequencer_.concurrency(lock).Finish(*proposal->request, woken);
      to_wake.Add(woken);
    }
    proposal->request.reset();
  }
}

void ProposalQueue::FinishCompleted(CycleOutput& out) {
  for (auto& [proposal, status] : completed_) {
    ORRERY_ASSERT(!proposal->request, "a proposal is finished after its latches are released");
    out.Finish(std::move(proposal), std::move(status));
  }
  completed_.clear();
}

}  // namespace orrery::kv
