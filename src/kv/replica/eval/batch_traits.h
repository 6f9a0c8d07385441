// Properties of a whole batch that a leaseholder needs before it evaluates the batch. Pure functions.
#pragma once

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// A query about staged writes must read at their timestamp, or later.
Timestamp LatestStaging(const BatchRequest& batch);

// Whether the batch may read at a later timestamp without being sent again. That requires that its transaction has read
// nothing yet and that it locks all it reads, so that its latches exclude other requests at any timestamp. A
// SERIALIZABLE commit may not, because it vouches for the reads at the stated timestamp.
bool MayReadLater(const BatchRequest& batch);

// Heartbeats and the end of a transaction read no versions, so they succeed however old the transaction is.
bool ReadsVersions(const BatchRequest& batch);

}  // namespace orrery::kv
