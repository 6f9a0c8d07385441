// The retry loop of Database::RunTxn, for callers that choose the transaction's options.
#pragma once

#include <functional>

#include "orrery/kv/client/database.h"

namespace orrery::kv {

// Runs `body` and commits. After a TxnRetryError, it restarts `txn` and tries again, a limited number of times.
Status RunUntilCommitted(const runtime::Context& context, Txn& txn, const std::function<Status(Txn&)>& body);

}  // namespace orrery::kv
