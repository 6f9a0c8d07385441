// One run of the fault suite, on a cluster of its own or on the user's servers. Only for the main thread.
#pragma once

#include <string>
#include <vector>

#include "cli/faults/fault_schedule.h"

namespace orrery::cli {

struct SuiteOptions {
  uint64_t seed = 0;
  std::vector<checker::WorkloadRecord> workloads;
  TrafficOptions traffic;
  FaultSchedule schedule;
  LocalClusterOptions cluster;
  std::vector<std::string> urls;  // if there are any, only the schedule's duration applies, and no cluster is started
  bool keeps_database = false;    // on those servers
  bool replays = false;           // orrery.replay_transactions, on the local cluster
};

// An error if the workloads could not be started. Whatever happens later is part of the history. No process is left
// running, but the stores remain.
StatusOr<checker::History> RunSuite(const runtime::Context& context, const SuiteOptions& options);

}  // namespace orrery::cli
