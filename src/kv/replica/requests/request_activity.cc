#include "kv/replica/requests/request_activity.h"

namespace orrery::kv {

bool IsExport(const BatchRequest& batch) {
  return !batch.requests.empty() && std::holds_alternative<ExportRequest>(batch.requests[0]);
}

void RequestActivity::NoteWork(const BatchRequest& batch) {
  if (IsExport(batch)) return;
  PreventQuiescence();
  if (!batch.header.gateway || batch.requests.empty() || !lease_.is_owned()) return;
  // Cleanup comes from any node, and would hide where the clients are.
  const Request& first = batch.requests[0];
  if (IsOfKind(first, CommandKind::kConflict) || std::holds_alternative<EndTxnRequest>(first)) return;
  load_.Record([&](uint32_t random) { return SampleRequest(batch, random); });
}

void RequestActivity::Wake() {
  if (!is_quiet_.exchange(false)) return;  // another request is waking the range
  lease_.BeginRenewal();
  inbox_.Post(WakeReason::kRequest);
  inbox_.Schedule(ReplicaInbox::Urgency::kNow);
}

}  // namespace orrery::kv
