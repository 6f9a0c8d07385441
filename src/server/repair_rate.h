// RepairRate is the cluster's setting of how fast each node receives Raft snapshots. Thread-safe.
#pragma once

#include <atomic>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/sync.h"
#include "orrery/services/admin_functions.h"

namespace orrery::server {

class RepairRate {
 public:
  RepairRate(kv::Database& database, uint64_t cpus);

  // For kv::StoreDeps::repair_rate. It never waits, because the range of the setting may be the one under repair.
  uint64_t BytesPerSecond();
  // Until the context ends. Reads the setting only while it is used.
  void Run(const runtime::Context& context);
  void AddFunctions(services::AdminFunctions& functions);

 private:
  StatusOr<uint64_t> ReadMib(const runtime::Context& context);

  kv::Database& database_;
  const uint64_t default_mib_;
  std::atomic<uint64_t> mib_;
  runtime::Channel<bool> used_{1};
};

}  // namespace orrery::server
