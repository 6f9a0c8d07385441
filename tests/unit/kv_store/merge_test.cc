// R4 and R5: the cases of a range merge that random faults rarely reach.
#include <gtest/gtest.h>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

constexpr NodeId kLeader(1);
constexpr NodeId kFollower(3);
constexpr const char* kLeftKey = "\x10g";

RangeId RangeOf(Cluster& cluster, NodeId node, const std::string& key) {
  for (const auto& range : cluster.store(node)->ListRanges()) {
    if (range.descriptor.ContainsKey(key)) return range.descriptor.range;
  }
  return {};
}

Status RunCommand(const Context& context, const RangeCommand& command) {
  RangeCommandResult result;
  return runtime::CallMessage(context.runtime().transport(), context, kLeader, runtime::Method::kRangeCommand, command,
                              result);
}

Status PrepareTwoRanges(const Context& context, Cluster& cluster) {
  RETURN_IF_ERROR(cluster.Put(context, kKey, "right"));
  CLUSTER_CHECK(cluster.Eventually(
      context, 60s, [&] { return cluster.OnThreeVoters(kKey) && cluster.OnThreeVoters(MetaKey(kKey)); }));
  const RangeId range = RangeOf(cluster, kLeader, kKey);
  CLUSTER_CHECK(cluster.Eventually(context, 5s, [&] {  // a split is skipped while the last replica change is ending
    (void)RunCommand(context, {.kind = RangeCommand::Kind::kSplit, .range = range, .keys = {kKey}}).ok();
    return RangeOf(cluster, kLeader, kKey) != range;
  }));
  return context.runtime().scheduler().SleepFor(context, 3s);
}

Status Merge(const Context& context, Cluster& cluster) {
  return RunCommand(context, {.kind = RangeCommand::Kind::kMerge,
                              .range = RangeOf(cluster, kLeader, kLeftKey),
                              .right = RangeOf(cluster, kLeader, kKey)});
}

TEST(Merge, IsRefusedWhileAReplicaIsDown) {
  Cluster cluster({.nodes = 3, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(PrepareTwoRanges(context, cluster));
    cluster.Crash(kFollower);
    CLUSTER_CHECK(Merge(context, cluster).code() == Code::kAborted);
    CLUSTER_CHECK(RangeOf(cluster, kLeader, kKey) != RangeOf(cluster, kLeader, kLeftKey));
    return cluster.Put(context, kKey, "still writable");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// The follower confirms the freeze, but is too slow to acknowledge the merge before it crashes.
Status MissMergeAndCatchUp(const Context& context, Cluster& cluster) {
  RETURN_IF_ERROR(PrepareTwoRanges(context, cluster));
  cluster.SlowDown(kFollower, 50ms);
  RETURN_IF_ERROR(Merge(context, cluster));
  cluster.Crash(kFollower);
  cluster.SlowDown(kFollower, 0ms);
  for (int i = 0; i < 100; ++i) RETURN_IF_ERROR(cluster.Put(context, kKey, std::string(100, 'v')));
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 10s));
  for (int start = 0; start < 2; ++start) {
    cluster.Start(kFollower);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 10s));
    CLUSTER_CHECK(RangeOf(cluster, kFollower, kKey) == RangeOf(cluster, kLeader, kLeftKey));
    CLUSTER_CHECK(cluster.store(kFollower)->GetMetrics().range_count == 2);
    RETURN_IF_ERROR(cluster.CheckReplicasAgree(context));
    cluster.Crash(kFollower);
  }
  return OkStatus();
}

TEST(Merge, ReachesALaggingReplicaInASnapshot) {
  uint64_t absorbed_count = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Cluster cluster(
        {.seed = seed, .nodes = 3, .raft_log_entries_min = 8, .raft_log_bytes_max = 8000, .replication = 3});
    const Status status = cluster.Run([&](const Context& context) { return MissMergeAndCatchUp(context, cluster); });
    EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
    absorbed_count += cluster.sim().probes().Hits()["store: a snapshot contains a merge"];
  }
  EXPECT_GT(absorbed_count, 0u);
}

}  // namespace
}  // namespace orrery::kv
