// A lock wait may outlast any number of remote calls: it ends with the lock or with lock_timeout, on every node.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "simulator/cluster.h"

namespace orrery::cli {
namespace {

constexpr Duration kHoldTime = 420s;

class LongWait : public ::testing::Test {
 protected:
  // One client holds a lock, and five on three nodes wait for it.
  std::vector<std::pair<Status, Duration>> RunWaiters(Duration lock_timeout) {
    SimClusterOptions options;
    options.clients_per_node = 2;
    options.stack = NodeStack::kKv;
    options.simulator.buggify = false;
    options.simulator.time_max = 2 * kHoldTime;
    RunReport report;
    SimCluster cluster(options, report);
    std::vector<std::pair<Status, Duration>> waits;
    bool has_holder = false;
    cluster.SetClientBody([&](ClientEnv& env) {
      const bool holds = !std::exchange(has_holder, true);
      if (!Sleep(env.context, holds ? 20s : 30s).ok()) return;
      const int64_t began = cluster.Now();
      const Status status = Lock(env, lock_timeout, holds ? kHoldTime : 0s);
      if (!holds) waits.emplace_back(status, Duration(cluster.Now() - began));
    });
    const Status run = cluster.sim().Run([&](const runtime::Context& context) -> Status {
      for (const NodeId node : cluster.nodes()) cluster.Start(node);
      while (waits.size() < 5) RETURN_IF_ERROR(Sleep(context, 1s));
      return OkStatus();
    });
    EXPECT_TRUE(run.ok()) << run.ToString();
    return waits;
  }

 private:
  static Status Sleep(const runtime::Context& context, Duration time) {
    return context.runtime().scheduler().SleepFor(context, time);
  }

  static Status Lock(ClientEnv& env, Duration lock_timeout, Duration hold_time) {
    return env.database.RunTxn(env.context, "lock", [&](kv::Txn& txn) -> Status {
      kv::Batch batch;
      batch.lock_timeout = lock_timeout;
      batch.Get(kv::TablePrefix(DescriptorId(1002)), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
      RETURN_IF_ERROR(txn.Run(env.context, batch));
      return Sleep(env.context, hold_time);
    });
  }
};

TEST_F(LongWait, EndsWithTheLock) {
  for (const auto& [status, time] : RunWaiters(0s)) {
    EXPECT_TRUE(status.ok()) << status.ToString();
    EXPECT_GT(time, kHoldTime - 20s);
  }
}

TEST_F(LongWait, EndsWithTheLockTimeout) {
  for (const auto& [status, time] : RunWaiters(25s)) {
    EXPECT_NE(kv::GetError<kv::LockConflictError>(status), nullptr) << status.ToString();
    EXPECT_EQ(time / 1s, 25);
  }
}

// A commit is acknowledged before its locks in other ranges are released.
Status WriteTwoRangesRepeatedly(ClientEnv& env, Duration lock_timeout) {
  const std::string first = kv::TablePrefix(DescriptorId(1002));
  const std::string second = kv::TablePrefix(DescriptorId(1003));
  RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, 20s));
  RETURN_IF_ERROR(env.database.Split(env.context, second));
  for (int round = 0; round < 20; ++round) {
    RETURN_IF_ERROR(env.database.RunTxn(env.context, "write", [&](kv::Txn& txn) {
      kv::Batch batch;
      batch.lock_timeout = lock_timeout;
      for (const std::string& key : {first, second}) {
        batch.Get(key, kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
      }
      return txn.Run(env.context, batch);
    }));
  }
  return OkStatus();
}

TEST(LockTimeout, IgnoresTheLocksOfFinishedTransactions) {
  SimClusterOptions options;
  options.clients_per_node = 1;
  options.stack = NodeStack::kKv;
  options.simulator.buggify = false;
  RunReport report;
  SimCluster cluster(options, report);
  bool has_client = false;
  std::optional<Status> result;
  cluster.SetClientBody([&](ClientEnv& env) {
    if (!std::exchange(has_client, true)) result = WriteTwoRangesRepeatedly(env, 1ms);
  });
  const Status run = cluster.sim().Run([&](const runtime::Context& context) -> Status {
    for (const NodeId node : cluster.nodes()) cluster.Start(node);
    while (!result) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    return *result;
  });
  EXPECT_TRUE(run.ok()) << run.ToString();
}

}  // namespace
}  // namespace orrery::cli
