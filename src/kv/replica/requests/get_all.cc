#include "kv/replica/requests/get_all.h"

#include <utility>

#include "kv/replica/eval/eval.h"
#include "orrery/kv/api/get_limit.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

bool GetAll(ReplicaHost& host, const BatchRequest& batch, Timestamp ts, Timestamp local_limit, BatchResponse& response,
            eval::OverlappedReads* overlapped_reads) {
  response.responses.reserve(batch.requests.size());
  storage::MvccReadOptions options;
  options.uncertainty_limit = host.clock().UncertaintyLimit(ts);
  options.local_limit = local_limit;
  eval::ExpectRows(host.engine(), batch);
  uint64_t bytes = 0;
  for (const Request& request : batch.requests) {
    const Status fetched = overlapped_reads != nullptr ? overlapped_reads->Before(response.responses.size()) : Status();
    auto value = storage::MvccGet(host.engine(), std::get<GetRequest>(request).key, ts, options);
    if (value.ok() && *value) bytes += (*value)->value.size();
    if (!fetched.ok() || !value.ok() || ExceedsGetLimit(batch, bytes)) {
      response.responses.clear();
      return false;
    }
    auto& get = response.responses.emplace_back().emplace<GetResponse>();
    if (*value) get.value = std::move((*value)->value);
  }
  return true;
}

}  // namespace orrery::kv
