#include "orrery/kv/store/transaction_records.h"

#include <map>

#include "kv/replica/local_keys.h"
#include "kv/replica/records.h"

namespace orrery::kv {

std::vector<TxnRecord> ListTransactionRecords(const storage::Engine& engine, const Store& store) {
  constexpr size_t kRecordsMax = 10'000;
  std::map<std::string, std::string> led;  // starts by ends
  for (const RangeStatus& range : store.ListRanges()) {
    if (range.lease_valid_here || range.lease_rests_here) led[range.descriptor.end] = range.descriptor.start;
  }
  std::vector<TxnRecord> records;
  const auto it = engine.NewIterator(storage::ColumnFamily::kState,
                                     {local_keys::TxnRecordsStart(kMinKey), local_keys::TxnRecordsStart(kMaxKey)});
  for (it->SeekToFirst(); it->Valid() && records.size() < kRecordsMax; it->Next()) {
    TxnRecord record;
    if (!ParseRecord(it->key(), it->value(), record).ok()) continue;
    // Finished records wait for their removal, and must not crowd out the open ones.
    if (record.status >= TxnStatus::kCommitted && records.size() >= kRecordsMax / 10) continue;
    const auto range = led.upper_bound(record.meta.anchor_key);
    if (range != led.end() && range->second <= record.meta.anchor_key)
      records.push_back({std::move(record.meta), record.status, record.last_heartbeat, {}, {}, {}});
  }
  return records;
}

}  // namespace orrery::kv
