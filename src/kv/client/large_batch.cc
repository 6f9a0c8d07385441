#include "kv/client/large_batch.h"

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"

namespace orrery::kv {
namespace {

constexpr size_t kPartBytes = size_t{4} << 20;
constexpr size_t kWholeBytesMax = 4 * kPartBytes;

// A single large write counts as one part, so that no part is too large to send.
size_t WeightOf(const Request& request) {
  return BlockOf(request) != nullptr ? 0 : std::min<size_t>(kPartBytes, WriteSizeOf(request).bytes);
}

}  // namespace

bool IsTooLargeToSend(const Batch& batch) {
  size_t bytes = 0;
  for (const Request& request : batch.requests) bytes += WeightOf(request);
  return bytes > kWholeBytesMax;
}

Status RunInParts(const runtime::Context& context, Txn& txn, Batch& batch) {
  const uint32_t before = txn.CreateSavepoint(SavepointUse::kStatement);
  Status status;
  for (size_t next = 0; next < batch.requests.size() && status.ok();) {
    const size_t first = next;
    Batch part;
    part.wait = batch.wait;
    part.lock_timeout = batch.lock_timeout;
    for (size_t bytes = 0; next < batch.requests.size() && bytes < kPartBytes; ++next)
      bytes += WeightOf(part.requests.emplace_back(batch.requests[next]));
    status = txn.Run(context, part);
    std::ranges::move(part.responses, std::back_inserter(batch.responses));
    if (GetError<ConditionFailedError>(status) == nullptr) continue;
    KvError error = FromStatus(status);
    if (error.request_index) *error.request_index += uint32_t(first);
    status = ToStatus(error);
  }
  if (!status.ok())
    IgnoreError(txn.RollbackTo(context, before, SavepointUse::kStatement), "the transaction then cannot commit");
  txn.ReleaseSavepoint(before);
  return status;
}

}  // namespace orrery::kv
