// The leases of ranges in company go to the node with most clients (docs/design/commits.md, "Led together").
#include <gtest/gtest.h>

#include <array>
#include <functional>

#include "orrery/kv/placement/placement.h"
#include "orrery/runtime/sim/simulator.h"

namespace orrery::kv {
namespace {

using ByNode = std::array<uint64_t, 3>;

RangeDescriptor RangeOfThree() {
  RangeDescriptor range;
  for (uint64_t n = 1; n <= 3; ++n) range.replicas.push_back({.node = NodeId(n), .store = StoreId(n)});
  return range;
}

PlacementQuestion QuestionAfter(const RangeDescriptor& range, const ByNode& requests) {
  PlacementQuestion question{.descriptor = range, .is_in_company = true};
  for (uint64_t n = 1; n <= 3; ++n) {
    question.active_voters.emplace_back(n);
    question.requests[NodeId(n)] = requests.at(n - 1);
  }
  return question;
}

std::vector<PlacementNode> NodesWith(const ByNode& clients) {
  std::vector<PlacementNode> nodes;
  for (uint64_t n = 1; n <= 3; ++n) {
    nodes.push_back({.node = NodeId(n), .store = StoreId(n), .live = true, .client_count = clients.at(n - 1)});
  }
  return nodes;
}

// Node 1 has the lease. 0: it stays.
uint64_t Choice(const std::vector<PlacementNode>& nodes, const ByNode& requests) {
  const RangeDescriptor range = RangeOfThree();
  return NodeWithMoreClients(nodes, NodeId(1), QuestionAfter(range, requests)).value();
}

TEST(NodeWithMoreClients, CountsClientsThoughTheLeaseholdersAreFaster) {
  EXPECT_EQ(Choice(NodesWith({2, 3, 3}), {1000, 300, 300}), 2U);
  EXPECT_EQ(Choice(NodesWith({2, 3, 4}), {1000, 300, 400}), 3U);
  EXPECT_EQ(Choice(NodesWith({3, 3, 2}), {1500, 300, 200}), 0U);
  EXPECT_EQ(Choice(NodesWith({10, 14, 11}), {1000, 400, 300}), 0U);
}

TEST(NodeWithMoreClients, LeavesOutClientsOfOtherRanges) {
  EXPECT_EQ(Choice(NodesWith({20, 100, 20}), {700, 150, 150}), 0U);
  EXPECT_EQ(Choice(NodesWith({2, 1000, 3}), {500, 1, 300}), 3U);
  EXPECT_EQ(Choice(NodesWith({50, 2, 2}), {0, 300, 300}), 2U);
  EXPECT_EQ(Choice(NodesWith({2, 3, 3}), {0, 0, 0}), 0U);
}

// As those of an earlier release do.
TEST(NodeWithMoreClients, IsNoneThatTellsOfNoClients) { EXPECT_EQ(Choice(NodesWith({2, 0, 0}), {0, 300, 300}), 0U); }

TEST(NodeWithMoreClients, CanTakeTheLeaseAndHasRoomForIt) {
  const std::vector<std::function<void(PlacementNode&)>> hindrances = {
      [](PlacementNode& node) { node.live = false; }, [](PlacementNode& node) { node.draining = true; },
      [](PlacementNode& node) { node.retired = true; }, [](PlacementNode& node) { node.lease_count = 64; }};
  for (const auto& hinder : hindrances) {
    auto nodes = NodesWith({2, 4, 3});
    hinder(nodes[1]);
    EXPECT_EQ(Choice(nodes, {1000, 400, 300}), 3U);
  }
}

// Node 1, which has two clients, looks at a range once a second.
class Looks {
 public:
  explicit Looks(const runtime::Context& context)
      : context_(context),
        membership_(context.runtime(), {.self = {.node = NodeId(1), .started_at_ns = 10}},
                    {.load = [] { return NodeLoad{.client_count = 2}; }}),
        placement_(membership_, context.runtime().clock(), {}) {}

  PlacementQuestion Busy() const { return QuestionAfter(range_, {1000, 300, 300}); }

  // Those of `count` looks, from 1, at which the lease is sent away. The other nodes have `clients` each.
  std::vector<int> Moves(int count, const PlacementQuestion& question, uint64_t clients = 3) {
    std::vector<int> moves;
    for (int look = 1; look <= count; ++look) {
      EXPECT_TRUE(context_.runtime().scheduler().SleepFor(context_, 1s).ok());
      for (uint64_t n = 2; n <= 3; ++n) {
        const NodeDescriptor node{.node = NodeId(n), .rpc_address = std::to_string(n), .started_at_ns = 10};
        membership_.Receive(wire::Encode(GossipMessage{.self = node, .load = {.client_count = clients}}));
      }
      if (placement_.Decide(question).move_lease_to == NodeId(2)) moves.push_back(look);
    }
    return moves;
  }

 private:
  const runtime::Context context_;
  const RangeDescriptor range_ = RangeOfThree();
  Membership membership_;
  MembershipPlacement placement_;
};

void WithLooks(const std::function<void(Looks&)>& test) {
  runtime::Simulator simulator(1, {.buggify = false});
  const Status status = simulator.Run([&](const runtime::Context& context) {
    Looks looks(context);
    test(looks);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(FollowClients, TakesThreeLooksInARow) {
  WithLooks([](Looks& looks) {
    EXPECT_TRUE(looks.Moves(2, looks.Busy()).empty());
    EXPECT_TRUE(looks.Moves(1, looks.Busy(), 2).empty());
    EXPECT_EQ(looks.Moves(3, looks.Busy()), std::vector{3});
  });
}

TEST(FollowClients, APauseOfTheClientsSaysNothing) {
  WithLooks([](Looks& looks) {
    PlacementQuestion quiet = looks.Busy();
    quiet.requests.clear();
    EXPECT_TRUE(looks.Moves(2, looks.Busy()).empty());
    EXPECT_TRUE(looks.Moves(20, quiet).empty());
    EXPECT_EQ(looks.Moves(1, looks.Busy()), std::vector{1});
  });
}

TEST(FollowClients, ALeaseThatComesBackIsSentLessAndLessOften) {
  WithLooks([](Looks& looks) { EXPECT_EQ(looks.Moves(200, looks.Busy()), (std::vector{3, 13, 33, 73, 153})); });
}

TEST(FollowClients, IsNotForARangeAloneNorForOneWhoseRequestsAreHere) {
  WithLooks([](Looks& looks) {
    PlacementQuestion alone = looks.Busy();
    alone.is_in_company = false;
    EXPECT_TRUE(looks.Moves(10, alone).empty());
    PlacementQuestion used_here = looks.Busy();
    used_here.main_gateway = NodeId(1);
    EXPECT_TRUE(looks.Moves(10, used_here).empty());
  });
}

}  // namespace
}  // namespace orrery::kv
