#include "kv/replica/main_gateway.h"

#include <gtest/gtest.h>

namespace orrery::kv {
namespace {

class MainGatewayTest : public ::testing::Test {
 protected:
  MainGatewayTest() {
    for (uint64_t n = 1; n <= 3; ++n) range_.replicas.push_back({.node = NodeId(n)});
  }
  NodeId TakeAfter(std::vector<int> requests) {
    for (size_t node = 0; node < requests.size(); ++node) {
      for (int i = 0; i < requests[node]; ++i) gateway_.Count(NodeId(node + 1));
    }
    return gateway_.Take(range_, now_);
  }
  MonoTime now_{1'000'000'000};
  RangeDescriptor range_;
  MainGateway gateway_;
};

TEST_F(MainGatewayTest, IsWhoSendsNearlyAllOfMany) {
  EXPECT_EQ(TakeAfter({20, 0, 0}), NodeId());
  EXPECT_EQ(TakeAfter({20, 180, 0}), NodeId(2));
  EXPECT_EQ(TakeAfter({100, 180, 0}), NodeId());
  EXPECT_EQ(TakeAfter({0, 0, 0, 500}), NodeId());  // it has no replica
}

TEST_F(MainGatewayTest, TellsWhoHasSentHowManyFromTenOn) {
  for (int i = 0; i < 6; ++i) gateway_.Count(NodeId(1));
  EXPECT_TRUE(gateway_.Requests(range_).empty());
  for (int i = 0; i < 5; ++i) gateway_.Count(NodeId(3));
  const std::map<NodeId, uint64_t> sent = {{NodeId(1), 6}, {NodeId(2), 0}, {NodeId(3), 5}};
  EXPECT_EQ(gateway_.Requests(range_), sent);
}

// By the clock, not by the looks: at a quiet range among thousands the next look comes after minutes.
TEST_F(MainGatewayTest, APauseChangesNothingForTenSeconds) {
  EXPECT_EQ(TakeAfter({0, 200, 0}), NodeId(2));
  for (int second = 0; second < 9; ++second) {
    now_ = now_ + 1s;
    EXPECT_EQ(TakeAfter({5, 0, 0}), NodeId(2)) << second;
  }
  EXPECT_EQ(gateway_.Now(range_, now_), NodeId(2));
  now_ = now_ + 1s;
  EXPECT_EQ(gateway_.Now(range_, now_), NodeId());
  EXPECT_EQ(TakeAfter({}), NodeId());
}

TEST_F(MainGatewayTest, ALeaseThatHasJustComeWaitsForItsClients) {
  gateway_.Begin(NodeId(3), now_);
  EXPECT_EQ(TakeAfter({}), NodeId(3));
  EXPECT_EQ(TakeAfter({200, 0, 0}), NodeId(1));  // but they are elsewhere
}

TEST_F(MainGatewayTest, OnlyRequestsShowWhereALeaseBelongs) {
  gateway_.Begin(NodeId(3), now_);
  EXPECT_EQ(TakeAfter({0, 0, 5}), NodeId(3));
  EXPECT_EQ(gateway_.Shown(range_, now_), NodeId());
  EXPECT_EQ(TakeAfter({0, 0, 200}), NodeId(3));
  EXPECT_EQ(gateway_.Shown(range_, now_), NodeId(3));
}

TEST_F(MainGatewayTest, ALeaseThatHasJustComeIsLikelyToBelongHereForTwoSeconds) {
  gateway_.Begin(NodeId(3), now_);
  EXPECT_EQ(gateway_.Likely(range_, now_ + 1s), NodeId(3));
  now_ = now_ + 2s;
  EXPECT_EQ(TakeAfter({30, 0, 0}), NodeId(3));
  EXPECT_EQ(gateway_.Likely(range_, now_), NodeId());
  EXPECT_EQ(TakeAfter({0, 0, 200}), NodeId(3));
  EXPECT_EQ(gateway_.Likely(range_, now_ + 5s), NodeId(3));
}

}  // namespace
}  // namespace orrery::kv
