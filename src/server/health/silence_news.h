// SilenceNews: tells operators which other nodes are not heard of any more, and when they are back: an event for each.
// Thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "orrery/kv/cluster/membership.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/sync.h"

namespace orrery::server {

class SilenceNews {
 public:
  // A node that was stopped in order may take so long to come back before anybody is told.
  static constexpr Duration kRestartMax = 300s;

  // It outlives this.
  explicit SilenceNews(observability::Logger& log) : log_(log) {}

  // To be called every second or so.
  void Look(const std::vector<kv::NodeState>& nodes);
  bool IsSilent(NodeId node) const;

 private:
  observability::Logger& log_;
  mutable runtime::Mutex mutex_{"silence news"};
  std::set<NodeId> silent_ ABSL_GUARDED_BY(mutex_);
  uint64_t looks_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::server
