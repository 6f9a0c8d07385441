// What a request writes, as a leaseholder needs to know before it evaluates the request. Pure functions.
#pragma once

#include <string_view>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/concurrency/timestamp_cache.h"

namespace orrery::kv {

// Whether it only deletes keys.
bool IsDeletion(const Request& request);

// T7: a timestamp from `ts` on that is above the other transactions' reads of the rows that the request writes.
Timestamp WritableAt(const TimestampCache& reads, const Request& write, Timestamp ts, std::string_view txn_id);

}  // namespace orrery::kv
