#include "orrery/kv/store/recovery.h"

#include <algorithm>
#include <map>
#include <set>

#include "kv/replica/local_keys.h"
#include "kv/replica/records.h"
#include "kv/store/offline_meta.h"
#include "kv/store/range_state.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/api/residence.h"
#include "orrery/raft/types.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/store_records.h"

namespace orrery::kv {
namespace {

using storage::ColumnFamily;

// By first key; uninitialised replicas have none.
StatusOr<std::map<std::string, RangeDescriptor>> ReadRanges(const storage::Engine& engine, NodeId node, StoreId store) {
  std::map<std::string, RangeDescriptor> ranges;
  ASSIGN_OR_RETURN(const auto replicas, ListByRange<LocalReplicaRecord>(engine, local_keys::kLocalReplicaPrefix));
  for (const auto& [range, local] : replicas) {
    RangeDescriptor descriptor;
    ASSIGN_OR_RETURN(const bool found,
                     ReadRecord(engine, ColumnFamily::kState, local_keys::Descriptor(range), descriptor));
    if (!found) continue;
    descriptor.replicas = {{.node = node, .store = store, .replica = local.replica}};
    descriptor.generation = descriptor.generation.Next();
    ranges[descriptor.start] = std::move(descriptor);
  }
  return ranges;
}

Status CheckCover(const std::map<std::string, RangeDescriptor>& ranges) {
  std::string reached(kMinKey);
  for (const auto& [start, range] : ranges) {
    if (start > reached) break;
    reached = std::max(reached, range.end);
  }
  if (reached >= kMaxKey) return OkStatus();
  return FailedPreconditionError("the store has not all ranges: none of its replicas begins with the key " +
                                 Printable(reached))
      .WithHint("Other nodes' stores have the rest. Try one that was in use for longer.");
}

// A change of membership that has not been applied would make the lost stores voters again. It becomes an empty entry.
Status StageCancelledChanges(const storage::Engine& engine, RangeId range, storage::WriteBatch& batch) {
  AppliedStateRecord state;
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::AppliedState(range), state).status());
  for (RaftIndex index = state.index.Next();; index = index.Next()) {
    const std::string key = local_keys::LogEntry(range, index);
    raft::Entry entry;
    ASSIGN_OR_RETURN(const bool found, ReadRecord(engine, ColumnFamily::kRaft, key, entry));
    if (!found) return OkStatus();
    if (entry.kind != raft::EntryKind::kConfChange) continue;
    PutRecord(batch, ColumnFamily::kRaft, key, raft::Entry{entry.term, entry.index, raft::EntryKind::kNormal, {}});
  }
}

// The operator accepts what is left of a damaged replica, so it is counted again and can be copied (B67).
Status AcceptRemainingRows(storage::Engine& engine, RangeId range) {
  LocalReplicaRecord local;
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::LocalReplica(range), local).status());
  if (local.health != ReplicaHealth::kUnreadable) return OkStatus();
  AppliedStateRecord state;
  ASSIGN_OR_RETURN(const bool found, ReadRecord(engine, ColumnFamily::kState, local_keys::AppliedState(range), state));
  if (!found) return DataLossError("range " + ToString(range) + " has lost its state");
  state.estimated_at = state.index;
  storage::WriteBatch batch;
  PutRecord(batch, ColumnFamily::kState, local_keys::AppliedState(range), state);
  PutRecord(batch, ColumnFamily::kState, local_keys::LocalReplica(range), LocalReplicaRecord{local.replica});
  return engine.Write(batch, storage::SyncMode::kSync);
}

// The counter may be below the IDs of the ranges that the store has.
StatusOr<uint64_t> RangeIdsToSkip(const storage::Engine& engine, const std::map<std::string, RangeDescriptor>& ranges) {
  ASSIGN_OR_RETURN(const uint64_t counter, ReadStoredCounter(engine, kNextRangeId));
  uint64_t last = counter;
  for (const auto& [start, range] : ranges) last = std::max(last, range.range.value());
  return last - counter + kSkippedRangeIds;
}

Status StageIndexOf(const storage::Engine& engine, const RangeDescriptor& holder,
                    const std::map<std::string, RangeDescriptor>& ranges, SalvagedRecords records,
                    storage::OverlayBatch& batch) {
  const std::string key = local_keys::AppliedState(holder.range);
  AppliedStateRecord state;
  ASSIGN_OR_RETURN(const bool found, ReadRecord(engine, ColumnFamily::kState, key, state));
  if (!found) return DataLossError("range " + ToString(holder.range) + " has lost its state");
  ASSIGN_OR_RETURN(const auto bound, storage::ReadBound(engine, storage::kHlcUpperBoundName));
  // Above all that was written or read: nodes issue timestamps below the bound only, and wait for it when they start.
  const Timestamp latest = std::max(state.write_ts_max, bound.value_or(Timestamp()));
  state.write_ts_max = {latest.wall_ns + 1, 0};
  RETURN_IF_ERROR(RewriteIndex(batch, ResidenceAround(holder.start), ranges, state.write_ts_max, state.stats));
  if (holder.start.empty()) {
    ASSIGN_OR_RETURN(records.skipped_ids[std::string(kNextRangeId)], RangeIdsToSkip(engine, ranges));
    RETURN_IF_ERROR(ChangeRecords(batch, records, state.write_ts_max, state.stats));
  }
  batch.Put(ColumnFamily::kState, key, SealRecord(key, wire::Encode(state)));
  return OkStatus();
}

}  // namespace

bool HasMetaRecords(const RangeDescriptor& range) {
  return range.start.empty() || (ResidenceAround(range.start) && !ResidenceOfData(range.start));
}

// Locks on the index are of changes that were under way; their outcome is what the stores have applied.
Status Unlock(storage::OverlayBatch& batch, const Span& index, storage::MvccStats& stats) {
  ASSIGN_OR_RETURN(const auto locks, storage::MvccScanLocks(batch, index.start, index.end));
  for (const auto& lock : locks) {
    storage::LockUpdate update;
    update.start = lock.key;
    update.txn_id = lock.txn.id;
    update.epoch = lock.txn.epoch;
    update.status = storage::TxnStatus::kAborted;
    RETURN_IF_ERROR(storage::MvccResolveLocks(batch, update, 0, &stats).status());
  }
  return OkStatus();
}

StatusOr<uint64_t> ReadStoredCounter(const storage::Reader& reader, std::string_view name) {
  storage::MvccReadOptions options;
  options.lock_policy = storage::LockPolicy::kInconsistent;
  ASSIGN_OR_RETURN(const auto found, storage::MvccGet(reader, ClusterKey(name), Timestamp::Max(), options));
  return DecodeCounter(found ? std::optional(found->value) : std::nullopt);
}

Status ChangeRecords(storage::OverlayBatch& batch, const SalvagedRecords& records, Timestamp ts,
                     storage::MvccStats& stats) {
  storage::MvccWriteOptions options;
  options.stats = &stats;
  for (const auto& [name, skipped] : records.skipped_ids) {
    RETURN_IF_ERROR(Unlock(batch, {ClusterKey(name), ClusterKey(name) + '\0'}, stats));
    ASSIGN_OR_RETURN(const uint64_t last, ReadStoredCounter(batch, name));
    RETURN_IF_ERROR(storage::MvccPut(batch, ClusterKey(name), ts, EncodeCounter(last + skipped), options).status());
  }
  for (const std::string& name : records.deleted) {
    RETURN_IF_ERROR(Unlock(batch, {ClusterKey(name), ClusterKey(name) + '\0'}, stats));
    RETURN_IF_ERROR(storage::MvccDelete(batch, ClusterKey(name), ts, options).status());
  }
  return OkStatus();
}

// The index is what the ranges are, and nothing else.
Status RewriteIndex(storage::OverlayBatch& batch, ResidenceId locator,
                    const std::map<std::string, RangeDescriptor>& ranges, Timestamp ts, storage::MvccStats& stats) {
  const Span index = MetaRecordsAfter(locator, kMinKey);
  RETURN_IF_ERROR(Unlock(batch, index, stats));
  storage::MvccWriteOptions options;
  options.stats = &stats;
  std::set<std::string> wanted;
  for (const auto& [start, range] : ranges) {
    if (LocatorOf(range.end) != locator) continue;
    wanted.insert(MetaKey(range.end));
    RETURN_IF_ERROR(storage::MvccPut(batch, MetaKey(range.end), ts, wire::Encode(range), options).status());
  }
  ASSIGN_OR_RETURN(const auto found, storage::MvccScan(batch, index.start, index.end, ts));
  for (auto row = found.rows.Begin(); row.Next();) {
    if (wanted.contains(std::string(row.key()))) continue;
    RETURN_IF_ERROR(storage::MvccDelete(batch, row.key(), ts, options).status());
  }
  return OkStatus();
}

StatusOr<StoreAlone> LeaveOtherStores(storage::Engine& engine, NodeId node, StoreId store,
                                      const SalvagedRecords& records) {
  // The next start would otherwise install the snapshot's descriptor, which names the lost stores.
  RETURN_IF_ERROR(CompleteInstalls(engine, /*load_bytes_min=*/0));
  ASSIGN_OR_RETURN(const auto ranges, ReadRanges(engine, node, store));
  RETURN_IF_ERROR(CheckCover(ranges));
  const RangeDescriptor& first = ranges.begin()->second;
  if (!first.ContainsKey(MetaKey(kMaxKey)))
    return Status(Code::kUnimplemented, "the index of ranges lies in several ranges");
  storage::OverlayBatch overlay(engine);
  for (const auto& [start, range] : ranges) {
    if (HasMetaRecords(range)) RETURN_IF_ERROR(StageIndexOf(engine, range, ranges, records, overlay));
  }
  storage::WriteBatch batch = overlay.TakeBatch();
  for (const auto& [start, range] : ranges) {
    PutRecord(batch, ColumnFamily::kState, local_keys::Descriptor(range.range), range);
    PutRecord(batch, ColumnFamily::kState, local_keys::Membership(range.range), ConfStateOf(range));
    const Status cancelled = StageCancelledChanges(engine, range.range, batch);
    if (cancelled.code() != Code::kDataLoss) RETURN_IF_ERROR(cancelled);  // the node reports a damaged log
  }
  RETURN_IF_ERROR(engine.Write(batch, storage::SyncMode::kSync));
  for (const auto& [start, range] : ranges) RETURN_IF_ERROR(AcceptRemainingRows(engine, range.range));
  return StoreAlone{.range_count = ranges.size()};
}

}  // namespace orrery::kv
