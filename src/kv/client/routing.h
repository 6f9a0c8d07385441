// What routing asks of a request: where it goes, whether it may be sent twice, how it is cut at a range's border.
// Without state.
#pragma once

#include <functional>

#include "orrery/kv/api/key_span.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

// Whether executing the batch twice has the effect of executing it once (T19).
bool IsRetrySafe(const BatchRequest& request);
// The SQLSTATE of a write of rows whose outcome is unknown only because its range has been split. Clients see 40003.
inline constexpr const char* kSplitUnderWriteState = "40S03";
// The request with its span replaced by a part of it. Precondition: it has a span.
Request WithSpan(const Request& request, Span span);

// The more telling of two errors of parts of one batch.
const KvError& WorseOf(const KvError& a, const KvError& b);

BatchResponse ErrorResponse(const Status& status);

// Without Feature::kKeyLocks: a lock on a row's key becomes one on the row.
void ReplaceKeyLocks(BatchRequest& request);

}  // namespace orrery::kv
