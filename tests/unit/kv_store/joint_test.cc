// Joint entries on real replicas (docs/design/commits.md): commits over ranges of three voters in one round.
#include <gtest/gtest.h>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

// Rows "\x10" + a letter: each letter is a range.
std::string RowOf(size_t range) { return "\x10" + std::string(1, char('a' + range)); }

class JointWorld {
 public:
  explicit JointWorld(ClusterOptions options) : cluster_(std::move(options)) {}
  Cluster& cluster() { return cluster_; }

  // `ranges` of them, each on three voters, all led by the node that is returned.
  StatusOr<NodeId> Prepare(const Context& context, size_t ranges) {
    for (size_t r = 1; r < ranges; ++r) {
      BatchRequest split;
      split.requests.push_back(AdminSplitRequest{RowOf(r)});
      CLUSTER_CHECK(cluster_.Eventually(context, 20s, [&] { return !cluster_.Send(context, split).error; }));
    }
    CLUSTER_CHECK(cluster_.Eventually(context, 120s, [&] {
      for (size_t r = 0; r < ranges; ++r) {
        if (!cluster_.OnThreeVoters(RowOf(r))) return false;
      }
      return true;
    }));
    const NodeId leader = cluster_.LeaseholderOf(RowOf(0));
    for (size_t r = 1; r < ranges; ++r) {
      CLUSTER_CHECK(cluster_.Eventually(context, 30s, [&] { return Move(context, r, leader); }));
    }
    return leader;
  }
  bool Move(const Context& context, size_t range, NodeId to) {
    const NodeId from = cluster_.LeaseholderOf(RowOf(range));
    if (from == to || !from) return from == to;
    BatchRequest move;
    move.header.range = Range(from, range).range;
    move.requests.push_back(AdminTransferLeaseRequest{to});
    (void)cluster_.store(from)->Send(context, move);
    return cluster_.LeaseholderOf(RowOf(range)) == to;
  }
  RangeDescriptor Range(NodeId node, size_t range) {
    for (const auto& status : cluster_.store(node)->ListRanges()) {
      if (status.descriptor.ContainsKey(RowOf(range))) return status.descriptor;
    }
    return {};
  }
  BatchResponse Commit(const Context& context, NodeId node, size_t ranges, const std::string& value) {
    BatchRequest batch;
    batch.header.txn = cluster_.NewTxn(RowOf(0));
    EndTxnRequest end;
    for (size_t r = 0; r < ranges; ++r) {
      batch.requests.push_back(PutRequest{RowOf(r), value});
      end.lock_spans.push_back({RowOf(r), ""});
    }
    batch.requests.emplace_back(std::move(end));
    return cluster_.store(node)->CommitTogether(context, batch);
  }
  Status CheckRows(const Context& context, size_t ranges, const std::string& value) {
    for (size_t r = 0; r < ranges; ++r) {
      std::optional<std::string> now;
      CLUSTER_CHECK(cluster_.Eventually(context, 20s, [&] {
        const auto read = cluster_.Get(context, RowOf(r));
        if (read.ok()) now = *read;
        return read.ok();
      }));
      if (now != value) return InternalError(RowOf(r) + " is " + now.value_or("nothing"));
    }
    return OkStatus();
  }

 private:
  Cluster cluster_;
};

TEST(Joint, ACommitOverSeveralVotersSurvivesItsLeader) {
  JointWorld world({.nodes = 3, .replication = 3});
  Cluster& cluster = world.cluster();
  const Status status = cluster.Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const NodeId leader, world.Prepare(context, 3));
    CLUSTER_CHECK(!world.Commit(context, leader, 3, "0").error);  // the first write of a lease recovers locks (T40)
    const auto entries = cluster.store(leader)->GetMetrics().entries_synced;
    const auto response = world.Commit(context, leader, 3, "1");
    if (response.error) return ToStatus(*response.error);
    CLUSTER_CHECK(cluster.store(leader)->GetMetrics().entries_synced == entries + 3);  // no record, no intents
    CLUSTER_CHECK(cluster.store(leader)->GetMetrics().commits_together == 2);
    for (const auto& range : cluster.store(leader)->ListRanges()) CLUSTER_CHECK(range.stats.lock_count == 0);
    for (const NodeId node : cluster.nodes()) {  // who does not lead them refuses
      if (node == leader) continue;
      const auto refused = world.Commit(context, node, 3, "2");
      CLUSTER_CHECK(refused.error && std::holds_alternative<RangeKeyMismatchError>(refused.error->detail));
    }
    cluster.Crash(leader);
    RETURN_IF_ERROR(world.CheckRows(context, 3, "1"));
    cluster.Start(leader);
    return cluster.CheckReplicasAgree(context);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Joint, ALeaseThatMovesWhileAnEarlierPartWaitsIsNoErrorForTheClient) {
  JointWorld world({.nodes = 3, .replication = 3});
  Cluster& cluster = world.cluster();
  const Status status = cluster.Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const NodeId leader, world.Prepare(context, 2));
    const NodeId other = cluster.nodes()[cluster.nodes()[0] == leader ? 1 : 0];
    for (const NodeId node : cluster.nodes()) cluster.SlowDown(node, 50ms);
    runtime::TaskGroup group(context, "rivals");
    for (int i = 0; i < 40; ++i) {  // the first part waits for their latches
      group.Spawn({.name = "put"}, [&](const Context& c) { return cluster.Put(c, RowOf(0), "0"); });
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 20ms));
    group.Spawn({.name = "move"}, [&](const Context& c) -> Status {
      RETURN_IF_ERROR(c.runtime().scheduler().SleepFor(c, 1ms));  // simulated time: the commit starts first
      CLUSTER_CHECK(cluster.Eventually(c, 30s, [&] { return world.Move(c, 1, other); }));
      return OkStatus();
    });
    const auto response = world.Commit(context, leader, 2, "1");
    RETURN_IF_ERROR(group.Join());
    CLUSTER_CHECK(response.error);
    if (!std::holds_alternative<RangeKeyMismatchError>(response.error->detail)) return ToStatus(*response.error);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// One round to a majority, whatever the number of ranges. Nearly all of it is the disks' time here.
TEST(Joint, WaitsForOneRoundWhateverTheNumberOfRanges) {
  constexpr Duration kSync = 50ms;
  constexpr size_t kRanges = 20;
  JointWorld world({.nodes = 3, .replication = 3});
  Cluster& cluster = world.cluster();
  const Status status = cluster.Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const NodeId leader, world.Prepare(context, kRanges));
    for (const NodeId node : cluster.nodes()) cluster.SlowDown(node, kSync);
    for (const size_t ranges : {2, 5, 20}) {
      // The best of some: now and then a disk is busy with something else, and the first waits for a new read promise.
      Duration best = Duration::max();
      for (int i = 0; i < 6; ++i) {
        const MonoTime begin = context.runtime().clock().MonoNow();
        const auto response = world.Commit(context, leader, ranges, "1");
        if (response.error) return ToStatus(*response.error);
        best = std::min(best, Duration(context.runtime().clock().MonoNow() - begin));
      }
      // The leader's disk and the followers' write side by side.
      if (best < kSync || best >= 2 * kSync) {
        return InternalError(std::to_string(ranges) + " ranges took " + std::to_string(best / 1ms) + " ms");
      }
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A store was down while a range moved away from it: what the other range has to apply there refers to a log that the
// store does not have any more.
TEST(Joint, AStoreWithoutTheSiblingAsksOthers) {
  JointWorld world({.nodes = 4, .raft_log_entries_min = 1000, .replication = 3});
  Cluster& cluster = world.cluster();
  const Status status = cluster.Run([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const NodeId leader, world.Prepare(context, 2));
    const RangeDescriptor moving = world.Range(leader, 1);
    const RangeDescriptor staying = world.Range(leader, 0);
    NodeId behind;
    NodeId fourth;
    for (const NodeId node : cluster.nodes()) {
      if (!moving.FindNode(node)) fourth = node;
      if (node != leader && moving.FindNode(node) && staying.FindNode(node)) behind = node;
    }
    CLUSTER_CHECK(behind && fourth && !staying.FindNode(fourth));
    cluster.Crash(behind);
    for (int i = 0; i < 20; ++i) {
      const auto response = world.Commit(context, leader, 2, std::to_string(i));
      if (response.error) return ToStatus(*response.error);
    }
    BatchRequest move;
    move.header.range = moving.range;
    AdminChangeReplicasRequest change;
    change.expected_generation = world.Range(leader, 1).generation;
    change.add = ReplicaDescriptor{fourth, cluster.StoreOf(fourth), {}, {}};
    change.remove = *moving.FindNode(behind);
    move.requests.emplace_back(change);
    const auto moved = cluster.store(leader)->Send(context, move);
    if (moved.error) return ToStatus(*moved.error);
    cluster.Start(behind);
    RETURN_IF_ERROR(cluster.CheckReplicasAgree(context));
    return world.CheckRows(context, 2, "19");
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
