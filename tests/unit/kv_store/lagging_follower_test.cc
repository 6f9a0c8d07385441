// A commit needs only the faster follower, whichever of the two the leader prefers (docs/design/replica.md).
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <string>

#include "orrery/runtime/scheduler.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using Impairment = std::function<void(Cluster& cluster, NodeId leader, NodeId follower)>;

constexpr int kMeasuredPuts = 200;

// Returns the virtual time that consecutive puts take.
StatusOr<Duration> TimeOfPuts(const runtime::Context& context, Cluster& cluster) {
  const MonoTime begin = context.runtime().clock().MonoNow();
  for (int i = 0; i < kMeasuredPuts; ++i) {
    RETURN_IF_ERROR(cluster.Put(context, kKey, std::to_string(i)));
  }
  return context.runtime().clock().MonoNow() - begin;
}

// `distance` selects the follower, by counting node IDs from the leader's.
Status CompareWithImpairedFollower(const runtime::Context& context, Cluster& cluster, const Impairment& impair,
                                   uint64_t distance) {
  CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return cluster.OnThreeVoters(kKey); }));
  ASSIGN_OR_RETURN(const Duration healthy, TimeOfPuts(context, cluster));
  const NodeId leader = cluster.LeaseholderOf(kKey);
  const NodeId follower((((leader.value() - 1) + distance) % 3) + 1);
  impair(cluster, leader, follower);
  // The follower's node stays audible, as it does when it serves other ranges.
  runtime::TaskGroup tasks(context, "other range");
  tasks.Spawn({.name = "messages"}, [&](const runtime::Context& task) {
    while (task.runtime().scheduler().SleepFor(task, 5ms).ok()) {
      cluster.store(leader)->HandleRaftMessages(task, follower, "");
    }
    return OkStatus();
  });
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
  ASSIGN_OR_RETURN(const Duration impaired, TimeOfPuts(context, cluster));
  EXPECT_LT(impaired / 1ms, 2 * healthy / 1ms) << "follower " << follower.value() << " of leader " << leader.value();
  tasks.Cancel();
  return tasks.Join();
}

void ExpectNoSlowdown(const Impairment& impair) {
  for (const uint64_t distance : {1U, 2U}) {
    Cluster cluster({.nodes = 3, .replication = 3});
    const Status status = cluster.Run([&](const runtime::Context& context) {
      return CompareWithImpairedFollower(context, cluster, impair, distance);
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
}

TEST(LaggingFollower, ASlowDiskDoesNotDelayCommits) {
  ExpectNoSlowdown([](Cluster& cluster, NodeId, NodeId follower) { cluster.SlowDown(follower, 60ms); });
}

TEST(LaggingFollower, AFullDiskDoesNotDelayCommits) {
  ExpectNoSlowdown([](Cluster& cluster, NodeId, NodeId follower) { cluster.FillDisk(follower); });
}

TEST(LaggingFollower, ALongLinkDoesNotDelayCommits) {
  ExpectNoSlowdown([](Cluster& cluster, NodeId leader, NodeId follower) {
    const runtime::SimLinkOptions distant{.delay_min = 40ms, .delay_max = 41ms};
    cluster.sim().SetLink(leader, follower, distant);
    cluster.sim().SetLink(follower, leader, distant);
  });
}

}  // namespace
}  // namespace orrery::kv
