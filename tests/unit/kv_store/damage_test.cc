// Damaged replicas (B58) and slow disks (B57): who serves, who takes part, and who is replaced.
#include "orrery/kv/store/damage.h"

#include <gtest/gtest.h>

#include "kv/replica/digests.h"
#include "kv/replica/local_keys.h"
#include "kv/store/range_state.h"
#include "kv/store/sync_watch.h"
#include "orrery/storage/mvcc/keys.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

const std::string kKey = "\x10k";

ClusterOptions ThreeNodes() { return {.nodes = 3, .cache_bytes = 4 << 10, .replication = 3}; }

// Of the node's replica of the key's range; none if it has none.
ReplicaId ReplicaOn(Cluster& cluster, NodeId node) {
  if (!cluster.store(node)) return {};
  for (const auto& range : cluster.store(node)->ListRanges()) {
    const auto* replica = range.descriptor.ContainsKey(kKey) ? range.descriptor.FindNode(node) : nullptr;
    if (replica && replica->type == ReplicaType::kVoter) return replica->replica;
  }
  return {};
}

Status Prepare(const Context& context, Cluster& cluster) {
  RETURN_IF_ERROR(cluster.Put(context, kKey, "1"));
  CLUSTER_CHECK(
      cluster.Eventually(context, 30s, [&] { return cluster.OnThreeVoters(kKey) && cluster.OnThreeVoters("a"); }));
  return OkStatus();
}

void Damage(Cluster& cluster, NodeId node) {
  const auto bounds = storage::BoundsOf(kKey, "");
  EXPECT_TRUE(cluster.engine(node).DamageEntry(storage::ColumnFamily::kMvcc, bounds.lower, bounds.upper, 0));
}

TEST(Damage, AnUnreadableLeaseholderIsNotSeenAndIsReplaced) {
  Cluster cluster(ThreeNodes());
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey);
    const ReplicaId before = ReplicaOn(cluster, victim);
    Damage(cluster, victim);
    const MonoTime asked = context.runtime().clock().MonoNow();
    ASSIGN_OR_RETURN(const auto value, cluster.Get(context, kKey));
    CLUSTER_CHECK(value == "1");
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - asked < 1s);
    CLUSTER_CHECK(cluster.LeaseholderOf(kKey) != victim);
    CLUSTER_CHECK(cluster.store(victim)->GetMetrics().damaged_count == 1);
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return ReplicaOn(cluster, victim) > before; }));
    CLUSTER_CHECK(
        cluster.Eventually(context, 5s, [&] { return cluster.store(victim)->GetMetrics().damaged_count == 0; }));
    CLUSTER_CHECK(cluster.store(victim)->GetMetrics().damage_told == 0);
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// B21: the store cannot tell whether its replica of the right half was removed, so it must not create one.
TEST(Damage, ASplitStopsAtAnUnreadableTombstone) {
  Cluster cluster(ThreeNodes());
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey) == NodeId(3) ? NodeId(2) : NodeId(3);
    const size_t ranges = cluster.store(victim)->ListRanges().size();
    storage::WriteBatch corrupt;
    for (uint64_t range = ranges + 1; range < 100; ++range)
      corrupt.Put(storage::ColumnFamily::kState, local_keys::Tombstone(RangeId(range)), "corrupt");
    RETURN_IF_ERROR(cluster.engine(victim).Write(corrupt, storage::SyncMode::kSync));
    const auto splits = [&] { return !cluster.Send(context, {{}, {AdminSplitRequest{kKey}}}).error; };
    CLUSTER_CHECK(cluster.Eventually(context, 10s, splits));
    CLUSTER_CHECK(
        cluster.Eventually(context, 5s, [&] { return cluster.store(victim)->GetMetrics().damaged_count > 0; }));
    CLUSTER_CHECK(cluster.store(victim)->ListRanges().size() <= ranges);
    return cluster.Put(context, kKey, "2");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// Its log is sound: without its vote the range would stand still while another node is down.
TEST(Damage, AnUnreadableReplicaStillVotes) {
  Cluster cluster(ThreeNodes());
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey);
    const NodeId other = victim == NodeId(3) ? NodeId(2) : NodeId(3);
    cluster.Crash(other);
    Damage(cluster, victim);
    ASSIGN_OR_RETURN(const auto value, cluster.Get(context, kKey));
    CLUSTER_CHECK(value == "1");
    RETURN_IF_ERROR(cluster.Put(context, kKey, "2"));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// Its RaftSnapshots end at the damage, and another node's repair with them.
TEST(Damage, AnUnreadableLeaseholderHoldsUpNoRepair) {
  ClusterOptions options = ThreeNodes();
  options.nodes = 4;
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey);
    NodeId lost;
    for (const NodeId node : cluster.nodes()) {
      if (node != victim && ReplicaOn(cluster, node)) lost = node;
    }
    Damage(cluster, victim);  // nobody reads the row
    const StoreId empty(9);
    cluster.Crash(lost);
    cluster.Wipe(lost, empty);
    cluster.Start(lost);
    const auto is_mended = [&] {
      const NodeId holder = cluster.LeaseholderOf(kKey);
      const uint64_t damaged = cluster.store(victim)->GetMetrics().damaged_count;
      if (!holder || !cluster.OnThreeVoters(kKey) || damaged > 0) return false;
      for (const auto& range : cluster.store(holder)->ListRanges()) {
        const auto* replica = range.descriptor.ContainsKey(kKey) ? range.descriptor.FindNode(lost) : nullptr;
        if (replica && replica->store != empty) return false;
      }
      return cluster.engine(victim).DamagedCount() == 0;
    };
    CLUSTER_CHECK(cluster.Eventually(context, 60s, is_mended));
    ASSIGN_OR_RETURN(const auto value, cluster.Get(context, kKey));
    CLUSTER_CHECK(value == "1");
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Damage, TheLastReplicaServesWhatCanBeRead) {
  Cluster cluster({.nodes = 1, .cache_bytes = 4 << 10});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, kKey, "1"));
    RETURN_IF_ERROR(cluster.Put(context, kKey + "2", "2"));
    Damage(cluster, NodeId(1));
    const auto lost = cluster.Get(context, kKey);
    CLUSTER_CHECK(lost.status().code() == Code::kDataLoss && lost.status().sqlstate() == "XX001");
    ASSIGN_OR_RETURN(const auto other, cluster.Get(context, kKey + "2"));
    CLUSTER_CHECK(other == "2");
    RETURN_IF_ERROR(cluster.Put(context, kKey + "3", "3"));
    CLUSTER_CHECK(cluster.store(NodeId(1))->GetMetrics().damaged_count == 1);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

Status CondemnReplicas(storage::Engine& engine, ReplicaHealth health) {
  storage::WriteBatch batch;
  ASSIGN_OR_RETURN(const auto replicas, ListByRange<LocalReplicaRecord>(engine, local_keys::kLocalReplicaPrefix));
  for (auto [range, record] : replicas) {
    record.health = std::max(record.health, health);
    PutRecord(batch, storage::ColumnFamily::kState, local_keys::LocalReplica(range), record);
  }
  return batch.empty() ? OkStatus() : engine.Write(batch, storage::SyncMode::kSync);
}

// What an old copy of a store has forgotten, it must not vote on: the others make it a new one.
TEST(Damage, CondemnedReplicasTakeNoPartAndAreReplaced) {
  ClusterOptions options = ThreeNodes();
  options.quiesce_after = 500ms;  // the leaders of quiet ranges say nothing: the replicas must speak up
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey) == NodeId(3) ? NodeId(2) : NodeId(3);
    const ReplicaId before = ReplicaOn(cluster, victim);
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return cluster.AllQuiet(); }));
    RETURN_IF_ERROR(CondemnReplicas(cluster.engine(victim), ReplicaHealth::kLogLost));
    cluster.Crash(victim);
    cluster.Start(victim);
    CLUSTER_CHECK(cluster.Eventually(context, 5s, [&] { return cluster.store(victim) != nullptr; }));
    CLUSTER_CHECK(cluster.store(victim)->GetMetrics().damaged_count >= 2);
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] {
      return ReplicaOn(cluster, victim) > before && cluster.store(victim)->GetMetrics().damaged_count == 0;
    }));
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// I4: nothing fails a checksum where a row has just vanished. Only the other replicas know.
TEST(Audit, AReplicaThatDiffersIsReplaced) {
  ClusterOptions options = ThreeNodes();
  options.audit_interval = 1s;
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey) == NodeId(3) ? NodeId(2) : NodeId(3);
    const ReplicaId before = ReplicaOn(cluster, victim);
    const auto bounds = storage::BoundsOf(kKey, "");
    storage::WriteBatch loss;
    loss.DeleteRange(storage::ColumnFamily::kMvcc, bounds.lower, bounds.upper);
    RETURN_IF_ERROR(cluster.engine(victim).Write(loss, storage::SyncMode::kSync));
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return ReplicaOn(cluster, victim) > before; }));
    CLUSTER_CHECK(
        cluster.Eventually(context, 10s, [&] { return cluster.store(victim)->GetMetrics().damaged_count == 0; }));
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Audit, NobodyIsReplacedWhereAllAgree) {
  ClusterOptions options = ThreeNodes();
  options.audit_interval = 200ms;
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const ReplicaId before = ReplicaOn(cluster, NodeId(2));
    for (int i = 0; i < 200; ++i) {  // while it is written
      RETURN_IF_ERROR(cluster.Put(context, kKey + std::to_string(i), "v"));
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 20ms));
    }
    uint64_t audits = 0;
    for (const NodeId node : cluster.nodes()) audits += cluster.store(node)->GetMetrics().audits;
    CLUSTER_CHECK(audits > 5);
    CLUSTER_CHECK(ReplicaOn(cluster, NodeId(2)) == before);
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Audit, AMajoritySaysWhoDiffers) {
  const ReplicaId a(1), b(2), c(3);
  EXPECT_EQ(NotTheMajoritys({{a, 7}, {b, 7}, {c, 8}}, 3), std::vector{c});
  EXPECT_TRUE(NotTheMajoritys({{a, 7}, {b, 8}, {c, 9}}, 3).empty());
  EXPECT_TRUE(NotTheMajoritys({{a, 7}, {b, 8}}, 3).empty());  // one has not answered
  EXPECT_TRUE(NotTheMajoritys({{a, 7}, {b, 8}}, 2).empty());
}

TEST(Damage, ASlowDiskLosesItsLeases) {
  Cluster cluster(ThreeNodes());
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(Prepare(context, cluster));
    const NodeId victim = cluster.LeaseholderOf(kKey);
    cluster.SlowDown(victim, 1100ms);
    (void)cluster.Put(context, kKey, "2");
    cluster.SlowDown(victim, Duration(0));
    CLUSTER_CHECK(cluster.Eventually(context, 5s, [&] {
      const NodeId holder = cluster.LeaseholderOf(kKey);
      return holder && holder != victim;
    }));
    for (int i = 0; i < 50; ++i) {  // five seconds: it takes none back
      CLUSTER_CHECK(cluster.LeaseholderOf(kKey) != victim);
      RETURN_IF_ERROR(cluster.Put(context, kKey, std::to_string(i)));
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 100ms));
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(SyncWatch, IsSlowForLongerEachTime) {
  SyncWatch watch(1s);
  const MonoTime start{1'000'000'000};
  EXPECT_FALSE(watch.Look(999ms, start));
  EXPECT_TRUE(watch.Look(1s, start));
  EXPECT_TRUE(watch.Look(0ms, start + 9s));
  EXPECT_FALSE(watch.Look(0ms, start + 10s));
  EXPECT_TRUE(watch.Look(2s, start + 20s));
  EXPECT_TRUE(watch.Look(0ms, start + 39s));
  EXPECT_FALSE(watch.Look(0ms, start + 40s));
}

// What a compaction meets again and again though every range can be read: no range is to be replaced, but the store.
TEST(Damage, AFileThatNoRangeIsToBlameForIsTold) {
  uint64_t met = 0;
  int told = 0;
  ClusterOptions options;
  options.damage_met = [&] { return met; };
  options.on_damaged_file = [&] { ++told; };
  Cluster cluster(options);
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, kKey, "1"));
    met = 1;
    CLUSTER_CHECK(!cluster.Eventually(context, 15s, [&] { return told > 0; }));  // it may have been a passing fault
    met = 2;
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return told == 1; }));
    CLUSTER_CHECK(cluster.store(NodeId(1))->GetMetrics().damaged_count == 0);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
