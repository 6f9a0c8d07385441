// One simulated run: a cluster, a workload, faults by the seed, then healing, liveness and the audit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/runtime/sim/simulator.h"
#include "simulator/nemesis.h"
#include "simulator/report.h"
#include "simulator/workloads/sql_workload.h"

namespace orrery::cli {

enum class WorkloadKind : uint8_t {
  kBank,
  kRegister,
  kLoad,
  kSchema,
  kBackup,
  kArchive,
  kCache,
  kLedger,
  kReports,
  kMigration,
  kFeed,
  kPublication,
  kCold,
  kRedisJobs,
  kCounters,
  kSpans,
  kMixed,
  kRegions,
  kResidency,
  kSql
};

struct RunOptions {
  uint64_t seed = 1;
  uint64_t nodes = 3;
  bool grow = false;  // begins with node 1 alone; at least three nodes
  std::optional<Duration> pace;  // the longest pause of a client; by default the seed chooses
  uint64_t cpus = 0;  // for the pools of the stores; 0: the seed chooses
  bool spread = false;  // rows in ranges of their own, led by different nodes: nearly all commits are parallel ones
  WorkloadKind workload = WorkloadKind::kBank;
  SqlWorkloadOptions sql;  // of WorkloadKind::kSql
  runtime::SimBackend backend = runtime::SimBackend::kFiber;
  Duration fault_time = 8s;  // virtual
  std::optional<FaultPlan> faults;  // none: chosen by the seed
  NodeStack stack = NodeStack::kServer;
  kv::PlantedBug planted = kv::PlantedBug::kNone;
  bool record_trace = false;
  bool print_logs = false;  // of the nodes, as they come
};

struct RunResult {
  RunReport report;
  FaultPlan faults;
  uint64_t trace_hash = 0;
  uint64_t step_count = 0;
  Duration virtual_time{0};
  std::vector<std::string> trace;
  Status schema_error;  // the nodes rejected the schema of WorkloadKind::kSql
  bool failed() const { return report.failed(); }
};

// Fewer have nowhere to put three voters.
constexpr uint64_t kGrownNodesMin = 3;

RunResult RunOnce(const RunOptions& options);

}  // namespace orrery::cli
