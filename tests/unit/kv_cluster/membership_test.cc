// What nodes know of each other: lives, clocks (T2).
#include "orrery/kv/cluster/membership.h"

#include <gtest/gtest.h>

#include "orrery/runtime/sim/simulator.h"

namespace orrery::kv {
namespace {

NodeDescriptor Node(uint64_t id, int64_t started_at_ns) { return {.node = NodeId(id), .started_at_ns = started_at_ns}; }

// `seed 925036 --grow`: a node that stopped for its clock came back with the clock set right, which is earlier than it had last
// begun by the wrong one. The others took what it said for late news of a former life, and it for dead.
TEST(Membership, ANodeWhoseClockWasSetBackIsHeardAgain) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    Membership other(context.runtime(), {.self = Node(2, 10)}, {});
    other.Receive(wire::Encode(GossipMessage{.self = Node(1, 2'000)}));

    Membership restarted(context.runtime(), {.self = Node(1, 1'000)}, {.load = [] { return NodeLoad{.range_count = 7}; }});
    ASSIGN_OR_RETURN(const std::string answer, other.Handle(wire::Encode(GossipMessage{.self = Node(1, 1'000)})));
    ASSIGN_OR_RETURN(const std::string next, restarted.Handle(answer));
    other.Receive(next);
    EXPECT_GT(other.LifeOf(NodeId(1)).incarnation, 2'000);
    EXPECT_EQ(other.Nodes()[0].load.range_count, 7u);  // it was listened to
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Membership, AFormerLifeStaysFormer) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    Membership other(context.runtime(), {.self = Node(2, 10)}, {});
    other.Receive(wire::Encode(GossipMessage{.self = Node(1, 2'000), .load = {.range_count = 5}}));
    other.Receive(wire::Encode(GossipMessage{.self = Node(1, 1'000), .load = {.range_count = 7}}));
    EXPECT_EQ(other.LifeOf(NodeId(1)).incarnation, 2'000);
    EXPECT_EQ(other.Nodes()[0].load.range_count, 5u);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T42: a node that was restarted with --role sql still commits on its replicas, so its clock must be read.
TEST(Membership, ASqlNodeHasAStoreWhileItHasReplicas) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    Membership other(context.runtime(), {.self = Node(2, 10)}, {});
    NodeDescriptor sql = Node(1, 1);
    sql.role = NodeRole::kSql;
    for (const uint64_t replicas : {3U, 0U}) {
      other.Receive(wire::Encode(GossipMessage{.self = sql, .load = {.range_count = replicas}}));
      EXPECT_EQ(other.Peers().at(0).has_store, replicas > 0);
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Membership, AwaitsTheFirstHeartbeatOfAStoreForOneTimeout) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    NodeDescriptor sql = Node(3, 10);
    sql.role = NodeRole::kSql;
    const MembershipOptions options{.self = Node(1, 10), .known = {Node(2, 10), sql}, .live_timeout = 5s};
    Membership hears(context.runtime(), options, {});
    Membership waits(context.runtime(), options, {});
    EXPECT_TRUE(hears.IsAwaitingHeartbeat());
    hears.Receive(wire::Encode(GossipMessage{.self = Node(2, 10)}));
    EXPECT_FALSE(hears.IsAwaitingHeartbeat());

    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 4s));
    waits.NoteHeard(NodeId(2));  // other messages neither end the wait nor extend it
    EXPECT_TRUE(waits.IsAwaitingHeartbeat());
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 2s));
    EXPECT_FALSE(waits.IsAwaitingHeartbeat());
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Membership, GossipSendsOnlyChanges) {
  constexpr uint64_t kNodes = 12;
  runtime::Simulator simulator(1, {.buggify = false});
  std::map<uint64_t, size_t> known;
  size_t most_sent = 0;  // descriptors in a message between the first nodes
  const auto start = [&](uint64_t id) {
    simulator.StartNode(NodeId(id), [&, id](const runtime::Context& context) {
      const auto describe = [](uint64_t n) {
        return NodeDescriptor{
            .node = NodeId(n), .rpc_address = runtime::Simulator::RpcAddress(NodeId(n)), .started_at_ns = 1};
      };
      Membership self(context.runtime(), {.self = describe(id), .known = {describe(1)}}, {});
      runtime::Transport& transport = context.runtime().transport();
      transport.ServeOneWay(runtime::Method::kGossip,
                            [&](const runtime::Context&, NodeId from, std::string_view bytes) {
                              GossipMessage message;
                              EXPECT_TRUE(wire::Decode(bytes, message).ok());
                              if (id < kNodes && from.value() < kNodes)
                                most_sent = std::max(most_sent, message.nodes.size());
                              self.Receive(bytes);
                              known[id] = self.Nodes().size();
                            });
      EXPECT_TRUE(transport.Start(context, describe(id).rpc_address).ok());
      runtime::TaskGroup group(context, "gossip");
      self.Start(group);
      (void)group.Join().ok();
      transport.Stop();
    });
  };
  const Status status = simulator.Run([&](const runtime::Context& context) -> Status {
    const auto observe = [&] {
      most_sent = 0;
      (void)context.runtime().scheduler().SleepFor(context, 3s).ok();
      return most_sent;
    };
    for (uint64_t id = 1; id < kNodes; ++id) start(id);
    EXPECT_GT(observe(), 1u);
    EXPECT_EQ(observe(), 0u);
    start(kNodes);
    EXPECT_EQ(observe(), 1u);
    for (uint64_t id = 1; id <= kNodes; ++id) {
      EXPECT_EQ(known[id], kNodes);
      simulator.StopNode(NodeId(id));
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// R15: what tells a range without a majority from one that is between two leaders.
TEST(Membership, KnowsSinceWhenAMajorityIsSilent) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    RangeDescriptor range;
    for (uint64_t n = 1; n <= 3; ++n) range.replicas.push_back({.node = NodeId(n)});
    Membership self(context.runtime(), {.self = Node(1, 10)}, {});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 7s));
    EXPECT_EQ(self.QuorumSilence(range) / 1s, 7);  // since it began
    self.Receive(wire::Encode(GossipMessage{.self = Node(2, 10)}));
    EXPECT_EQ(self.QuorumSilence(range), 0s);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 2s));
    self.NoteHeard(NodeId(2));
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    EXPECT_EQ(self.QuorumSilence(range) / 1s, 1);
    range.replicas.pop_back();
    range.replicas.pop_back();
    EXPECT_EQ(self.QuorumSilence(range), 0s);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T2: the time of a node whose wall clock agrees is gone along with; that of one whose clock is wrong is not.
TEST(Membership, GoesAlongWithClocksThatAgree) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    constexpr int64_t kHourNs = 3'600'000'000'000;
    runtime::Clock& wall = context.runtime().clock();
    HybridClock clock(wall, {});
    Membership self(context.runtime(), {.self = Node(1, 10), .clock = &clock}, {});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    const auto hear = [&](int64_t wall_ahead_ns) {
      self.Receive(wire::Encode(GossipMessage{.self = Node(2, 10), .wall_ns = wall.WallNowNs() + wall_ahead_ns,
                                              .echo_mono_ns = wall.MonoNow().ns, .time_ns = wall.WallNowNs() + kHourNs}));
    };
    hear(kHourNs);
    EXPECT_EQ(clock.AheadOfWall(), 0s);
    hear(0);
    EXPECT_EQ(clock.AheadOfWall(), 1h);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T49: after the wall clocks were set back, they agree while the clocks of the timestamps do not.
TEST(Membership, APeerIsAheadByTheClockOfItsTimestamps) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([](const runtime::Context& context) -> Status {
    runtime::Clock& wall = context.runtime().clock();
    HybridClock clock(wall, {});
    Membership self(context.runtime(), {.self = Node(1, 10), .clock = &clock}, {});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
    for (const Duration ahead : {100ms, -10ms}) {
      self.Receive(wire::Encode(GossipMessage{.self = Node(2, 10),
                                              .wall_ns = wall.WallNowNs(),
                                              .echo_mono_ns = wall.MonoNow().ns,
                                              .time_ns = clock.PhysicalNowNs() + ahead.count()}));
      EXPECT_EQ(self.Peers().at(0).is_ahead, ahead > 0ms);
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
