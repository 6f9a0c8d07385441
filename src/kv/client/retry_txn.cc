#include "orrery/kv/client/retry_txn.h"

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/errors.h"

namespace orrery::kv {

Status RunUntilCommitted(const runtime::Context& context, Txn& txn, const std::function<Status(Txn&)>& body) {
  for (int attempt = 0;; ++attempt) {
    Status status = body(txn);
    if (status.ok()) status = txn.Commit(context);
    if (status.ok()) return status;
    if (GetError<TxnRetryError>(status) == nullptr || attempt >= Knob<int>("client.transaction_attempts_max")) {
      IgnoreError(txn.Rollback(context), "an abandoned transaction expires");
      return status;
    }
    RETURN_IF_ERROR(context.Check());
    RETURN_IF_ERROR(txn.Restart(context, status));
  }
}

}  // namespace orrery::kv
