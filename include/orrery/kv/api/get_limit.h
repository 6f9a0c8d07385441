// The limit on the size of the response to a batch of Gets. Unlike a scan, such a batch cannot be resumed: it fails
// with ResourceExhausted if its values in one range exceed BatchHeader::max_bytes. Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <variant>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// Whether the batch has max_bytes and nothing but Gets without locks.
inline bool LimitsGets(const BatchRequest& batch) {
  return batch.header.max_bytes != 0 &&
         std::all_of(batch.requests.begin(), batch.requests.end(), [](const Request& request) {
           return std::holds_alternative<GetRequest>(request) && ReadsOnly(request);
         });
}

inline bool ExceedsGetLimit(const BatchRequest& batch, uint64_t value_bytes) {
  return batch.header.max_bytes != 0 && value_bytes > batch.header.max_bytes && LimitsGets(batch);
}

}  // namespace orrery::kv
