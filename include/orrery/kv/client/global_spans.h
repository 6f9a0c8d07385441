// GlobalSpans is a node's knowledge of which keys belong to global tables (docs/design/regions.md). It is only a hint:
// it decides which leases are requested and where reads are tried first, and no result depends on it. Thread-safe.
#pragma once

#include <atomic>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/keys.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class GlobalSpans {
 public:
  // `spans` are ascending and disjoint.
  void Set(std::vector<Span> spans);
  bool any() const { return any_.load(std::memory_order_relaxed); }
  bool Contains(std::string_view key) const;
  // Returns the spans as soon as there are any.
  StatusOr<std::vector<Span>> Await(const runtime::Context& context);

 private:
  std::atomic<bool> any_{false};
  mutable runtime::Mutex mutex_{"kv_client.global_spans"};
  runtime::CondVar changed_;
  std::vector<Span> spans_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
