// What a copy or an audit asks of the ranges that it reads (B67; docs/design/verification.md).
#pragma once

#include <cstdint>
#include <vector>

#include "orrery/kv/api/range_check.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

// Batch::max_keys of a copy's scans, which max_bytes limits. Each range then serves its part from a checked walk.
inline constexpr uint64_t kCopiedPageRows = uint64_t{1} << 32;

// Sends the request to the leaseholder of its first key, and follows leases, splits and merges. `known` is where to
// ask first. Unimplemented if that node is of an older release.
StatusOr<RangeCheckResponse> CheckRange(const runtime::Context& context, Database& database, RangeDescriptor known,
                                        RangeCheckRequest request);

// Call before copying the spans, which must not overlap. A leaseholder that stores less than its writes have counted
// gives up its lease and is replaced. DataLoss if no sound replica can take over.
Status CheckCounts(const runtime::Context& context, Database& database, std::vector<Span> spans);

}  // namespace orrery::kv
