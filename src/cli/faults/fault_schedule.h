// Injects faults into a local cluster, in an order that follows from the history's seed (H5), and records them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/faults/local_cluster.h"
#include "cli/faults/traffic.h"

namespace orrery::cli {

struct FaultSchedule {
  std::vector<std::string> faults;   // names of FaultTypes()
  std::optional<Duration> duration;  // none: each fault once
};

// The cluster has recovered when this returns OK. An error is a failure of the cluster, unless the run was cancelled.
Status InjectFaults(LocalCluster& cluster, const Traffic& traffic, const FaultSchedule& schedule,
                    checker::History& history);

}  // namespace orrery::cli
