// The built-in workloads. docs/tests/workloads_and_faults.md says what each one detects.
#pragma once

#include <memory>

#include "orrery/workload/workload.h"

namespace orrery::workload {

using checker::Verb;

// Primary keys begin with `key % kShards`, so that a split separates keys that are in use at the same time.
inline constexpr int64_t kShards = 4;

std::unique_ptr<Workload> NewAppend(const WorkloadOptions& options);
std::unique_ptr<Workload> NewRegister(const WorkloadOptions& options);
std::unique_ptr<Workload> NewRedisRegister(const WorkloadOptions& options);
std::unique_ptr<Workload> NewSet(const WorkloadOptions& options);
std::unique_ptr<Workload> NewLongFork(const WorkloadOptions& options);
std::unique_ptr<Workload> NewMonotonic(const WorkloadOptions& options);
std::unique_ptr<Workload> NewMutex(const WorkloadOptions& options);
std::unique_ptr<Workload> NewKeys(const WorkloadOptions& options);
std::unique_ptr<Workload> NewTrigger(const WorkloadOptions& options);
std::unique_ptr<Workload> NewOutcomes(const WorkloadOptions& options);
std::unique_ptr<Workload> NewSequence(const WorkloadOptions& options);
std::unique_ptr<Workload> NewStale(const WorkloadOptions& options);
std::unique_ptr<Workload> NewGlobal(const WorkloadOptions& options);
std::unique_ptr<Workload> NewBank(const WorkloadOptions& options);
std::unique_ptr<Workload> NewOrders(const WorkloadOptions& options);
std::unique_ptr<Workload> NewTpcc(const WorkloadOptions& options);
std::unique_ptr<Workload> NewYcsb(const WorkloadOptions& options);

// Appends `insert` once for each portion of the numbers from 1 to `count`, with a FROM clause that names them n.
void AppendLoad(const std::string& insert, int64_t count, std::vector<std::string>& statements);

}  // namespace orrery::workload
