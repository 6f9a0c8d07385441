// QuorumWatch: tells through Health which ranges of this node have no majority of their replicas, and which nodes are
// missing for one (R15). Used by one task.
#pragma once

#include <vector>

#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/store/store.h"
#include "orrery/observability/health.h"

namespace orrery::server {

class QuorumWatch {
 public:
  static constexpr Duration kInterval = 1s;

  // Collaborators outlive it.
  QuorumWatch(const kv::Membership& membership, const kv::Store& store, observability::Health& health)
      : membership_(membership), store_(store), health_(health) {}

  // To be called every kInterval.
  void Look();

 private:
  const kv::Membership& membership_;
  const kv::Store& store_;
  observability::Health& health_;
  uint64_t looks_ = 0;
};

}  // namespace orrery::server
