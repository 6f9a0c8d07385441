// ClockGate: a node begins when its machine's clock agrees with those of the other nodes (T2). Until then it serves
// nothing, writes nothing, and says what it waits for. Thread-safe.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/observability/health.h"
#include "orrery/runtime/runtime.h"

namespace orrery::server {

// runtime::Method::kClock, a call by address; the request is empty.
struct ClockAnswer {
  NodeId node;
  int64_t wall_ns = 0;
  int64_t time_ns = 0;  // of the node's timestamps; 0: as its wall clock, as far as it knows
  uint8_t serves = 0;   // else it is at this gate itself
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, wall_ns);
    v(3, time_ns);
    v(4, serves);
  }
};

// The latest time of the timestamps of those who agree; 0: none says one.
struct ClusterTime {
  int64_t ns = 0;
  bool is_served = false;  // by nodes that serve; else it is where nodes that start will go on from
};

class ClockGate {
 public:
  // Collaborators outlive it.
  ClockGate(runtime::Runtime& runtime, observability::Health& health, Duration max_offset)
      : runtime_(runtime), health_(health), max_offset_(max_offset) {}

  // Returns once most of the nodes at these addresses agree with this one, or too few answer to tell.
  StatusOr<ClusterTime> Pass(const runtime::Context& context, NodeId self, const std::vector<std::string>& addresses);

 private:
  struct Other {
    ClockAnswer answer;
    std::string address;
    Duration offset{0};  // its wall clock minus ours
  };
  std::vector<Other> Ask(const runtime::Context& context, NodeId self, const std::vector<std::string>& addresses);
  bool IsOff(const Other& other) const;
  void Tell(const std::vector<Other>& others);

  runtime::Runtime& runtime_;
  observability::Health& health_;
  const Duration max_offset_;
};

}  // namespace orrery::server
