// A range on disk: where its data lie, and how it begins at bootstrap or as the right half of a split (A4).
#pragma once

#include <array>

#include "kv/replica/local_keys.h"
#include "kv/replica/records.h"
#include "orrery/base/ordered_encoding.h"

namespace orrery::kv {

struct InitialRange {
  RangeDescriptor descriptor;
  ReplicaId self;
  Lease lease;
  storage::MvccStats stats;
  uint8_t estimated = 0;       // 1: the statistics are an estimate
  Timestamp gc_threshold;
  Timestamp erased_at;
  Timestamp write_ts_max;
  bool mergeable = false;
  raft::HardState hard_state;  // of an uninitialised replica that voted already (B20); default: none
};
// Everything but the data.
void StageInitialRange(storage::WriteBatch& batch, const InitialRange& range);

struct EngineSpan {
  storage::ColumnFamily cf;
  storage::IteratorOptions bounds;
};
// The range's versions, locks and transaction records, in this order, for a single walk.
std::array<EngineSpan, 3> DataSpansOf(const RangeDescriptor& range);
void StageClearData(storage::WriteBatch& batch, const RangeDescriptor& range);
// NotFound if the replica has no data, or a Raft snapshot is replacing them.
StatusOr<RangeDescriptor> InstalledDescriptor(const storage::Reader& reader, RangeId range);
// Completes the installations of Raft snapshots that a crash has interrupted.
Status CompleteInstalls(storage::Engine& engine, uint64_t load_bytes_min);

// Reads the store's records whose keys consist of the prefix and a range ID.
template <class Record>
StatusOr<std::vector<std::pair<RangeId, Record>>> ListByRange(const storage::Reader& reader, std::string_view prefix) {
  std::vector<std::pair<RangeId, Record>> records;
  const auto it = reader.NewIterator(storage::ColumnFamily::kState, {std::string(prefix), ordered::PrefixEnd(prefix)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    auto& [range, record] = records.emplace_back();
    if (!local_keys::ParseRangeSuffix(it->key(), prefix.size(), range))
      return DataLossError("malformed key of a replica");
    RETURN_IF_ERROR(ParseRecord(it->key(), it->value(), record));
  }
  RETURN_IF_ERROR(it->status());
  return records;
}

}  // namespace orrery::kv
