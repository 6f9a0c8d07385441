#include "kv/replica/eval/batch_traits.h"

#include <algorithm>

#include "kv/replica/eval/eval.h"
#include "kv/replica/eval/written_keys.h"

namespace orrery::kv {

bool HasWrites(const BatchRequest& batch) { return std::any_of(batch.requests.begin(), batch.requests.end(), IsWrite); }

Timestamp LatestStaging(const BatchRequest& batch) {
  Timestamp latest;
  for (const Request& request : batch.requests) {
    if (const auto* query = std::get_if<QueryIntentRequest>(&request)) latest.Forward(query->txn.write_ts);
  }
  return latest;
}

bool MayReadLater(const BatchRequest& batch) {
  if (!batch.header.txn || !batch.header.can_forward_read) return false;
  const bool serializable = batch.header.txn->meta.isolation == eval::kSerializableLevel;
  return std::all_of(batch.requests.begin(), batch.requests.end(), [&](const Request& request) {
    if (const auto* get = std::get_if<GetRequest>(&request)) return get->lock != LockStrength::kNone;
    if (const auto* scan = std::get_if<ScanRequest>(&request)) return scan->lock != LockStrength::kNone;
    if (const auto* end = std::get_if<EndTxnRequest>(&request)) return !serializable && !end->split;
    return WrittenKey(request).has_value();
  });
}

bool ReadsVersions(const BatchRequest& batch) {
  return !std::all_of(batch.requests.begin(), batch.requests.end(), [](const Request& request) {
    return std::holds_alternative<EndTxnRequest>(request) || std::holds_alternative<HeartbeatTxnRequest>(request);
  });
}

bool TakesLocks(const BatchRequest& batch) {
  return std::ranges::any_of(batch.requests, [](const Request& request) {
    if (const auto* get = std::get_if<GetRequest>(&request)) return get->lock != LockStrength::kNone;
    if (const auto* scan = std::get_if<ScanRequest>(&request)) return scan->lock != LockStrength::kNone;
    return WrittenKey(request).has_value();
  });
}

}  // namespace orrery::kv
