// The faults of `dbctl faults run`. docs/tests/workloads_and_faults.md describes them.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/faults/local_cluster.h"
#include "orrery/workload/rng.h"

namespace orrery::cli {

struct FaultSite {
  LocalCluster& cluster;
  workload::Rng& rng;
  std::vector<int> nodes;  // all of them, in the order in which they become victims
};

// A fault that has been injected. Its functions refer to the cluster.
struct ActiveFault {
  std::string target;
  // H4: what shows that the fault has taken effect; empty if nothing does yet.
  std::function<std::string()> evidence;
  std::function<Status()> heal = [] { return OkStatus(); };
  int isolated_node = 0;
  bool breaks_clock_bound = false;
  int unaffected_node = 0;  // must continue to commit
};

enum class FaultClass : uint8_t {
  kMild,     // may accompany a fault of another class
  kOneNode,  // the other nodes must continue to commit
  kSevere,
};

struct FaultType {
  std::string_view name;
  StatusOr<ActiveFault> (*inject)(const FaultSite&);
  FaultClass kind = FaultClass::kSevere;
  int nodes_min = 3;
};
std::span<const FaultType> FaultTypes();

// Splits the first table of each workload, so that its transactions involve several ranges.
Status SplitEachWorkload(LocalCluster& cluster);

}  // namespace orrery::cli
