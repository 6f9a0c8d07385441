// The disaster recovery drill: it destroys a majority of its own cluster and then all of it, under the workload
// `orders`, and recovers with the commands of docs/guide/disaster_recovery.md. Only for the main thread.
#pragma once

#include "cli/faults/local_cluster.h"

namespace orrery::cli {

struct DrillResult {
  std::string disaster;
  size_t orders = 0;  // acknowledged
  size_t orders_lost = 0;
  Duration time_lost{0};  // from the first lost order to the disaster
  Duration outage{0};
};

// Fails if a command fails, an invariant does not hold, or a lost node rejoins. The cluster has three nodes.
StatusOr<std::vector<DrillResult>> RunDrill(const runtime::Context& context, const LocalClusterOptions& options,
                                            const std::string& dbctl);

}  // namespace orrery::cli
