// Filling an index while transactions are maintaining it.
#pragma once

#include "orrery/storage/mvcc.h"

namespace orrery::storage {

// T38. Returns the pairs, computed from a snapshot at `snapshot`, whose keys have neither a value nor a later version.
// At the other keys a writer has been first. LockConflictError if another transaction holds one of the keys.
StatusOr<KvBlock> MvccMissingPairs(const Reader& reader, const KvBlock& pairs, Timestamp snapshot, const TxnMeta* txn);

}  // namespace orrery::storage
