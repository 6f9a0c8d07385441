// OverlappedReads: the lookups of one batch are evaluated in order, so on cold data each would wait for the disk by
// itself. Once a few have, tasks read the remaining keys concurrently.
//
// Invariant: these reads only fill caches. They take no latch, and what they find is not used.
// Thread safety: none, one task.
#pragma once

#include <cstddef>
#include <cstdint>

#include "orrery/base/status.h"
#include "orrery/kv/api/batch.h"
#include "orrery/runtime/context.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv::eval {

class OverlappedReads {
 public:
  // All three must outlive it. Many tasks may read `engine` at once.
  OverlappedReads(const runtime::Context& context, const storage::Reader& engine, const BatchRequest& batch);

  // To be called before the request at `position` is evaluated. The error is that of a read.
  Status Before(size_t position) { return position < checked_before_ ? FetchIfCold(position) : OkStatus(); }

 private:
  Status FetchIfCold(size_t position);

  const runtime::Context& context_;
  const storage::Reader& engine_;
  const BatchRequest& batch_;
  size_t checked_before_ = 0;  // from this position on, too few requests remain, or they have been fetched
  uint64_t first_waits_ = 0;
};

}  // namespace orrery::kv::eval
