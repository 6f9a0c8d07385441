// The clients of `dbctl workload run`. They record no history, so memory does not grow with the length of a run.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/faults/latencies.h"
#include "orrery/workload/workload.h"

namespace orrery::cli {

struct WorkloadRunOptions {
  std::vector<std::string> urls;
  workload::ClientOptions client;
  uint64_t seed = 0;
  uint32_t clients = 8;
  uint32_t rate = 0;  // transactions per second; 0: unlimited
  Duration duration = 60s;
  Duration progress_interval = 5s;
};

// Latencies are those of completed transactions: committed, or refused by the application.
struct LoadTally {
  Latencies completed;
  std::map<std::string, uint64_t> outcomes = {{"SUCCESS", 0}, {"ERROR", 0}};
};

struct WorkloadResult {
  struct Error {
    uint64_t count = 0;
    std::string first_message;
  };
  double seconds = 0;
  LoadTally total;
  std::map<std::string, LoadTally> transactions;
  std::map<std::string, Error> errors;  // by SQLSTATE
};

// Runs until the duration is over or the context is cancelled, and prints progress on standard error.
WorkloadResult RunLoad(const runtime::Context& context, workload::Workload& workload,
                       const WorkloadRunOptions& options);

std::string LoadText(const WorkloadResult& result);
std::string LoadJson(const WorkloadResult& result);

}  // namespace orrery::cli
