#include "kv/replica/eval/commands.h"
#include "orrery/base/hash.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const RefreshRequest& request) { latches.ReadVersions(request.Keys()); }

StatusOr<Response> Evaluate(Evaluation& e, const RefreshRequest& request) {
  if (request.from <= e.view.gc_threshold) {  // T25: a deletion since then may have left no version
    return ToStatus(KvError{TxnRetryError{RetryReason::kSerializable, e.txn ? e.txn->id : "", e.read_ts,
                                          "The versions that the transaction has read were collected."},
                            std::nullopt});
  }
  const Status status = storage::MvccRefresh(e.reader, request.span.start, request.span.end, request.from,
                                             e.read_ts, e.txn);
  if (const auto* failed = status.payload<storage::RefreshFailedError>()) {
    return ToStatus(KvError{TxnRetryError{RetryReason::kSerializable, e.txn ? e.txn->id : "", failed->ts,
                                          "key " + Printable(failed->key) + " was changed meanwhile"},
                            std::nullopt});
  }
  if (!status.ok()) return status;
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
