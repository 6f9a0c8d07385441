// Applying: what a committed entry does to the replica. All replicas of a range do exactly the same (I4):
// nothing here looks at clocks, configuration or local chance.
#include <utility>

#include "kv/replica/command_effects.h"
#include "kv/replica/replica.h"
#include "orrery/storage/load.h"

namespace orrery::kv {

namespace {

// A change of membership that never fits: stands in for one whose command was refused.
std::string RefusedConfChange() {
  raft::ConfChange change;
  change.steps.push_back({raft::ConfChangeKind::kRemoveLearner, ReplicaId(~uint64_t{0})});
  return wire::Encode(change);
}

}  // namespace

// Every replica must do the same: what skipped a field that others carry out would be another range from then on.
Status Replica::DecodeCommand(std::string_view bytes, const raft::Entry& entry, Command& command) {
  const Status status = wire::DecodeStrict(bytes, command);
  if (status.code() != Code::kUnimplemented) return status;
  const Status unknown =
      status.Annotate("command " + ToString(entry.index) + " of range " + ToString(range_) + " is of a later release")
          .WithHint("Start the node with the release that the other nodes run; it goes on from here.");
  host_.OnUnknownCommand(unknown);
  return unknown;
}

// An entry of this term and index is what was proposed here as such, whoever committed it: its command is still at hand, and its
// bytes are for others and for restarts.
StatusOr<bool> Replica::ApplyEntry(const raft::Entry& entry, CycleOutput& out) {
  ORRERY_ASSERT(entry.index == group_.applied().index.Next(), "A3: entries are applied in order, once");
  const std::shared_ptr<Proposal> own = proposals_.FindInFlight({entry.term, entry.index});
  Command decoded;
  Command& command = own && entry.kind == raft::EntryKind::kNormal ? own->command : decoded;
  bool accepted = false;
  if (entry.kind == raft::EntryKind::kNormal) {
    if (!entry.payload.empty()) {
      const auto first = joint_.TakeFirst();
      if (first) decoded = std::move(*first);
      if (!own && !first) RETURN_IF_ERROR(DecodeCommand(entry.payload, entry, decoded));
      needs_exclusive_ = (command.split || command.merge) && !out.is_exclusive;  // they change another replica
      if (!needs_exclusive_) RETURN_IF_ERROR(CheckRightRange(command));
      const auto fate_of = [this](const Sibling& sibling) { return host_.FateOf(sibling, shared_from_this()); };
      const Fate fate = needs_exclusive_ ? Fate::kOpen : joint_.FateOf(command, fate_of);  // T31
      if (fate == Fate::kOpen) {
        if (!own) joint_.CacheFirst(std::move(decoded));
        return false;
      }
      ASSIGN_OR_RETURN(accepted, fate == Fate::kCommitted ? ApplyCommand(command, entry, own.get(), out) : false);
    }
  } else {
    raft::ConfChange change;
    RETURN_IF_ERROR(wire::Decode(entry.payload, change));
    if (!change.context.empty()) RETURN_IF_ERROR(DecodeCommand(change.context, entry, decoded));
    ASSIGN_OR_RETURN(accepted, change.context.empty() ? true : ApplyCommand(command, entry, own.get(), out));
    raft::Entry effective = entry;
    if (!accepted) effective.payload = RefusedConfChange();
    ASSIGN_OR_RETURN(auto membership, group_.raft()->ApplyConfChange(effective));
    group_.SetMembership(std::move(membership), out.effects);
  }
  joint_.NoteApplied(entry, out.effects);
  group_.applier().Advance({entry.term, entry.index});
  host_.counters().commands_applied.fetch_add(1, std::memory_order_relaxed);
  if (command.truncate.index) proposals_.NoteTruncationApplied();
  if (own) proposals_.CompleteApplied(own, accepted, out);
  return true;
}

// A load's rows go into the store by themselves. What was staged before them is written before them, with the applied
// index as it is before this command; its other effects, which stay in `effects`, with those behind it (A3).
void Replica::StageLoad(const Command& command, storage::WriteBatch& effects, Proposal* own, CycleOutput& out) {
  if (command.new_rows == LoadedVersions::kNone || !host_.limits().IsLargeLoad(effects.expanded_bytes())) return;
  if (host_.counters().is_disk_saturated) return;  // an ingestion may stop the loop for a whole flush
  auto load = storage::TakeLoad(effects);
  if (!load) return;
  if (command.new_rows == LoadedVersions::kHot) load->rows.PromiseNewestVersions();
  if (!out.effects.empty()) group_.applier().Stage(out.effects);
  host_.counters().loads_ingested.fetch_add(1, std::memory_order_relaxed);
  out.loads.push_back({std::move(out.effects), std::move(load->rows), own ? std::move(own->load) : nullptr});
  out.effects.Clear();
}

// Whether the command took effect. T4: only under the lease it was evaluated under. T20: at most once.
StatusOr<bool> Replica::ApplyCommand(Command& command, const raft::Entry& entry, Proposal* own, CycleOutput& out) {
  if (!group_.applier().Admits(command, group_.lease())) return false;
  if (command.lease) {
    command.lease->attendance = group_.lease().attendance;
    ApplyLease(*command.lease, out);
    return true;
  }
  if (!FreezeAdmits(command)) return false;
  StatusOr<storage::WriteBatch> effects =
      own && own->effects ? *std::exchange(own->effects, std::nullopt) : TakeEffects(command);
  RETURN_IF_ERROR(effects.status());
  ASSIGN_OR_RETURN(const ReplicaHost::RightHalf right_half,
                   command.split ? host_.FindRightHalf(command.split->right) : ReplicaHost::RightHalf::kRemoved);
  host_.clock().Forward(command.write_ts);  // before the sink: who hears of a change reads at or above it
  if (auto* sink = host_.changes()) {
    sink->OnApplied({range_, entry.index, command.lease_sequence, command.closed_ts, *effects});
  }
  host_.recent_writes().Add(range_, *effects, group_.applied().write_ts_max);
  if (command.merge) host_.recent_writes().Forget(range_);
  if (command.split && Planted(host_, PlantedBug::kSplitLosesChanges)) {
    host_.recent_writes().Forget(range_);
    host_.recent_writes().Add(range_, {}, Timestamp());
  }
  StageLoad(command, *effects, own, out);
  if (command.audit) ApplyAudit(*command.audit, out);
  if (Planted(host_, PlantedBug::kAppliesOutOfOrder) && !out.is_exclusive) std::swap(out.effects, *effects);
  out.effects.Append(*effects);
  group_.applier().Apply(command, entry.index);
  HearCommits(command, group_.applied().write_ts_max, told_commits_);
  if (command.truncate.index) group_.log().StageTruncation(out.effects, command.truncate);
  if (command.attendance) {
    Lease attended = group_.lease();
    attended.attendance = command.attendance;
    group_.SetLease(attended, out.effects);
  }
  if (command.split) ApplySplit(command, right_half, out);
  if (command.lock_handover) range_lease_.Inherit({command.lease_sequence, std::move(*command.lock_handover)});
  if (command.change_replicas) ApplyChangeReplicas(*command.change_replicas, out);
  if (command.merge) ApplyMerge(command, entry.index, out);
  return true;
}

// The snapshot must not hold what comes behind this command, nor lack what came before it: a point of its own in the
// order of writes.
void Replica::ApplyAudit(const AuditCommand& audit, CycleOutput& out) {
  if (std::ranges::count(audit.differing, id_) > 0) {
    care_.Condemn(ReplicaHealth::kDiffers, DataLossError("its data are not those of the other replicas"));
  }
  if (audit.id == 0) return;
  if (!out.effects.empty()) group_.applier().Stage(out.effects);
  ReplicaHost::AuditJob job{shared_from_this(), audit.id, group_.descriptor(), group_.applied().stats, nullptr};
  out.loads.push_back({.before = std::move(out.effects),
                       .rows = {},
                       .prepared = nullptr,
                       .then = [&host = host_, job = std::move(job)]() mutable {
                         job.data = host.engine().NewSnapshot();
                         host.MakeDigest(std::move(job));
                       }});
  out.effects.Clear();
}

void Replica::ApplyLease(const Lease& lease, CycleOutput& out) {
  group_.applier().BeginLease();
  host_.clock().Forward(lease.start);
  const bool ours = lease.holder.replica == id_ && lease.term == group_.soft_state().term;
  if (ours) proposals_.BeginOwnLease();
  range_lease_.TakeOver(lease, ours ? RangeLease::Holder::kThisReplica : RangeLease::Holder::kAnother);
  group_.SetLease(lease, out.effects);
  // What was evaluated under an earlier lease can no longer take effect (T4): certainly not executed.
  // A merge begins a lease while its own entry is being applied.
  const auto is_void = [&](const Proposal& p) {
    const bool is_this_merge = p.command.merge && p.entry == raft::EntryId{lease.term, group_.applied().index.Next()};
    return p.command.lease_sequence < lease.sequence && !p.command.lease && !is_this_merge;
  };
  proposals_.Fail(is_void, state_.NotLeaseholder(), out);
  out.after.push_back([this, descriptor = group_.descriptor(), holder = lease.holder.node] {
    host_.OnLeaseChanged(*descriptor, holder);
  });
}

// A4, R3. The right half's state goes into the same batch; its replica is made when that is written.
void Replica::ApplySplit(const Command& command, ReplicaHost::RightHalf half, CycleOutput& out) {
  ORRERY_ASSERT(out.is_exclusive, "a split changes the replica of its right half");
  const SplitTrigger& split = *command.split;
  host_.StageRightHalf(command, group_.lease(), group_.applied(), half, out.effects);
  const bool ours = group_.leads() && group_.lease().holder.replica == id_;
  LockHandover right_locks;
  group_.SetDescriptor(split.left, out.effects);
  {
    const StateLock lock(state_);
    // Exact: the split has latched the whole range.
    if (ours) right_locks = sequencer_.ExportLocks(lock, split.right.start, ~size_t{0}).locks;
    state_.PublishSplit(lock, group_.descriptor());  // B33: at once, no request of the right half is let in any more
    Woken woken;
    sequencer_.concurrency(lock).OnSplit(split.right.start, woken);
    sequencer_.Wake(lock, woken);
  }
  host_.counters().splits.fetch_add(1, std::memory_order_relaxed);
  if (half == ReplicaHost::RightHalf::kRemoved) return;
  // Of the right half: later leaseholders of this range serve none of it.
  host_.OnSplitApplied(split, command.right_read_bound,
                       ours ? ReplicaHost::AfterSplit::kCampaign : ReplicaHost::AfterSplit::kWait, std::move(right_locks), out);
}

void Replica::ApplyChangeReplicas(const ChangeReplicasTrigger& change, CycleOutput& out) {
  group_.SetDescriptor(change.descriptor, out.effects);
  out.after.push_back([this, descriptor = group_.descriptor()] { host_.OnDescriptorChanged(*descriptor); });
}

bool Replica::FreezeAdmits(const Command& command) const {
  const AppliedStateRecord& state = group_.applied();
  if (!state.freeze) return !command.freeze || state.mergeable;
  if (Planted(host_, PlantedBug::kServesWhileFrozen)) return true;
  return command.thaw == state.freeze->id || command.lock_handover || command.truncate.index || command.audit;
}

// Fails if the command merges a range whose frozen replica this store has lost. This replica is then quarantined.
Status Replica::CheckRightRange(const Command& command) {
  if (!command.merge || command.lease_sequence != group_.lease().sequence) return OkStatus();
  if (const std::shared_ptr<Replica> right = host_.Find(command.merge->right)) {
    const auto& freeze = right->group_.applied().freeze;
    if (freeze && freeze->id == command.merge->freeze) return OkStatus();
    if (Planted(host_, PlantedBug::kMergesUnconfirmed)) return OkStatus();
  }
  return DataLossError("the replica of merged range " + ToString(command.merge->right) + " is lost");
}

// The right range's rows, locks and transaction records are already in place. Its frozen state is equal on all stores.
void Replica::ApplyMerge(const Command& command, RaftIndex index, CycleOutput& out) {
  ORRERY_ASSERT(command.merge.has_value(), "R4: only a merge trigger absorbs a range");
  const MergeTrigger merge = command.merge.value_or(MergeTrigger());
  const std::shared_ptr<Replica> right = host_.Find(merge.right);
  group_.applier().Absorb(right->group_.applied(), index);
  std::ranges::move(right->ExportCommits(), std::back_inserter(told_commits_));
  group_.SetDescriptor(merge.merged, out.effects);
  care_.Condemn(right->fitness().own(), DataLossError("merged with a corrupt replica"));
  host_.OnMergeApplied(right, out);

  // R5. A new lease for the same holder accounts for all that the right range had only in memory: reads, finished
  // transactions, unreplicated locks and observed clocks. The locks count as lost until they are recovered.
  const bool forgets_reads = Planted(host_, PlantedBug::kMergeForgetsReads);
  group_.AbsorbLease(right->group_.lease(), forgets_reads ? Timestamp() : command.right_read_bound);
  Lease lease = group_.lease();
  lease.sequence = lease.sequence.Next();
  ApplyLease(lease, out);
}

std::vector<ToldCommit> Replica::ExportCommits() {
  const StateLock lock(state_);
  std::vector<ToldCommit> commits = sequencer_.commits(lock).Export();
  commits.insert(commits.end(), told_commits_.begin(), told_commits_.end());
  return commits;
}

void Replica::InheritFromLeftHalf(Replica* left, LockHandover locks) {
  range_lease_.Inherit({.sequence = group_.lease().sequence, .locks = std::move(locks), .is_of_split = true});
  if (!left) return;
  std::vector<ToldCommit> commits = left->ExportCommits();
  const StateLock lock(state_);
  sequencer_.commits(lock) = {};
  sequencer_.commits(lock).Learn(commits);
}

}  // namespace orrery::kv
