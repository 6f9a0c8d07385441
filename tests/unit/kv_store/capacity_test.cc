// Admission control, the memory of replicas, and the rate of snapshots. All times are virtual.
#include <gtest/gtest.h>

#include "orrery/kv/api/overload.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

std::string CapacityKey(int i) { return kKey + std::to_string(100'000 + i); }

uint64_t TotalOf(Cluster& cluster, uint64_t StoreMetrics::*field) {
  uint64_t total = 0;
  for (const NodeId node : cluster.nodes()) total += cluster.store(node)->GetMetrics().*field;
  return total;
}

struct Writers {
  int count = 0;
  size_t bytes = 0;
  int written = 0;
  std::set<std::string> errors = {};

  // Each writes one row of its own again and again.
  void Start(Cluster& cluster, runtime::TaskGroup& group, Duration length) {
    for (int i = 0; i < count; ++i) {
      group.Spawn({}, [this, &cluster, i, end = cluster.sim().now() + length](const Context& context) {
        while (cluster.sim().now() < end && !context.cancelled()) {
          const Status status = cluster.Put(context, CapacityKey(i) + std::to_string(bytes), std::string(bytes, 'v'));
          if (status.ok()) ++written;
          else errors.emplace(status.sqlstate());
        }
        return OkStatus();
      });
    }
  }
};

TEST(WriteAdmission, ASaturatedDiskKeepsItsLeasesAndServesReads) {
  Cluster cluster({.nodes = 3, .replication = 3, .disk_bytes_per_second = 2 << 20});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return cluster.OnThreeVoters(kKey); }));
    Writers writers{100, 32 << 10};
    runtime::TaskGroup group(context, "writers");
    writers.Start(cluster, group, 8s);
    for (int i = 0; i < 20; ++i) {
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 300ms));
      RETURN_IF_ERROR(cluster.Get(context.WithTimeout(1s), CapacityKey(i) + "32768").status());
    }
    RETURN_IF_ERROR(group.Join());
    EXPECT_EQ(TotalOf(cluster, &StoreMetrics::leases_expired), 0U);
    EXPECT_TRUE(writers.errors.empty());
    EXPECT_GT(writers.written, 250);  // half of what the disk takes

    for (const NodeId node : cluster.nodes()) cluster.SlowDown(node, 900ms);
    (void)cluster.Put(context, kKey, "v").ok();
    EXPECT_GT(TotalOf(cluster, &StoreMetrics::leases_expired), 0U) << "the counter does count";
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(WriteAdmission, AFollowersBacklogQueuesThenRefusesAndPasses) {
  NodeId behind;
  Cluster cluster({.nodes = 3, .replication = 3, .backlog = [&](NodeId node) { return node == behind ? 9.0 : 0.0; }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return cluster.OnThreeVoters(kKey); }));
    behind = NodeId(cluster.LeaseholderOf(kKey).value() % 3 + 1);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    Writers writers{30, 16 << 10};
    runtime::TaskGroup group(context, "writers");
    writers.Start(cluster, group, 1ms);
    CLUSTER_CHECK(cluster.Eventually(context, 1s, [&] { return TotalOf(cluster, &StoreMetrics::writes_queued) > 20; }));
    RETURN_IF_ERROR(cluster.Put(context.WithTimeout(200ms), ClusterKey("system record"), "v"));
    RETURN_IF_ERROR(group.Join());
    EXPECT_EQ(writers.errors, std::set<std::string>{"53000"});
    ASSIGN_OR_RETURN(const auto rows, cluster.Scan(context, {CapacityKey(0), CapacityKey(99)}));
    EXPECT_EQ(std::ssize(rows), writers.written) << "a refused write has no effect";

    behind = {};
    writers = {30, 16 << 10};
    runtime::TaskGroup later(context, "writers");
    writers.Start(cluster, later, 1ms);
    RETURN_IF_ERROR(later.Join());
    EXPECT_TRUE(writers.errors.empty());
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(WriteAdmission, ASmallBlockOfALoadIsNeverRefused) {
  Cluster cluster({.backlog = [](NodeId) { return 9.0; }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    std::set<std::string> errors;
    runtime::TaskGroup group(context, "loaders");
    for (int i = 0; i < 30; ++i) {
      group.Spawn({}, [&, i](const Context& c) {
        InsertManyRequest block{.span = {CapacityKey(i), CapacityKey(i + 1)}};
        block.rows.Append(CapacityKey(i), std::string(16 << 10, 'v'));
        const BatchResponse response = cluster.Send(c, {{.txn = cluster.NewTxn(CapacityKey(i))}, {block}});
        if (response.error) errors.emplace(ToStatus(*response.error).sqlstate());
        return OkStatus();
      });
    }
    RETURN_IF_ERROR(group.Join());
    EXPECT_TRUE(errors.contains(kStillQueuedState));
    EXPECT_FALSE(errors.contains("53000"));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(WriteAdmission, AFollowerWithSlowSyncsDoesNotSlowTheOthersForLong) {
  Cluster cluster({.nodes = 3, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return cluster.OnThreeVoters(kKey); }));
    for (const NodeId node : cluster.nodes()) cluster.SlowDown(node, 10ms);
    cluster.SlowDown(NodeId(cluster.LeaseholderOf(kKey).value() % 3 + 1), 300ms);
    Writers writers{4, 8 << 10};
    runtime::TaskGroup group(context, "writers");
    writers.Start(cluster, group, 12s);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 10s));
    const uint64_t waited = TotalOf(cluster, &StoreMetrics::admission_wait_us);
    RETURN_IF_ERROR(group.Join());
    EXPECT_EQ(TotalOf(cluster, &StoreMetrics::admission_wait_us), waited);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(WriteAdmission, ClientsGoBeforeBulkWorkWhichStillAdvances) {
  Cluster cluster({.backlog = [](NodeId) { return 1.1; }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    Writers clients{4, 30 << 10}, bulk{2, 300 << 10};
    runtime::TaskGroup group(context, "writers");
    bulk.Start(cluster, group, 15s);
    clients.Start(cluster, group, 15s);
    RETURN_IF_ERROR(group.Join());
    EXPECT_GT(bulk.written, 4);
    EXPECT_GT(clients.written * clients.bytes, 4 * bulk.bytes * bulk.written);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(RangeMemory, ReadsOfAllRangesShareOneBudget) {
  constexpr uint64_t kBudget = 512 << 10;
  Cluster cluster({.adjust = [](StoreOptions& store, StoreDeps&) { store.range_memory_bytes = kBudget; }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int range = 0; range < 20; ++range) {
      CLUSTER_CHECK(!cluster.Send(context, {.requests = {AdminSplitRequest{CapacityKey(range * 1000)}}}).error);
      BatchRequest reads;
      for (int i = 0; i < 1000; ++i) reads.requests.emplace_back(GetRequest{CapacityKey(range * 1000 + i)});
      CLUSTER_CHECK(!cluster.Send(context, reads).error);
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 3s));
    EXPECT_GT(TotalOf(cluster, &StoreMetrics::range_memory_bytes), 0U);
    EXPECT_LE(TotalOf(cluster, &StoreMetrics::range_memory_bytes), kBudget);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// It also outlasts the time for which a new replica may make no progress.
TEST(SnapshotRate, LimitsARepair) {
  Cluster cluster({.nodes = 2, .adjust = [](StoreOptions& store, StoreDeps& deps) {
                     store.snapshot_chunk_bytes = 2000;
                     deps.repair_rate = [] { return 1000; };
                   }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (int i = 0; i < 200; ++i) RETURN_IF_ERROR(cluster.Put(context, CapacityKey(i), std::string(1000, 'v')));
    const MonoTime start = cluster.sim().now();
    const AdminChangeReplicasRequest add{.add = ReplicaDescriptor{NodeId(2), cluster.StoreOf(NodeId(2))}};
    CLUSTER_CHECK(!cluster.store(NodeId(1))->Send(context, {{.range = RangeId(2)}, {add}}).error);
    EXPECT_NEAR(double((cluster.sim().now() - start) / 1s), 210, 20);
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
