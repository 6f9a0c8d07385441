// Workload: what the clients of a simulated cluster do, and how its outcome is judged. One object a run; called
// by tasks of all nodes, one at a time as all in a simulation.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/checkers/model.h"
#include "simulator/cluster.h"

namespace orrery::cli {

// What became of a transaction, as far as its client could tell (T18).
enum class Outcome : uint8_t {
  kCommitted,
  kNotCommitted,  // proven: its effects must never be seen
  kUnknown,       // either
};
// Of a transaction whose last step ended with `status`. A client on a node that has crashed hears nothing.
Outcome OutcomeOf(const ClientEnv& env, const Status& status, bool commit_sent);

class Workload {
 public:
  virtual ~Workload() = default;
  // The data at the beginning, without faults.
  virtual Status Setup(ClientEnv& env) = 0;
  // One operation of a client, recorded by the workload. A violation seen at once is reported at once.
  virtual void Step(ClientEnv& env) = 0;
  // After the last step, when faults are over: ends what clients have left open. False: not all of it.
  virtual bool Finish(ClientEnv& /*env*/) { return true; }
  // A key where a range may be split.
  virtual std::string SplitKey(Rng& rng) const = 0;
  // The verdict, when all is quiet, upon every version that the cluster holds.
  virtual void Check(SimCluster& cluster, const VersionModel& model) = 0;
};

std::unique_ptr<Workload> NewBankWorkload(SimCluster& cluster);
// `real_time`: clocks stay within their bound, so that operations must be linearizable; else only isolated.
enum class ClockPromise : uint8_t { kWithinBound, kBroken };
std::unique_ptr<Workload> NewRegisterWorkload(SimCluster& cluster, ClockPromise clocks);
std::unique_ptr<Workload> NewLoadWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewBackupWorkload(SimCluster& cluster);
// These speak SQL: they need NodeStack::kServer. The last two Redis' protocol, too: SimClusterOptions::serves_redis.
std::unique_ptr<Workload> NewSchemaWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewLedgerWorkload(SimCluster& cluster);
enum class Faults : uint8_t { kNone, kSome };
// The clients of `bystander`, if there is one, must get no errors.
std::unique_ptr<Workload> NewCountersWorkload(SimCluster& cluster, ClockPromise clocks, NodeId bystander,
                                              Faults faults);
// The clients of the nodes `in_majority` must be served, and get only the errors that PostgreSQL would give.
std::unique_ptr<Workload> NewMixedWorkload(SimCluster& cluster, ClockPromise clocks, std::set<NodeId> in_majority);
std::unique_ptr<Workload> NewReportsWorkload(SimCluster& cluster, ClockPromise clocks);
std::unique_ptr<Workload> NewRegionsWorkload(SimCluster& cluster, ClockPromise clocks, Faults faults);
// It needs three nodes in any two regions, so at least six.
std::unique_ptr<Workload> NewResidencyWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewSpansWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewMigrationWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewFeedWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewPublicationWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewColdWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewArchiveWorkload(SimCluster& cluster);
std::unique_ptr<Workload> NewCacheWorkload(SimCluster& cluster, ClockPromise clocks);
std::unique_ptr<Workload> NewRedisJobsWorkload(SimCluster& cluster);

}  // namespace orrery::cli
