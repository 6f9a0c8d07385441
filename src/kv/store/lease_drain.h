// DrainLeases passes the leases of a stopping store to other voters.
//
// Invariant: once it has started on a range, no change of that range begins on this store.
#pragma once

#include <vector>

#include "kv/store/range_changer.h"

namespace orrery::kv {

// Decides whether a leader's peer takes part in its group: the leader has recently received a message from it, and if
// the range is quiesced, the peer's node is live.
struct PeerActivity {
  NodeId self;
  const NodeLiveness* liveness = nullptr;

  bool IsActive(const raft::PeerStatus& peer, NodeId node, bool is_quiet) const {
    return node == self ||
           (peer.recently_active && (!is_quiet || (liveness != nullptr && liveness->LifeOf(node).live)));
  }
};

// A lease that no voter accepts stays.
void DrainLeases(const runtime::Context& parent, RangeChanger& changer, PeerActivity peers,
                 std::vector<ReplicaPtr> replicas);

}  // namespace orrery::kv
