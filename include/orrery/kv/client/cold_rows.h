// ColdRows reads the immutable contents of cold indexes (kv/api/cold_keys.h) for the KV client. Thread-safe.
#pragma once

#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/batch.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

struct ColdScan {
  Span span;
  Direction direction = Direction::kForward;
  uint64_t max_keys = 0;  // as in Batch
  uint64_t max_bytes = 0;
};

class ColdRows {
 public:
  virtual ~ColdRows() = default;
  // `anchor` is the value of the index's anchor.
  virtual StatusOr<ScanResponse> Scan(const runtime::Context& context, std::string_view anchor,
                                      const ColdScan& scan) = 0;
};

}  // namespace orrery::kv
