// RecoveryNews records as events how peers pass between live, suspect and dead, and how this node recovers from a
// restart or a partition. It belongs to one task.
#pragma once

#include <map>

#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/store/store.h"
#include "orrery/observability/log.h"

namespace orrery::server {

class RecoveryNews {
 public:
  // The references outlive it. A peer is dead after `repair_delay`.
  RecoveryNews(const kv::Membership& membership, const kv::Store& store, observability::Logger& log,
               Duration repair_delay)
      : membership_(membership), store_(store), log_(log), repair_delay_(repair_delay) {}

  // The node has started with a store that it had before.
  void OnRestart(MonoTime started);
  // Call it about once a second.
  void Look(MonoTime now);

 private:
  struct Peer {
    std::string_view state = "live";
    int64_t incarnation = 0;
  };
  struct CatchUp {
    MonoTime since;
    std::optional<Duration> partition;  // its length; none after a restart
    kv::StoreMetrics before;
  };
  void LookAtPeers();
  void LookAtReplicas(MonoTime now, const CatchUp& catch_up);

  const kv::Membership& membership_;
  const kv::Store& store_;
  observability::Logger& log_;
  const Duration repair_delay_;
  std::map<NodeId, Peer> peers_;
  std::optional<CatchUp> outage_;  // while this node reaches no majority
  std::optional<CatchUp> catch_up_;
};

}  // namespace orrery::server
