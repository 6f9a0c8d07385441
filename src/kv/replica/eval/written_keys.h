// What a request writes, as a leaseholder needs to know before it evaluates the request. Pure functions.
#pragma once

#include <optional>
#include <string_view>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/concurrency/timestamp_cache.h"

namespace orrery::kv {

// Whether it only deletes keys.
bool IsDeletion(const Request& request);

// The key, or the first of many.
std::optional<std::string_view> WrittenKey(const Request& request);

// T7: a timestamp from `ts` on that is above the other transactions' reads of the block's keys.
Timestamp BlockWritableAt(const TimestampCache& reads, const InsertManyRequest& block, Timestamp ts,
                          std::string_view txn_id);

}  // namespace orrery::kv
