#include "kv/replica/eval/batch_traits.h"

#include <algorithm>

#include "kv/replica/eval/eval.h"

namespace orrery::kv {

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
    // A transaction's first replicated lock comes with the heartbeat that creates its record.
    if (const auto* beat = std::get_if<HeartbeatTxnRequest>(&request)) return beat->withdraws == 0;
    const auto* end = std::get_if<EndTxnRequest>(&request);
    return end != nullptr ? !serializable && !end->split : LocksRows(request);
  });
}

bool ReadsVersions(const BatchRequest& batch) {
  return !std::ranges::all_of(batch.requests, [](const Request& r) { return IsOfKind(r, CommandKind::kOwnRecord); });
}

}  // namespace orrery::kv
