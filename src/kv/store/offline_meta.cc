#include "kv/store/offline_meta.h"

#include <set>
#include <string>

#include "orrery/base/wire.h"
#include "orrery/kv/api/counter.h"

namespace orrery::kv {
namespace {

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

}  // namespace

bool HasMetaRecords(const RangeDescriptor& range) {
  return range.start.empty() || (ResidenceAround(range.start) && !ResidenceOfData(range.start));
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

}  // namespace orrery::kv
