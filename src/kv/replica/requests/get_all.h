// The lookup that the two paths without latches share: the leaseholder's fast path, and follower reads.
#pragma once

#include "kv/replica/eval/overlapped_reads.h"
#include "kv/replica/host.h"
#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// Reads the keys of a batch of plain gets at `ts`. Returns false and leaves the response empty if an intent, an
// uncertain value, a limit or an error is in the way: the general path then meets it again.
bool GetAll(ReplicaHost& host, const BatchRequest& batch, Timestamp ts, Timestamp local_limit, BatchResponse& response,
            eval::OverlappedReads* overlapped_reads = nullptr);

}  // namespace orrery::kv
