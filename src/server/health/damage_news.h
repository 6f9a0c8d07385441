// DamageNews: tells operators of replicas on this node's disk that are damaged (B58), and of a slow disk (B57): an
// event for each that is found or replaced, and a condition of the node as long as there is one.
#pragma once

#include <map>
#include <vector>

#include "orrery/base/time.h"
#include "orrery/kv/store/damage.h"
#include "orrery/observability/health.h"
#include "orrery/observability/log.h"

namespace orrery::server {

class DamageNews {
 public:
  // Both outlive it.
  DamageNews(observability::Logger& log, observability::Health& health) : log_(log), health_(health) {}

  // One call at a time (StoreDeps::on_damage).
  void Tell(const std::vector<kv::DamagedReplica>& all);
  void TellDamagedFile();
  void TellSlowDisk(Duration sync);  // zero: it is well again
  void TellDifference(const kv::DifferingReplicas& found);

 private:
  observability::Logger& log_;
  observability::Health& health_;
  std::map<RangeId, kv::DamagedReplica> told_;
};

}  // namespace orrery::server
