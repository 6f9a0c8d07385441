// LinkTable decides from the arrival of gossip which peers a node reaches directly, and through which relay it reaches
// the others. Pure, not thread-safe.
//
// Invariant: a relay is a peer that has recently delivered gossip of the target. A node of an older release delivers
// none, so it is never asked to relay a request.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/time.h"

namespace orrery::runtime {

class LinkTable {
 public:
  struct Relayed {
    NodeId origin;
    NodeId relay;
    bool misses_us = false;  // the origin receives nothing from this node directly
  };

  void OnDirectGossip(NodeId from, MonoTime now) { links_[from].heard = now; }
  void OnRelayedGossip(const Relayed& gossip, MonoTime now);

  bool Hears(NodeId peer, MonoTime now) const;
  // Whether the link works in both directions.
  bool IsDirect(NodeId peer, MonoTime now) const;
  // The relay for the peer. None if its link works, or no other way is known.
  NodeId RelayTo(NodeId peer, MonoTime now) const;
  std::vector<NodeId> RelayedPeers(MonoTime now) const;
  // The nodes through which gossip for the peer is also sent: its relay, and others in turn.
  std::vector<NodeId> NextRelaysToTry(NodeId peer, MonoTime now);

 private:
  struct Link {
    std::optional<MonoTime> heard;
    std::optional<MonoTime> missed_us;
    std::optional<MonoTime> heard_by_relay;
    NodeId relay;
    size_t tries = 0;
  };
  std::map<NodeId, Link> links_;
};

}  // namespace orrery::runtime
