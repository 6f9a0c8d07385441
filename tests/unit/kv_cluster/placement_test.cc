#include "orrery/kv/placement/placement.h"

#include <gtest/gtest.h>

#include <random>

namespace orrery::kv {
namespace {

std::vector<PlacementNode> Live(size_t count) {
  std::vector<PlacementNode> nodes;
  for (uint64_t n = 1; n <= count; ++n) nodes.push_back({.node = NodeId(n), .store = StoreId(n), .live = true});
  return nodes;
}

RangeDescriptor RangeOn(std::vector<uint64_t> nodes) {
  RangeDescriptor d;
  for (const uint64_t n : nodes) {
    d.replicas.push_back({.node = NodeId(n), .store = StoreId(n), .replica = ReplicaId(d.replicas.size() + 1)});
  }
  return d;
}

PlacementAction Decide(const std::vector<PlacementNode>& nodes, const RangeDescriptor& d, uint64_t self = 1) {
  std::vector<NodeId> active;
  for (const auto& r : d.replicas) active.push_back(r.node);
  return DecidePlacement(PlacementRule(), nodes, NodeId(self), {d, active});
}

TEST(Placement, NothingToDoOnASettledCluster) {
  EXPECT_TRUE(Decide(Live(3), RangeOn({1, 2, 3})).empty());
  EXPECT_TRUE(Decide(Live(1), RangeOn({1})).empty());
}

TEST(Placement, OneVoterWaitsForThreeNodes) {
  EXPECT_TRUE(Decide(Live(2), RangeOn({1})).empty());  // R10: two voters survive less than one
  EXPECT_EQ(Decide(Live(3), RangeOn({1})).add->node, NodeId(2));
  EXPECT_EQ(Decide(Live(3), RangeOn({1, 2})).add->node, NodeId(3));
}

TEST(Placement, TheEmptiestNodeGetsTheReplica) {
  auto nodes = Live(5);
  nodes[1].range_count = 9;
  nodes[3].range_count = 2;
  nodes[2].range_count = nodes[4].range_count = 5;
  EXPECT_EQ(Decide(nodes, RangeOn({1, 2})).add->node, NodeId(4));
}

TEST(Placement, AGoneNodeIsReplacedInOneStep) {
  auto nodes = Live(4);
  nodes[1].live = false;
  EXPECT_FALSE(Decide(nodes, RangeOn({1, 2, 3})).remove);  // silent, but not yet given up
  nodes[1].gone = true;
  const auto action = Decide(nodes, RangeOn({1, 2, 3}));
  EXPECT_EQ(action.add->node, NodeId(4));
  EXPECT_EQ(action.remove->node, NodeId(2));
}

// It has the fewest replicas because none stays there.
TEST(Placement, ADoubtfulNodeIsTheLastChoice) {
  auto nodes = Live(5);
  for (auto& node : nodes) node.range_count = 9;
  nodes[3].range_count = 0;
  nodes[3].is_doubtful = true;
  EXPECT_EQ(Decide(nodes, RangeOn({1, 2})).add->node, NodeId(3));
  EXPECT_TRUE(Decide(nodes, RangeOn({1, 2, 3})).empty());  // nothing goes there for balance
  nodes[2].live = nodes[4].live = false;
  EXPECT_EQ(Decide(nodes, RangeOn({1, 2})).add->node, NodeId(4));
}

TEST(Placement, ANodeStaysForARepairThatNeedsIt) {
  auto nodes = Live(4);
  EXPECT_FALSE(IsNeededForRepair(nodes, NodeId(1), RangeOn({1, 2, 3})));
  nodes[2].live = false;
  EXPECT_FALSE(IsNeededForRepair(nodes, NodeId(1), RangeOn({1, 2, 3})));  // it may come back, and nobody repairs anything
  nodes[2].gone = true;
  EXPECT_TRUE(IsNeededForRepair(nodes, NodeId(1), RangeOn({1, 2, 3})));
  EXPECT_FALSE(IsNeededForRepair(nodes, NodeId(1), RangeOn({1, 2, 4})));
  auto learns = RangeOn({1, 2, 3, 4});
  learns.replicas[3].type = ReplicaType::kLearner;
  EXPECT_TRUE(IsNeededForRepair(nodes, NodeId(1), learns));
  learns.replicas[2].type = ReplicaType::kLearner;
  learns.replicas[3].type = ReplicaType::kVoter;
  EXPECT_FALSE(IsNeededForRepair(nodes, NodeId(1), learns));
  nodes[3].draining = true;  // nobody is left to take the replica
  EXPECT_FALSE(IsNeededForRepair(nodes, NodeId(1), RangeOn({1, 2, 3})));
}

TEST(Placement, ARetiredNodeIsReplacedWhereThatIsPossible) {
  auto nodes = Live(4);
  nodes[2].retired = true;
  const auto action = Decide(nodes, RangeOn({1, 2, 3}));
  EXPECT_EQ(action.add->node, NodeId(4));
  EXPECT_EQ(action.remove->node, NodeId(3));
  nodes.pop_back();  // nobody can take its place: as long as it lives it is worth having
  EXPECT_TRUE(Decide(nodes, RangeOn({1, 2, 3})).empty());
  nodes[2].live = false;
  nodes[2].gone = true;
  const auto without = DecidePlacement({}, nodes, NodeId(1), {RangeOn({1, 2, 3}), {NodeId(1), NodeId(2)}});
  EXPECT_EQ(without.remove->node, NodeId(3));
  EXPECT_FALSE(without.add);
}

TEST(Placement, AReplacementPrefersAnUnusedFailureDomain) {
  auto nodes = Live(5);
  nodes[2].locality = nodes[4].locality = Locality("far");
  nodes[2].gone = true;
  nodes[4].range_count = 9;
  EXPECT_EQ(Decide(nodes, RangeOn({1, 2, 3})).add->node, NodeId(5));
}

TEST(Placement, NothingMovesWhileAChangeIsUnderWay) {
  auto d = RangeOn({1, 2, 3});
  d.replicas[2].type = ReplicaType::kLearner;
  EXPECT_TRUE(Decide(Live(5), d).empty());
}

TEST(Placement, SurplusReplicasGoButNeverTheLeaseholders) {
  EXPECT_EQ(Decide(Live(4), RangeOn({1, 2, 3, 4}), 4).remove->node, NodeId(3));
  EXPECT_EQ(Decide(Live(4), RangeOn({1, 2, 3, 4}), 1).remove->node, NodeId(4));
}

TEST(Placement, AStoreReplacedAtTheSameAddressIsGoneAtOnce) {
  const auto state = [](uint64_t id, const char* address, bool live, Duration silent) {
    return NodeState{.descriptor = {.node = NodeId(id), .store = StoreId(id), .rpc_address = address},
                     .live = live, .silent_for = silent};
  };
  auto nodes = PlacementNodes({state(1, "a", true, 0s), state(2, "b", false, 5s), state(3, "c", true, 0s),
                               state(4, "b", true, 0s)}, 5min);
  EXPECT_TRUE(nodes[1].gone);
  nodes = PlacementNodes({state(1, "a", true, 0s), state(2, "b", false, 5s), state(3, "c", false, 6min),
                          state(4, "d", false, Duration::max())}, 5min);
  EXPECT_FALSE(nodes[1].gone);
  EXPECT_TRUE(nodes[2].gone);
  EXPECT_FALSE(nodes[3].gone);  // not heard since we started: may be slow to come up
  // Heard of a moment before its store was replaced.
  NodeState successor = state(4, "b", true, 0s);
  successor.descriptor.started_at_ns = 7;
  nodes = PlacementNodes({state(1, "a", true, 0s), state(2, "b", true, 1s), successor}, 5min);
  EXPECT_TRUE(nodes[1].gone);
  EXPECT_FALSE(nodes[1].live);
  EXPECT_TRUE(nodes[2].live);
  EXPECT_FALSE(nodes[2].gone);
}

// From any starting point, following the advice reaches rest, with three voters on live nodes.
TEST(Placement, AdviceConverges) {
  std::mt19937_64 rng(11);
  for (int round = 0; round < 200; ++round) {
    const size_t count = 3 + rng() % 4;
    auto nodes = Live(count);
    std::vector<RangeDescriptor> ranges;
    for (int r = 0; r < 10; ++r) {
      std::vector<uint64_t> on;
      for (uint64_t n = 1; n <= count; ++n) if (rng() % 2) on.push_back(n);
      if (on.empty()) on.push_back(1);
      ranges.push_back(RangeOn(on));
    }
    if (count > 3 && rng() % 2) nodes[count - 1].live = false, nodes[count - 1].gone = true;
    bool moved = true;
    int steps = 0;
    for (; moved && steps < 200; ++steps) {
      moved = false;
      for (auto& range : ranges) {
        for (auto& n : nodes) {
          n.range_count = 0;
          for (const auto& r : ranges) n.range_count += r.FindNode(n.node) != nullptr;
        }
        uint64_t self = 0;
        for (const auto& r : range.replicas) if (nodes[r.node.value() - 1].live) self = r.node.value();
        if (self == 0) continue;
        auto action = Decide(nodes, range, self);
        if (action.remove) std::erase(range.replicas, *action.remove);
        if (action.add) range.replicas.push_back(*action.add);
        moved |= action.add || action.remove;
      }
    }
    ASSERT_LT(steps, 200) << "seed round " << round;
    for (const auto& range : ranges) {
      bool reachable = false;
      for (const auto& r : range.replicas) reachable |= nodes[r.node.value() - 1].live;
      if (reachable) {
        EXPECT_EQ(range.replicas.size(), 3u);
      }
    }
  }
}

}  // namespace
}  // namespace orrery::kv
