// Exports of all versions for readers that cannot choose a shorter interval.
#pragma once

#include "orrery/kv/api/export.h"
#include "orrery/kv/client/resolved_interval.h"

namespace orrery::kv {

// Whether an export has failed for a reason that a shorter interval may avoid: a range refuses to return more than
// eval.exported_key_bytes_max of one key. Overload has the same code with another SQLSTATE, and needs a pause instead.
inline bool NeedsShorterInterval(const Status& status) {
  return status.code() == Code::kResourceExhausted && status.sqlstate() == "54000";
}

// Like ResolvedInterval::Export, but reads a refused interval in halves. `former` then stays empty. All versions of a
// key are in memory at once, so the caller must bound the interval.
StatusOr<ExportedPart> ExportInHalves(const runtime::Context& context, const ResolvedInterval& source, Span span,
                                      const ExportOptions& options, KvBlock* former = nullptr);

}  // namespace orrery::kv
