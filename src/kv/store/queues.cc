// The store's clockwork: raft ticks, and queues that look after ranges. One task each for the whole store, so
// that an idle range costs no timer.
#include <algorithm>

#include "kv/replica/own_requests.h"
#include "kv/store/lease_drain.h"
#include "kv/store/range_state.h"
#include "kv/store/store_impl.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/residence.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

namespace {

constexpr size_t kLocksPerLook = 256;

}  // namespace

void StoreImpl::RunTicks(const runtime::Context& context) {
  while (runtime_->scheduler().SleepFor(context, options_.tick_interval).ok()) {
    // N10: at each tick, so that even at a gigabyte a second no more than the reserve is written unnoticed.
    health_.NoteSpace(deps_.engine.CheckSpace());
    health_.NoteSyncs(driver_->TakeLongestSync(), mono_clock().MonoNow());
    admission_.Tick();
    waker_.WatchNodes();
    waker_.WakeSome();
    for (const auto& replica : replicas_.Awake()) {
      replica->inbox().PostTick();
      driver_->Enqueue(replica);
    }
    driver_->Nudge();
  }
}

void StoreImpl::RunQueues(const runtime::Context& context) {
  runtime::TaskGroup changes(context, "range change");
  while (runtime_->scheduler().SleepFor(context, options_.queue_interval).ok()) {
    for (const auto& replica : replicas_.NextToLookAfter()) {
      if (!context.cancelled()) LookAfter(context, replica, changes);
    }
  }
  (void)changes.Join().ok();
}

// The other queues may be waiting for a frozen range, so this has its own task.
void StoreImpl::RunMergeRecovery(const runtime::Context& context) {
  while (runtime_->scheduler().SleepFor(context, options_.queue_interval).ok()) {
    snapshots_.DropAbandoned();
    for (const auto& replica : replicas_.Awake()) {
      if (replica->OwnsLease()) (void)changer_.ResolveFreeze(context, replica).ok();
    }
  }
}

// Failures are met again at the next look: nothing here is urgent, and nothing depends on it for safety.
void StoreImpl::LookAfter(const runtime::Context& context, const ReplicaPtr& replica, runtime::TaskGroup& changes) {
  if (!replica->initialised()) return;
  if (!replica->OwnsLease()) return LookAfterFollower(context, replica);
  const runtime::Context limited = context.WithTimeout(180s);
  ReplicaCare& care = replica->care();
  if (replica->applied_state().freeze) return;
  if (!draining_ && changer_.BeginChange(replica->range())) {
    care.NoteDamage(split_queue_.MaybeSplit(limited, replica));
    replicate_queue_.MaybeRepair(replica, changes);
  }
  if (disk_space() != storage::SpaceLevel::kExhausted) care.NoteDamage(cleanup_.MaybeCleanUp(limited, replica));
}

// A quiet one is so at its leader's word, who has not been heard to be gone; one that has slept since the start finds
// out by and by whether there still is somebody to lead it, and whether it still belongs to its range.
void StoreImpl::LookAfterFollower(const runtime::Context& context, const ReplicaPtr& replica) {
  const Rest rest = replica->rest();
  // Soon after the start this node may just not have heard of the others yet.
  const bool silent =
      mono_clock().MonoNow() - replica->last_leader_contact() >= KnobTime("store.membership_check_silence");
  if (rest.since_start && (rest.without_leader || (silent && !LifeOf(rest.leader).live))) {
    replica->inbox().Post(WakeReason::kNobodyLeads);
    replica->inbox().Schedule(ReplicaInbox::Urgency::kNow);
  } else if (!rest.quiet || rest.since_start) {
    (void)replica_gc_.MaybeRemoveReplica(context, replica).ok();
  }
}

Status SplitQueue::MaybeSplit(const runtime::Context& context, const ReplicaPtr& replica) {
  const auto descriptor = replica->descriptor();
  if (std::string_view(descriptor->start) < kTableDataStart) return OkStatus();
  if (const auto border = deps().placement ? deps().placement->FindBorder(*descriptor) : std::nullopt) {
    store().replicas().HurryLooks();
    return changer_.AdminSplit(context, replica, *border, Boundary::kMergeable);
  }
  const auto is_small = [&] {
    // Locks end with their transaction, so they count only beyond the size of a range.
    const storage::MvccStats stats = replica->applied_state().stats;
    return std::max(stats.key_bytes + stats.version_bytes, stats.lock_bytes) <= int64_t(options().range_bytes_max);
  };
  if (is_small()) return OkStatus();
  RETURN_IF_ERROR(replica->Recount(context));
  if (is_small()) return OkStatus();
  const auto stats = replica->applied_state().stats;
  const auto snapshot = deps().engine.NewSnapshot();
  ASSIGN_OR_RETURN(const auto key, storage::MvccFindSplitKey(*snapshot, descriptor->start, descriptor->end,
                                                               (stats.key_bytes + stats.version_bytes) / 2));
  if (!key) return OkStatus();
  return changer_.AdminSplit(context, replica, *key, Boundary::kMergeable);
}

void SplitQueue::SplitAheadOf(const runtime::Context& context, const ReplicaPtr& replica, const Request& block) {
  const bool adds_rows = !std::holds_alternative<ChangeManyRequest>(block);
  if (!adds_rows || !store().limits().IsLargeLoad(WriteSizeOf(block).bytes) || !replica->IsLeaseholder()) return;
  const auto range = replica->descriptor();
  const std::string key = SpanOf(block, {}).start;
  if (std::string_view(range->start) < kTableDataStart || key <= range->start || key >= range->end) return;
  // An index that fits in one range stays there. A larger one gets ranges half full, as the queue would leave them.
  const uint64_t eighths = IndexOfKey(range->start) == IndexOfKey(key) ? 4 : 7;
  if (replica->applied_state().stats.TotalBytes() < int64_t(options().range_bytes_max / 8 * eighths)) return;
  const auto rest = storage::MvccComputeStatsUpTo(deps().engine, key, range->end, options().versions_counted_max);
  if (!rest.ok() || !*rest) return;
  if (!changer_.BeginChange(range->range)) {
    // Probably the preceding block is splitting it. Rows that got beyond its key would cost a recount of the range.
    const runtime::Context briefly = context.WithTimeout(200ms);
    while (replica->descriptor()->generation == range->generation && Sleep(briefly, 2ms).ok()) continue;
    return;
  }
  ORRERY_PROBE(context.runtime(), "store: a range is split ahead of a load");
  (void)changer_.AdminSplit(context, replica, key, Boundary::kMergeable).ok();
  changer_.EndChange(range->range);
}

PlacementQuestion ReplicateQueue::Describe(const Replica& replica, const RangeDescriptor& descriptor) const {
  PlacementQuestion question{.descriptor = descriptor};
  const PeerActivity peers{options().node, deps().liveness};
  const raft::GroupStatus status = replica.raft_status();
  for (const auto& peer : status.peers) {
    const auto* r = descriptor.FindReplica(peer.id);
    const ReplicaHealth health = peer.id == replica.id() ? ReplicaHealth::kSound : replica.fitness().Of(peer.id);
    if (r && MustBeReplaced(health)) question.damaged.push_back(r->node);
    if (r && r->votes() && health == ReplicaHealth::kSound && peers.IsActive(peer, r->node, status.quiet))
      question.active_voters.push_back(r->node);
  }
  return question;
}

void ReplicateQueue::MaybeRepair(const ReplicaPtr& replica, runtime::TaskGroup& tasks) {
  const auto descriptor = replica->descriptor();
  PlacementAction action;
  for (const auto& r : descriptor->replicas) {
    if (!r.is_settled()) action.remove = r;  // left over from a change that did not end
  }
  if (action.empty() && deps().placement) action = deps().placement->Decide(Describe(*replica, *descriptor));
  if (action.empty() || !slots_.Send(tasks.context(), true).ok()) return changer_.EndChange(replica->range());
  store().replicas().HurryLooks();
  tasks.Spawn({}, [this, replica, action, descriptor](const runtime::Context& context) {
    (void)Repair(context, replica, action, descriptor->generation).ok();
    changer_.EndChange(replica->range());
    return slots_.Receive(context).status();
  });
}

Status ReplicateQueue::Repair(const runtime::Context& context, const ReplicaPtr& replica, const PlacementAction& change,
                              RangeGeneration generation) {
  if (change.lease_to) return changer_.AdminTransferLease(context, replica, change.lease_to, LeaseMove::kPutOff);
  if (!change.remove || change.remove->node != options().node) {
    RETURN_IF_ERROR(
        changer_.AdminChangeReplicas(context, replica, {change.add, change.remove, generation}, change.second));
    if (deps().on_repair) deps().on_repair(replica->range(), change);
    return OkStatus();
  }
  const auto descriptor = replica->descriptor();
  for (const NodeId node : Describe(*replica, *descriptor).active_voters) {  // the lease first (R10)
    if (change.second && node == change.second->node) continue;
    if (node != options().node) return changer_.AdminTransferLease(context, replica, node, LeaseMove::kRequired);
  }
  return OkStatus();
}

void CleanupQueue::Forget(RangeId range) {
  MutexLock lock(mutex_);
  upkeep_.erase(range.value());
}

Status CleanupQueue::MaybeCleanUp(const runtime::Context& context, const ReplicaPtr& replica) {
  const MonoTime now = Now();
  const RaftIndex applied = replica->applied_state().index;  // before the look
  {
    MutexLock lock(mutex_);
    Upkeep& upkeep = upkeep_[replica->range().value()];
    if (upkeep.cleaned && now - *upkeep.cleaned < options().clean_up_interval) return OkStatus();
    upkeep.cleaned = now;
    if (applied && upkeep.nothing_up_to == applied) return OkStatus();
  }
  RETURN_IF_ERROR(replica->Recount(context));
  ASSIGN_OR_RETURN(const bool nothing, CleanUpTransactions(context, replica));
  MutexLock lock(mutex_);
  if (nothing) upkeep_[replica->range().value()].nothing_up_to = applied;
  return OkStatus();
}

// What transactions left behind: final records (their locks are resolved, then they go) and locks whose holder
// is finished or abandoned (T22: decided by its record alone).
StatusOr<bool> CleanupQueue::CleanUpTransactions(const runtime::Context& context, const ReplicaPtr& replica) {
  const auto descriptor = replica->descriptor();
  const Timestamp old{deps().clock.Peek().wall_ns - KnobTime("store.cleanup_age").count(), 0};
  std::vector<TxnRecord> records;
  std::vector<storage::LockConflict> locks;
  bool nothing = true;
  {
    const auto snapshot = deps().engine.NewSnapshot();
    auto it = snapshot->NewIterator(ColumnFamily::kState, {local_keys::TxnRecordsStart(descriptor->start),
                                                           local_keys::TxnRecordsStart(descriptor->end)});
    for (it->SeekToFirst(); it->Valid() && records.size() < kLocksPerLook; it->Next()) {
      TxnRecord record;
      RETURN_IF_ERROR(ParseRecord(it->key(), it->value(), record));
      nothing = false;
      if (record.meta.write_ts < old && record.last_heartbeat < old) records.push_back(std::move(record));
    }
    RETURN_IF_ERROR(it->status());
    if (replica->applied_state().MayHaveLocks()) {
      nothing = false;
      ASSIGN_OR_RETURN(locks, storage::MvccScanLocks(*snapshot, descriptor->start, descriptor->end, kLocksPerLook));
    }
  }
  for (const auto& record : records) {
    if (record.status == TxnStatus::kPending || record.status == TxnStatus::kStaging) {
      RETURN_IF_ERROR(AskAndResolve(context, record.meta, std::nullopt));
    } else {
      RETURN_IF_ERROR(ResolveSpans(context, record, record.lock_spans));
      RETURN_IF_ERROR(replica->executor().EraseTxnRecord(context, record));
    }
  }
  for (const auto& lock : locks) {
    if (lock.txn.write_ts < old) RETURN_IF_ERROR(AskAndResolve(context, lock.txn, Span{lock.key, ""}));
  }
  return nothing;
}

Status CleanupQueue::AskAndResolve(const runtime::Context& context, const TxnMeta& txn, std::optional<Span> lock) {
  const PushTxnRequest query{.pushee = txn, .type = PushType::kQuery};
  ASSIGN_OR_RETURN(const auto answer, SendOne<PushTxnResponse>(context, deps().sender, OwnHeader(store()), query));
  const TxnStatus status = answer.pushee.status;
  if (!lock || (status != TxnStatus::kCommitted && status != TxnStatus::kAborted)) return OkStatus();
  return ResolveSpans(context, answer.pushee, {*lock});
}

Status CleanupQueue::ResolveSpans(const runtime::Context& context, const TxnRecord& record,
                                  const std::vector<Span>& spans) {
  for (const Span& span : spans) {
    RETURN_IF_ERROR(ResolveWholeSpan(context, store(), {span, record.meta, record.status, record.ignored}));
  }
  return OkStatus();
}

// R12: only the meta record can say that a replica no longer belongs here (RemoveUnlessMember).
Status ReplicaGcQueue::MaybeRemoveReplica(const runtime::Context& context, const ReplicaPtr& replica) {
  if (Now() - replica->last_leader_contact() < KnobTime("store.membership_check_silence")) return OkStatus();
  if (!replica->MembershipIsInDoubt()) return OkStatus();
  const auto mine = replica->descriptor();
  if (mine->range == RangeId(1) && mine->replicas.size() == 1) return OkStatus();
  return RemoveUnlessMember(context, replica);
}

void ReplicaGcQueue::Suspect(RangeId range) {
  MutexLock lock(mutex_);
  in_the_way_.insert(range);
}

// A task of its own: a queue may be waiting for a learner on a store whose queue waits for one here, and neither can
// be made before the older replica in its place is gone.
void ReplicaGcQueue::Run(const runtime::Context& context) {
  while (Sleep(context, options().queue_interval).ok()) {
    rest_survey_.SendRemovals();
    std::set<RangeId> ranges;
    {
      MutexLock lock(mutex_);
      ranges.swap(in_the_way_);
    }
    for (const RangeId range : ranges) {
      const ReplicaPtr replica = store().Find(range);
      if (replica && replica->initialised() && !RemoveUnlessMember(context, replica).ok()) Suspect(range);
    }
  }
}

// The range that holds the key now: the first meta record above it.
StatusOr<std::optional<RangeDescriptor>> StoreImpl::FindRangeOf(const runtime::Context& context, std::string_view key) {
  BatchHeader header = OwnHeader(*this);
  header.max_keys = 1;
  const auto read = [&](ResidenceId locator) {
    return SendOne<ScanResponse>(context, deps_.sender, header, ScanRequest{MetaRecordsAfter(locator, key)});
  };
  ASSIGN_OR_RETURN(auto scan, read(ResidenceOfData(key)));
  if (scan.rows.empty() && ResidenceOfData(key)) {  // the residence is still being created
    ASSIGN_OR_RETURN(scan, read(ResidenceId()));
  }
  auto row = scan.rows.Begin();
  if (!row.Next()) return std::optional<RangeDescriptor>();
  RangeDescriptor range;
  RETURN_IF_ERROR(wire::Decode(row.value(), range));
  return range;
}

Status ReplicaGcQueue::RemoveUnlessMember(const runtime::Context& context, const ReplicaPtr& replica) {
  const auto mine = replica->descriptor();
  ASSIGN_OR_RETURN(const auto found,
                   store().FindRangeOf(context.WithTimeout(KnobTime("store.membership_check_silence")), mine->start));
  if (!found) return OkStatus();
  const RangeDescriptor& truth = *found;
  if (truth.range != mine->range) {
    // Only a merge takes its first key from a range. The left replica on this store may still have to apply it.
    const bool is_merged = truth.ContainsKey(mine->start) && truth.generation > mine->generation;
    if (!is_merged || changer_.FindAbsorber(*replica)) return OkStatus();
    ORRERY_PROBE(context.runtime(), "store: a replica of a merged range is removed");
    return RemoveReplica(replica, kNoMoreReplicas);
  }
  if (truth.generation < mine->generation) return OkStatus();
  if (truth.FindReplica(replica->id())) {
    replica->NoteMembershipConfirmed();
    return OkStatus();
  }
  // A younger replica may be due here already: the tombstone must not bar it (B21).
  const auto* successor = truth.FindNode(options().node);
  return RemoveReplica(replica, successor ? successor->replica : truth.next_replica);
}

Status ReplicaGcQueue::RemoveReplica(const ReplicaPtr& replica, ReplicaId next_replica) {
  store().RunInCycle(
      [this, replica, next_replica](CycleOutput& out) { store().Bury(replica, next_replica, out.log, out); });
  store().driver().Nudge();
  return OkStatus();
}

// A6: data, state, log and the tombstone that bars its return, in one synced batch.
void StoreImpl::Bury(const ReplicaPtr& replica, ReplicaId next_replica, storage::WriteBatch& batch, CycleOutput& out) {
  if (Find(replica->range()) != replica || snapshots_.IsInstalling(replica->range())) return;
  if (const auto descriptor = replica->descriptor()) {
    if (MustBeReplaced(replica->fitness().own()) && &batch == &out.log) {
      out.after.push_back([this, descriptor] {
        const auto bounds = storage::BoundsOf(descriptor->start, descriptor->end);
        deps_.engine.DropErased(ColumnFamily::kMvcc, bounds.lower, bounds.upper);
      });
    }
    StageClearData(batch, *descriptor);
  }
  out.sync = true;
  Retire(replica, next_replica, batch, out);
  if (deps_.changes != nullptr) deps_.changes->OnMissed();
}

void StoreImpl::OnMergeApplied(const ReplicaPtr& right, CycleOutput& out) {
  CommittedTerms log = right->joint().Tell();
  Retire(right, kNoMoreReplicas, out.effects, out);
  counters_.merges.fetch_add(1, std::memory_order_relaxed);
  siblings_.Learn(std::move(log));
}

void StoreImpl::Retire(const ReplicaPtr& replica, ReplicaId next_replica, storage::WriteBatch& batch,
                       CycleOutput& out) {
  const RangeId range = replica->range();
  batch.DeleteRange(ColumnFamily::kState, local_keys::RangePrefix(range), local_keys::RangePrefixEnd(range));
  batch.DeleteRange(ColumnFamily::kRaft, local_keys::RaftPrefix(range), local_keys::RaftPrefixEnd(range));
  if (&batch != &out.log) {  // the entries of this cycle may be written after `batch`
    out.log.DeleteRange(ColumnFamily::kRaft, local_keys::RaftPrefix(range), local_keys::RaftPrefixEnd(range));
  }
  batch.Delete(ColumnFamily::kState, local_keys::LocalReplica(range));
  PutRecord(batch, ColumnFamily::kState, local_keys::Tombstone(range), TombstoneRecord{next_replica});
  replica->Retire(out);
  cleanup_.Forget(range);
  closed_.Forget(range);
  consistency_.Forget(range);
  replicas_.Erase(range);
  health_.Forget(range);
}

}  // namespace orrery::kv
