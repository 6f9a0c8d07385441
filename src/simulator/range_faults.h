// Merges and moves of ranges, as faults of a simulation. Each call makes one attempt on a range of the node.
#pragma once

#include "simulator/cluster.h"

namespace orrery::cli {

void SplitRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster, const std::string& key);
void MergeRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster);
void MoveRangeOnce(const runtime::Context& context, ClientEnv& env, SimCluster& cluster);

}  // namespace orrery::cli
