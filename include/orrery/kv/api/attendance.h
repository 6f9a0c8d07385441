// Attendance records since when each gateway has answered every lock recovery of a range (T40). A gateway that missed
// one may have lost its locks to others, so a later recovery must not restore them. It is replicated with the lease.
#pragma once

#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/timestamp.h"

namespace orrery::kv {

struct Attendance {
  struct Gateway {
    NodeId node;
    Timestamp since;
    friend bool operator==(const Gateway&, const Gateway&) = default;
    template <class V>
    void Visit(V& v) {
      v(1, node);
      v(2, since);
    }
  };

  Timestamp recovered_at;         // the start of the last lease that recovered locks
  std::vector<Gateway> gateways;  // those that answered it

  // The node has missed no recovery by a lease that started after this time.
  Timestamp Since(NodeId node) const {
    for (const Gateway& gateway : gateways) {
      if (gateway.node == node) return gateway.since;
    }
    return recovered_at;
  }

  friend bool operator==(const Attendance&, const Attendance&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, recovered_at);
    v(2, gateways);
  }
};

}  // namespace orrery::kv
