// StaleReads chooses timestamps that a node's own replicas can serve (docs/design/zones.md). Thread-safe.
#pragma once

#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

class StaleReads {
 public:
  virtual ~StaleReads() = default;
  // The newest timestamp that all local replicas can serve, ignoring those that cannot serve `oldest`. It is never less
  // than `oldest`. The first call after a pause waits briefly for recent closed timestamps.
  virtual Timestamp Choose(const runtime::Context& context, Timestamp oldest) = 0;
  virtual uint64_t reads_served() const = 0;  // without a lease
};

}  // namespace orrery::kv
