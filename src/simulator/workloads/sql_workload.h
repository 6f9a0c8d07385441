// Runs a workload of the fault suite, or the user's SQL, on a simulated cluster, and judges it with the suite's
// checkers. Requires NodeStack::kServer.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "orrery/workload/workload.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {

struct SqlWorkloadOptions {
  std::function<std::unique_ptr<workload::Workload>()> create;
  std::string schema;  // empty for the user's SQL
  bool needs_redis = false;
  std::optional<checker::Isolation> isolation;  // none: chosen by the seed
};

std::unique_ptr<Workload> NewSqlWorkload(SimCluster& cluster, const SqlWorkloadOptions& options, ClockPromise clocks);

}  // namespace orrery::cli
